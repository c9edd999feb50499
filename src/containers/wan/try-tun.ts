// For `doctor --smoke`: creates the WAN's TUN device, and reads a packet from it.
import { createSocket } from 'node:dgram'
import { checkSysctls, ip, tunDeviceName } from './network.ts'
import { createPacketWaiter, openTun } from './tun.ts'

checkSysctls()
const waitForPacket = createPacketWaiter(openTun(tunDeviceName))
ip([`address add 192.0.2.1/24 dev ${tunDeviceName}`, `link set ${tunDeviceName} up`])
const socket = createSocket('udp4')
socket.send('probe', 9, '192.0.2.2', (error) => {
  if (error !== null || !waitForPacket(5000)) throw error ?? new Error('no packet arrived at the TUN device')
  socket.close()
})

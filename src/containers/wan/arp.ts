// Gratuitous ARP (RFC 5227, section 2.3). Docker 28 gives the WAN new MAC addresses at every start and announces only its own IP
// addresses. Hosts would keep sending to the old MAC address for every remote host that the WAN answers for by proxy ARP.
import { closeSync, readFileSync } from 'node:fs'
import koffi from 'koffi'

const libc = koffi.load(null)
const socket = libc.func('int socket(int domain, int type, int protocol)')
const sendto = libc.func(
  'long sendto(int fd, const void *data, size_t length, int flags, const void *to, int toLength)',
)

const packetFamily = 17
const datagramType = 2
const arpEtherType = 0x0806
/** Ethernet, IPv4, address lengths 6 and 4, request (RFC 826). */
const requestHeader = Buffer.from('0001080006040001', 'hex')

/** Broadcasts that these IPv4 addresses are reached through `device`. @throws Error without the capability NET_RAW */
export function announceAddresses(device: string, addresses: readonly string[]): void {
  const attribute = (name: string): string => readFileSync(`/sys/class/net/${device}/${name}`, 'utf8').trim()
  const mac = Buffer.from(attribute('address').replaceAll(':', ''), 'hex')
  // struct sockaddr_ll, packet(7)
  const broadcast = Buffer.alloc(20).fill(0xff, 12, 18)
  broadcast.writeUInt16LE(packetFamily, 0)
  broadcast.writeUInt16BE(arpEtherType, 2)
  broadcast.writeInt32LE(Number(attribute('ifindex')), 4)
  broadcast.writeUInt8(mac.length, 11)
  const fd = Number(socket(packetFamily, datagramType, 0))
  if (fd < 0)
    throw new Error(`cannot open a packet socket (errno ${koffi.errno()}): give the container capability NET_RAW`)
  for (const address of addresses) {
    const ip = Buffer.from(address.split('.').map(Number))
    const request = Buffer.concat([requestHeader, mac, ip, Buffer.alloc(mac.length), ip])
    sendto(fd, request, request.length, 0, broadcast, broadcast.length)
  }
  closeSync(fd)
}

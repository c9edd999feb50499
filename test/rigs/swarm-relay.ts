// Returns each packet to a TUN device after a delay, because some kernels lack netem. Started by swarm.sh.
import { readFileSync } from 'node:fs'
import { createPacketWaiter, openTun, readPacket, reduceTimerSlack, writePacket } from '#containers/wan/tun.ts'

const reloadIntervalMs = 100

const [device = '', delayFile = ''] = process.argv.slice(2)
const fd = openTun(device)
const waitForPacket = createPacketWaiter(fd)
const buffer = Buffer.alloc(65_536)
const queue: { readonly dueMs: number; readonly packet: Buffer }[] = []
let delayMs = 0
let reloadAtMs = 0

reduceTimerSlack()
for (;;) {
  const next = queue[0]
  const remainingMs = next === undefined ? 60_000 : next.dueMs - performance.now()
  if (next !== undefined && remainingMs <= 0) {
    writePacket(fd, next.packet, next.packet.length)
    queue.shift()
  } else if (waitForPacket(remainingMs)) {
    const nowMs = performance.now()
    const length = readPacket(fd, buffer)
    if (length < 1) throw new Error(`cannot read from TUN device ${device}: set the delay again to restart the relay`)
    if (nowMs >= reloadAtMs) {
      delayMs = Number(readFileSync(delayFile, 'utf8'))
      reloadAtMs = nowMs + reloadIntervalMs
    }
    queue.push({ dueMs: nowMs + delayMs, packet: Buffer.from(buffer.subarray(0, length)) })
  }
}

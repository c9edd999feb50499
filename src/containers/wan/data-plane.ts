// Worker thread that forwards packets in a synchronous read, delay and write loop. It never returns to its event loop,
// so the main thread communicates with it only through shared memory.
import { workerData } from 'node:worker_threads'
import { loadTestbedConfig } from '#util/config.ts'
import { type Addressing, loadAddressing } from './addressing.ts'
import { slotBytes } from './delay-queue.ts'
import { Forwarder, maxCoalesceMs } from './forwarder.ts'
import { type SharedMemory, SharedTable } from './shared-table.ts'
import { createPacketWaiter, readPacket, reduceTimerSlack, shortenSchedulerSlice, writePacket } from './tun.ts'

export interface DataPlaneStart {
  readonly memory: SharedMemory
  readonly fd: number
}

// The number of packets that can be in flight: 12 MB of full packets, or 200 Mbit/s for half a second.
const slotCount = 8192
// Maximum number of consecutive reads before due packets are written.
const batchSize = 32
// Bounded so that the thread notices process shutdown promptly.
const maxWaitMs = 200
// After this many packets without a pause, the device is drained without polling before each read.
const bulkAfterPackets = 4

function run({ memory, fd }: DataPlaneStart, addressing: Addressing): void {
  const forwarder = new Forwarder(new SharedTable(memory), addressing, slotCount, Math.random)
  const { queue } = forwarder
  const buffers = Array.from(
    { length: slotCount },
    (_, slot) => new Uint8Array(queue.memory, slot * slotBytes, slotBytes),
  )
  const wait = createPacketWaiter(fd)
  reduceTimerSlack()
  shortenSchedulerSlice()
  const receive = (): boolean => {
    const slot = queue.claim()
    const length = readPacket(fd, buffers[slot]!)
    if (length < 1) queue.release(slot)
    else forwarder.admit(slot, length, performance.now())
    return length > 0
  }
  let backToBack = 0
  for (;;) {
    for (;;) {
      const slot = forwarder.nextDelivery(performance.now())
      if (slot < 0) break
      if (writePacket(fd, buffers[slot]!, queue.lengths[slot]!)) forwarder.delivered(slot)
      else forwarder.drop(slot, queue.tags[slot]!)
    }
    const beforeMs = performance.now()
    if (!wait(Math.max(0, Math.min(forwarder.nextWakeMs() - beforeMs, maxWaitMs)))) continue
    backToBack = performance.now() - beforeMs < maxCoalesceMs ? backToBack + 1 : 0
    let reads = backToBack < bulkAfterPackets ? 1 : batchSize
    while (reads > 0 && receive()) reads -= 1
  }
}

run(workerData as DataPlaneStart, await loadAddressing(loadTestbedConfig()))

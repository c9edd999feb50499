// `node lag-probe.ts RATE COUNT` runs in all regions at once for the bridge benchmark. It publishes COUNT records at RATE per
// second, and prints those of the other regions as a JSON array of `{ origin, seq, lagMs }` on the last line.
import { monotonicMs } from '#util/clock.ts'
import { createLog } from '#util/log.ts'
import { pause, pollFor } from '#util/wait.ts'
import { openChangeLog } from '../change-log.ts'
import { loadMultiWriterConfig } from '../config.ts'

const valueBytes = 200
const drainMs = 20_000
const [rate = 0, count = 0] = process.argv.slice(2).map(Number)
const { topology, site: region, logLevel } = loadMultiWriterConfig()
const probes = openChangeLog({ topology, region, log: createLog('lag-probe', logLevel), channel: 'probe' })
const arrivals: { origin: string; seq: number; lagMs: number }[] = []
const finished = new Set([region])
let position: string | null = null
probes.subscribe({
  includeOwn: false,
  loadPosition: async () => position,
  handle: async (records, next) => {
    position = next
    for (const { origin, value } of records) {
      const [seq = 0, sentMs = 0] = String(value).split(' ', 2).map(Number)
      arrivals.push({ origin, seq, lagMs: monotonicMs() - sentMs })
      if (seq === count) finished.add(origin)
    }
  },
})
const startMs = monotonicMs()
for (let sent = 0; sent < count;) {
  await pause(Math.max(1, startMs + ((sent + 1) * 1000) / rate - monotonicMs()))
  const length = Math.min(count, Math.round(((monotonicMs() - startMs) * rate) / 1000)) - sent
  const texts = Array.from({ length }, (_, index) => `${sent + index + 1} ${monotonicMs()}`)
  sent += texts.length
  await probes.publish(texts.map((text) => ({ id: `${region} ${text}`, value: Buffer.from(text.padEnd(valueBytes)) })))
}
await pollFor(async () => finished.size === topology.regions.length, drainMs)
probes.close()
process.stdout.write(`\n${JSON.stringify(arrivals)}`)

// Measures the accuracy of the WAN's delay under load, and the throughput of one link in an idle world.
import { z } from 'zod'
import type { ReferenceWorld } from '#shipped-stacks/reference/control/data-set-view.ts'
import { referenceRunbookSchema } from '#test/fixtures/reference-runbook.ts'
import { areasOf, regionAt, roundTripMs } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { startLoad, stopLoad } from '#observe/requests/load.ts'
import { createLoadPlan } from '#plan/load/load-plan.ts'
import { percentile } from '#judge/measure/incidents/windows.ts'
import { pause } from '#util/wait.ts'
import { median } from '#util/distribution.ts'
import type { BenchOptions, BenchResult } from './bench.ts'
import { probeLink } from './wan-capacity.ts'
import { runScript } from './run-script.ts'

const pings = 500
const throughputPort = 9100
const throughputMs = 5000
/** A single stream is limited by its send window: the default 4 MiB allows about 200 Mbit/s at 80 ms. */
const streams = 4

const sinkScript = `
const net = require('node:net')
let bytes = 0
let began = 0n
let left = ${streams}
const server = net.createServer((socket) => {
  if (began === 0n) began = process.hrtime.bigint()
  socket.on('data', (chunk) => { bytes += chunk.length })
  socket.on('end', () => {
    left -= 1
    if (left > 0) return
    console.log(JSON.stringify({ bitsPerSecond: (bytes * 8) / (Number(process.hrtime.bigint() - began) / 1e9) }))
    process.exit(0)
  })
})
server.listen(${throughputPort})
setTimeout(() => process.exit(1), 30000)
`
const sourceScript = `
const net = require('node:net')
const block = Buffer.alloc(262144)
const end = Date.now() + ${throughputMs}
for (let index = 0; index < ${streams}; index += 1) {
  const socket = net.connect(${throughputPort}, process.argv[1])
  const send = () => {
    while (Date.now() < end) if (!socket.write(block)) return socket.once('drain', send)
    socket.end()
  }
  socket.on('connect', send)
  socket.on('error', (error) => { console.error(error.message); process.exit(1) })
}
`

/** The ends of the link that is measured. */
function endsOf({ topology }: ReferenceWorld): readonly [Region, Region] {
  return [regionAt(topology.regions, 0), regionAt(topology.regions, 1)]
}

async function measureRtts(world: ReferenceWorld): Promise<readonly number[]> {
  const [from, to] = endsOf(world)
  const rtts: number[] = []
  while (rtts.length < pings)
    rtts.push(...(await probeLink(world, { site: from, service: 'postgres' }, `postgres.${to}`)).rtts)
  return rtts
}

async function measureThroughput(world: ReferenceWorld, signal: AbortSignal): Promise<number> {
  const [from, to] = endsOf(world)
  const sink = runScript(world, { site: to, service: 'gate' }, sinkScript)
  await pause(1500, signal)
  const [output] = await Promise.all([
    sink,
    runScript(world, { site: from, service: 'gate' }, sourceScript, `gate.${to}`),
  ])
  return z.object({ bitsPerSecond: z.number() }).parse(JSON.parse(output)).bitsPerSecond
}

export async function benchWan(options: BenchOptions<ReferenceWorld>): Promise<BenchResult> {
  const { world, progress, signal } = options
  const bitsPerSecond = await progress.step('Throughput of one link, idle world', () =>
    measureThroughput(world, signal),
  )
  const parsed = referenceRunbookSchema.parse({
    title: 'Load for the WAN bench',
    load: { rate: '100/s', from: areasOf(world.topology) },
    'steady-state-hypothesis': { 'success-rate': '>= 99%', p99: '<= 1s' },
    method: [{ hold: '1s' }],
  })
  const rtts = await progress.step('Round trips under 100 operations/s', async () => {
    const areas = areasOf(world.topology)
    const startNs = (await world.wan.clockNs()) + 300_000_000n
    await startLoad(world, areas, createLoadPlan(parsed, `bench-wan-${startNs}`, 1, startNs))
    try {
      await pause(3000, signal)
      return await measureRtts(world)
    } finally {
      await stopLoad(world, areas)
    }
  })
  const nominalRttMs = roundTripMs(world.topology, ...endsOf(world))
  const errors = rtts.map((rtt) => Math.abs(rtt - nominalRttMs))
  const json = {
    nominalRttMs,
    medianRttMs: median(rtts),
    rttErrorP99Ms: percentile(errors, 0.99),
    throughputMbit: bitsPerSecond / 1e6,
  }
  const link = endsOf(world).join('-')
  const screen = [
    `round trip ${link}   ${rtts.length} handshakes, nominal ${nominalRttMs} ms, median ${json.medianRttMs?.toFixed(2)} ms, error p99 ${json.rttErrorP99Ms?.toFixed(2)} ms`,
    `throughput ${link}   ${json.throughputMbit.toFixed(0)} Mbit/s in ${streams} streams`,
  ].join('\n')
  return { screen, json, verdict: 'pass' }
}

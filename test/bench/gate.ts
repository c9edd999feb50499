// Measures the gate's overhead by sending the same requests to the app directly and through its gate.
import { randomUUID } from 'node:crypto'
import { z } from 'zod'
import { ports } from '#schema/topology/sites.ts'
import { percentile } from '#judge/measure/incidents/windows.ts'
import { renderTable } from '#util/text-table.ts'
import type { DeveloperBenchOptions } from './options.ts'
import type { BenchResult } from './bench.ts'
import { runScript } from './run-script.ts'

/** Several alternating rounds spread changes in machine load over both variants. */
const rounds = 4
const roundMs = 5000
/** Writes wait for another region, so they need more concurrency to keep the gate and the app busy. */
const concurrency = { writes: 20, reads: 4 } as const

// Places orders, then reads each one only once, so that every read misses the gate's cache.
const script = `
const http = require('node:http')
const agent = new http.Agent({ keepAlive: true })
const [host, run] = process.argv.slice(1)
const send = (method, path, headers, body) => new Promise((resolve, reject) => {
  const request = http.request({ agent, host, port: ${ports.app}, method, path, headers }, (response) => {
    let text = ''
    response.setEncoding('utf8').on('data', (chunk) => { text += chunk }).on('end', () => {
      if (response.statusCode < 300) resolve(text)
      else reject(new Error(method + ' ' + path + ' returned ' + response.statusCode + ': ' + text))
    })
  })
  request.on('error', reject).end(body)
})
const order = JSON.stringify({ customer: 'bench', item: 'gate', quantity: 1 })
const ids = []
let count = 0
const write = async () => {
  const headers = { 'content-type': 'application/json', 'idempotency-key': run + '-' + (count += 1) }
  ids.push(JSON.parse(await send('POST', '/orders', headers, order)).id)
}
const read = async () => { await send('GET', '/orders/' + ids.pop(), {}) }
const measure = async (inFlight, work, mayGoOn) => {
  const took = []
  const beganMs = performance.now()
  await Promise.all(Array.from({ length: inFlight }, async () => {
    while (performance.now() - beganMs < ${roundMs} && mayGoOn()) {
      const sentMs = performance.now()
      await work()
      took.push(performance.now() - sentMs)
    }
  }))
  return { tookMs: took, spanMs: performance.now() - beganMs }
}
await measure(${concurrency.writes}, write, () => count < 100)
const writes = await measure(${concurrency.writes}, write, () => true)
const reads = await measure(${concurrency.reads}, read, () => ids.length > 0)
console.log(JSON.stringify({ writes, reads }))
agent.destroy()
`
const measured = z.object({ tookMs: z.array(z.number()), spanMs: z.number() })
const output = z.object({ writes: measured, reads: measured })
type Timings = z.infer<typeof measured>

export async function benchGate({ world, progress }: DeveloperBenchOptions): Promise<BenchResult> {
  const { home } = world.topology
  const found = { app: [] as z.infer<typeof output>[], gate: [] as z.infer<typeof output>[] }
  for (let round = 1; round <= rounds; round += 1)
    for (const service of ['app', 'gate'] as const) {
      const text = await progress.step(`${service}.${home}, round ${round} of ${rounds}`, () =>
        runScript(world, { site: home, service: 'controller' }, script, `${service}.${home}`, randomUUID()),
      )
      found[service].push(output.parse(JSON.parse(text)))
    }
  const results = (['writes', 'reads'] as const).map((kind) => {
    const [app, gate] = [found.app, found.gate].map((timings) =>
      summarizeTimings(timings.map((timing) => timing[kind])),
    )
    return { kind, app: app!, gate: gate! }
  })
  const rows = results.flatMap(({ kind, app, gate }) =>
    (['perSecond', 'p50Ms', 'p99Ms'] as const).map((metric) => [
      `${kind} ${{ perSecond: 'per second', p50Ms: 'p50, ms', p99Ms: 'p99, ms' }[metric]}`,
      app[metric].toFixed(1),
      gate[metric].toFixed(1),
      `${(100 * (gate[metric] / app[metric] - 1)).toFixed(1)} %`,
    ]),
  )
  const screen = [
    `${concurrency.writes} concurrent writes, then ${concurrency.reads} concurrent reads, from within region ${home}; ${rounds} rounds of ${roundMs / 1000} s each`,
    renderTable([['', 'app alone', 'through its gate', 'difference'], ...rows]),
  ].join('\n')
  return { screen, json: Object.fromEntries(results.map(({ kind, ...summary }) => [kind, summary])), verdict: 'pass' }
}

function summarizeTimings(timings: readonly Timings[]): Readonly<Record<'perSecond' | 'p50Ms' | 'p99Ms', number>> {
  const took = timings.flatMap(({ tookMs }) => tookMs)
  const spanMs = timings.reduce((sum, timing) => sum + timing.spanMs, 0)
  return {
    perSecond: (1000 * took.length) / spanMs,
    p50Ms: percentile(took, 0.5) ?? Number.NaN,
    p99Ms: percentile(took, 0.99) ?? Number.NaN,
  }
}

// What the gate before an app costs: the same requests, sent to the app itself and through its gate, in turns.
import { randomUUID } from 'node:crypto'
import { z } from 'zod'
import { ports } from '#protocol/sites.ts'
import { percentile } from '#measure/service.ts'
import { renderTable } from '#report/distribution.ts'
import type { BenchOptions, BenchResult } from './bench.ts'
import { runScript } from './run-script.ts'

/** So that a machine which gets slower meanwhile does it to both. */
const turns = 4
const turnMs = 5000
/** Writes wait for another region, and 20 of them at a time leave both ends something to do. */
const atOnce = { writes: 20, reads: 4 } as const

// Places orders, then reads each of them once: the gate has none of them in its cache.
const script = `
const http = require('node:http')
const agent = new http.Agent({ keepAlive: true })
const [host, run] = process.argv.slice(1)
const send = (method, path, headers, body) => new Promise((resolve, reject) => {
  const request = http.request({ agent, host, port: ${ports.app}, method, path, headers }, (response) => {
    let text = ''
    response.setEncoding('utf8').on('data', (chunk) => { text += chunk }).on('end', () => {
      if (response.statusCode < 300) resolve(text)
      else reject(new Error(method + ' ' + path + ' was answered ' + response.statusCode + ': ' + text))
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
    while (performance.now() - beganMs < ${turnMs} && mayGoOn()) {
      const sentMs = performance.now()
      await work()
      took.push(performance.now() - sentMs)
    }
  }))
  return { tookMs: took, spanMs: performance.now() - beganMs }
}
await measure(${atOnce.writes}, write, () => count < 100)
const writes = await measure(${atOnce.writes}, write, () => true)
const reads = await measure(${atOnce.reads}, read, () => ids.length > 0)
console.log(JSON.stringify({ writes, reads }))
agent.destroy()
`
const measured = z.object({ tookMs: z.array(z.number()), spanMs: z.number() })
const output = z.object({ writes: measured, reads: measured })
type Measured = z.infer<typeof measured>

export async function benchGate({ world, progress }: BenchOptions): Promise<BenchResult> {
  const { home } = world.topology
  const found = { app: [] as z.infer<typeof output>[], gate: [] as z.infer<typeof output>[] }
  for (let turn = 1; turn <= turns; turn += 1)
    for (const service of ['app', 'gate'] as const) {
      const text = await progress.step(`${service}.${home}, turn ${turn} of ${turns}`, () =>
        runScript(world, { site: home, service: 'dns' }, script, `${service}.${home}`, randomUUID()),
      )
      found[service].push(output.parse(JSON.parse(text)))
    }
  const figures = (['writes', 'reads'] as const).map((kind) => {
    const [app, gate] = [found.app, found.gate].map((each) => figuresOf(each.map((one) => one[kind])))
    return { kind, app: app!, gate: gate! }
  })
  const rows = figures.flatMap(({ kind, app, gate }) =>
    (['perSecond', 'p50Ms', 'p99Ms'] as const).map((figure) => [
      `${kind} ${{ perSecond: 'per second', p50Ms: 'p50, ms', p99Ms: 'p99, ms' }[figure]}`,
      app[figure].toFixed(1),
      gate[figure].toFixed(1),
      `${(100 * (gate[figure] / app[figure] - 1)).toFixed(1)} %`,
    ]),
  )
  const screen = [
    `${atOnce.writes} writes at a time, then ${atOnce.reads} reads, from region ${home} itself; ${turns} turns of ${turnMs / 1000} s each`,
    renderTable([['', 'app alone', 'through its gate', 'difference'], ...rows]),
  ].join('\n')
  return { screen, json: Object.fromEntries(figures.map(({ kind, ...each }) => [kind, each])), verdict: 'pass' }
}

function figuresOf(each: readonly Measured[]): Readonly<Record<'perSecond' | 'p50Ms' | 'p99Ms', number>> {
  const took = each.flatMap(({ tookMs }) => tookMs)
  const spanMs = each.reduce((sum, one) => sum + one.spanMs, 0)
  return {
    perSecond: (1000 * took.length) / spanMs,
    p50Ms: percentile(took, 0.5) ?? Number.NaN,
    p99Ms: percentile(took, 0.99) ?? Number.NaN,
  }
}

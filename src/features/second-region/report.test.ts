// The recovery plan and the standby's measurements, from a record to their sentences.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AnalysisInput } from '#judge/measure/analysis.ts'
import { describeShares, regionReport } from './report.ts'
import type { Journal } from '#schema/journal/journal.ts'
import type { RegionPattern } from './topology.ts'
import { measureRegions } from './analysis.ts'
import type { ComposeTopology } from '#compose/topology.ts'

const ns = (seconds: number): string => `${seconds * 1e9}`
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, index) => from + index)
const step = (phase: string, from: number, to: number, at?: string) => ({
  kind: 'command-step',
  atNs: ns(to),
  detail: { phase, at, title: phase, fromNs: ns(from) },
})

/** The fault is at 10 s. The failback begins at 30 s, and pauses the database before and after its switch. */
const events = [
  step('hold', 11, 16, 'failover[0]'),
  step('exec', 16, 17, 'failover[1]'),
  step('start', 17, 20, 'failover[2]'),
  step('drain', 20, 21, 'failover[3]'),
  step('replication', 30, 40),
  step('drain', 40, 41),
  step('promotion', 41, 42),
  step('traffic', 42, 43),
  step('replication', 43, 50),
]
const downSeconds = [...range(10, 21), ...range(31, 38), ...range(40, 43), ...range(45, 47)]
const operations = range(0, 60).flatMap((second) =>
  Object.entries({ 'users-a': 20, 'users-b': 300 }).map(([area, latencyMs]) => ({
    area,
    request: 'write',
    intendedMs: 1000 * second,
    doneMs: 1000 * second + (second < 10 ? latencyMs : 1),
    outcome: downSeconds.includes(second) ? 'failed' : 'ok',
  })),
)

/** One message and one reply in each of these seconds. The load begins at 0. */
function calls(caller: string, callee: string, seconds: readonly number[]) {
  const counts = range(-30, 60).map((second) => Number(seconds.includes(second)))
  const flow = { callee, port: 80, protocol: 'tcp', connections: counts, messages: counts, replies: counts }
  return { caller, endsMs: range(-30, 60).map((second) => 1000 * second), flows: [flow] }
}
const underLoad = [-15, ...range(0, 60)]
const requests = [calls('load clients', 'app', underLoad), calls('load clients', 'app-b', underLoad)]

const standbyCalls = { outsideServices: { '10.0.1.9': 'feeds', '10.0.2.9': 'feeds' }, lookups: [] }

function journalOf(pattern: RegionPattern, { traffic = requests, appState = {} } = {}): Journal {
  const names = ['app', 'worker', 'db'].flatMap((name) => [name, `${name}-b`])
  const services = names.map((name) => ({ name, sinceMs: -30_000, log: [] }))
  const input = {
    topology: {
      secondRegion: { pattern, replicated: ['db'], copies: [], logins: {} },
      areas: { 'users-a': 'a', 'users-b': 'b' },
      apps: names.slice(0, 4),
      instances: [
        ...[...names, 'db-writer-b'].map((service) => ({ service, site: service.endsWith('-b') ? 'b' : 'a' })),
        { service: 'feeds', site: null },
      ],
    },
    record: {
      originNs: 0n,
      runbook: {
        load: { timeout: 3000 },
        method: [{ 'wait-for': { event: 'suspected' } }, { action: { kind: 'failover' } }],
        failover: [
          { hold: 5000 },
          { exec: { in: 'db-b', command: 'promote', expect: {} } },
          { start: { services: ['app-b'] } },
          { drain: 'a' },
        ],
      },
      faults: [{ firstNs: ns(10) }],
      steps: [
        { at: 'method[1]', action: 'failover', fromNs: ns(11), toNs: ns(21) },
        { at: 'method[2]', action: 'failback', fromNs: ns(30), toNs: ns(50) },
      ],
      events,
      evidence: {
        traffic,
        appState,
        custom: { standbyCalls },
        services: { services, observed: { fromMs: 0, toMs: 60_000 } },
      },
    },
    operations,
    acks: operations.filter(({ outcome }) => outcome === 'ok'),
    missing: null,
    incidents: [
      { id: 'outage', t0Ns: BigInt(ns(10)) },
      { id: 'failback', t0Ns: BigInt(ns(30)) },
    ],
  }
  const incidents = [
    { id: 'outage', restoredMs: 11_000 },
    { id: 'failback', rpo: { database: { lostCount: 0 } } },
  ]
  const regions = measureRegions(input as unknown as AnalysisInput<ComposeTopology>)
  const results = { rto: { incident: null }, rules: [], interruption: null }
  return { regions, incidents, topology: input.topology, ...results } as unknown as Journal
}

const factOf = (journal: Journal, name: string) => regionReport.rows!(journal).find(({ label }) => label === name)?.text

void test('an RTO is divided into the assumed, our own and the measured time', () =>
  assert.equal(
    describeShares(journalOf('pilot-light'), 'outage'),
    `The recovery itself took 5.00 s, including 3.00 s for "start". The rest is the assumed time to decide (5.00 s) and firedrill's own overhead (1.00 s).`,
  ))

void test('a step after the end of the outage is no part of the recovery', () => {
  const journal = journalOf('pilot-light')
  const [move] = journal.regions!.moves
  const check = { ...move!.steps.at(-1)!, title: 'check', fromMs: 11_000, toMs: 30_000 }
  const regions = { ...journal.regions!, moves: [{ ...move!, steps: [...move!.steps, check] }] }
  assert.equal(describeShares({ ...journal, regions }, 'outage'), describeShares(journal, 'outage'))
})

void test("a failback's interruption excludes the longer pause for a snapshot, which is stated apart", () =>
  assert.match(
    factOf(journalOf('pilot-light'), 'Failback')!,
    /^The failback interrupted users for 4\.00 s, and lost no acknowledged write\. .* snapshots, and 18 requests failed/,
  ))

void test('the latency by region is that before the fault', () =>
  assert.equal(
    factOf(journalOf('one-writer'), 'Latency'),
    'The request "write" took 300 ms in region b, against 20 ms in region a.',
  ))

void test('background work needs calls in both regions that neither a request nor the startup explains', () => {
  const find = (service: string, inA: readonly number[], inB: readonly number[]) => {
    const traffic = [...requests, calls(service, 'db', inA), calls(`${service}-b`, 'db-writer-b', inB)]
    return journalOf('one-writer', { traffic }).regions!.background
  }
  const idle = [-20, -10]
  assert.deepEqual(find('app', idle, idle), [{ service: 'app', callees: ['db'], isWorker: false }])
  assert.deepEqual(find('worker', [2, 4], [3, 5]), [{ service: 'worker', callees: ['db'], isWorker: true }])
  assert.deepEqual(find('app', idle, underLoad), [])
  assert.deepEqual(find('app', underLoad, idle), [])
  assert.deepEqual(find('app', idle, [-29, -28]), [])
})

void test('a scheduler inside the app is found under load, if every request also succeeds without its calls', () => {
  const describe = (seconds: readonly number[]) => {
    // The service is outside the regions, and has an address on the network of each.
    const traffic = [...requests, calls('app', '10.0.1.9', seconds), calls('app-b', '10.0.2.9', seconds)]
    return factOf(journalOf('one-writer', { traffic }), 'Background')!
  }
  assert.match(describe([8, 9]), /^In both regions, app called feeds outside any request/)
  assert.match(describe([0, 3, 6, 9]), /^In 10\.00 s of load, no service was seen .* lengthen the first hold/)
})

void test("firedrill's crawl of the pages is no background work", () => {
  const traffic = [...requests, calls('app', 'feeds', [1, 2]), calls('app-b', 'feeds', [1, 2])]
  assert.equal(journalOf('one-writer', { traffic }).regions!.background.length, 1)
  assert.deepEqual(journalOf('one-writer', { traffic, appState: { collectedMs: 2000 } }).regions!.background, [])
})

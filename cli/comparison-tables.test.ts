// The plans, metrics and presentation of the comparison tables.
import './stacks.ts'
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import type { Drill } from '#harness/lab/compare/table.ts'
import { measure } from '#harness/measure/measure.ts'
import { writeRecord } from '#harness/measure/record/drill-folder.ts'
import { loadTopology } from '#harness/runbook/topology-file.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'
import type { Consistency } from '#protocol/consistency.ts'
import type { Journal } from '#protocol/journal.ts'
import { layoutSchema } from '#protocol/layout.ts'
import type { Operation } from '#protocol/operation.ts'
import type { Recovery, SteeringChange } from '#protocol/steering/results.ts'
import { goodRecord, ns } from '#test/fixtures/histories.ts'
import { ap, eu, na } from '#test/fixtures/layouts.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'
import { comparisonTables } from './comparison-tables.ts'

const record = goodRecord()
const good = measure(record)
const exact = (count: number) => ({ count, reason: null })
const stale = (count: number) => ({ counts: { 'stale-reads': exact(count), 'diverged-keys': exact(0) } })
const checked = (change: Partial<Consistency> = {}): Partial<Journal> => ({
  consistency: {
    ...stale(0),
    lostUpdates: exact(0),
    writes: 100,
    reads: 400,
    overwritten: 0,
    staleAgeMs: null,
    examples: [],
    convergence: { minMs: 100, maxMs: 900, reason: null },
    linearizability: { isLinearizable: true, reason: '', visualization: null },
    ...change,
  },
})
const cut = (target: string): Partial<Journal> => ({
  faults: [{ ...good.faults[0]!, target, firstNs: ns(5000), lastNs: ns(5000), healBeganNs: ns(35_000) }],
})
const op = (atMs: number, change: Partial<Operation> = {}): Operation => ({
  ...record.operations[0]!,
  area: eu,
  intendedNs: ns(atMs),
  doneNs: ns(atMs + 300),
  ...change,
})

/** @param changes one per data set */
function cell(key: string, changes: readonly Partial<Journal>[], operations: Operation[] = [], row = 'etcd') {
  const [first, ...others] = changes.map((change) => ({ ...good, ...cut('region a'), ...change }))
  const drill: Drill = { journals: [first!, ...others], operations, load: record.runbook.load }
  const columns = comparisonTables.flatMap(({ sections }) => sections.flatMap((each) => each.columns))
  return columns
    .find((each) => each.key === key)!
    .measure(
      drill,
      comparisonTables[0]!.rows.find(({ name }) => name === row)!,
    )
}

for (const [table, worlds] of [
  ['strategies', '112222223344555555'],
  ['caches', '111222333'],
] as const)
  void test(`every drill of compare ${table} is valid, and rows with the same topology share a world`, async () => {
    const { stdout, stderr } = await firedrillInProcess('compare', table, '--dry-run')
    assert.equal(stdout.match(/(?<=# world )\d/g)?.join(''), worlds, stderr)
    assert.match(stdout, /run \S*runbooks\/compare\/region-outage.yaml --topology multi-writer/)
  })

void test('compare steering uses one world per row, and only loses a region under the mix', async () => {
  const { stdout, stderr } = await firedrillInProcess('compare', 'steering', '--dry-run')
  assert.equal(stdout.match(/(?<=# world )\d/g)?.join(''), '11112222333344445', stderr)
  assert.match(stdout, /dns-mix\n.*steering-loss.yaml.*resolve-once/)
})

void test('an unknown row or folder is rejected', async () => {
  assert.match((await firedrillInProcess('compare', 'caches', '--only', 'ttl,lru')).stderr, /unknown row "lru"/)
  assert.match((await firedrillInProcess('compare', 'caches', '--from', 'nowhere')).stderr, /caches.json is missing/)
})

void test('the physical minimum follows the links, the actual leader and the client placement', async () => {
  const options = { set: [], canApprove: false, topology: await loadTopology('three-continents') }
  const journal = { ...cut('c,ap|a,b,na,eu'), topology: (await loadRunbook('region-loss', options)).runbook.topology }
  const operations = [op(0), op(0, { area: na, doneNs: ns(1) }), op(6000, { doneNs: ns(9000) })]
  const text = (row: string): string => cell('writeLatencyMs3', [journal], operations, row).text
  assert.equal(text('quorum-postgres'), 'eu 300 ms (360)')
  assert.equal(text('region-pinned'), 'eu 300 ms (90)')
  assert.equal(text('cassandra-serial'), 'eu 300 ms (160)')
  assert.equal(text('lww'), 'eu 300 ms (20)')
  const local = layoutSchema.parse({ regions: ['a', 'b', 'c'], areas: { a: 'a', b: 'b', c: 'c' } })
  assert.equal(
    cell('writeLatencyMs1', [{ ...cut('b|a,c'), topology: { ...good.topology, ...local } }]).text,
    'b unknown (80)',
  )
})

void test('availability separates sides and kinds, and ignores operations that could wait for the heal', () => {
  const split = cut('b,eu|a,c,na,ap')
  const minority = [op(4000), op(9000, { outcome: 'unknown' }), op(33_000), op(9000, { kind: 'read' })]
  const majority = [
    op(9000, { area: ap, outcome: 'failed' }),
    ...Array.from({ length: 5000 }, () => op(9000, { area: na })),
  ]
  assert.deepEqual(
    ['minorityWrites', 'minorityReads', 'majorityWrites', 'majorityReads'].map(
      (key) => cell(key, [split], [...minority, ...majority]).text,
    ),
    ['0 %', '100 %', '99.9 %', 'unknown'],
  )
  const spans = [{ kind: 'missing' as const, fromNs: ns(0), toNs: ns(6000), count: 1 }]
  const collection = { [eu]: { ...good.collection[eu]!, spans } }
  assert.equal(cell('minorityReads', [split, { collection }], minority).text, 'unknown')
})

void test('RTO is the worst of one side, and never hides an area that did not recover', () => {
  const incident = good.incidents[0]!
  const only = (area: string, change: object): Partial<Journal> => ({
    incidents: [{ ...incident, areas: { [area]: { ...incident.areas[na]!, ...change } } }],
  })
  const sets = [only(na, { restoredMs: 31_000 }), only(eu, { restoredMs: 0 }), only(ap, { restoredMs: 700 })]
  assert.deepEqual([cell('otherRtoMs', sets).value, cell('otherRtoMs', sets).why], [700, null])
  assert.match(cell('nearRtoMs', sets).why!, /only after the heal/)
  assert.match(cell('otherRtoMs', [...sets, only(eu, { restoredMs: null, stillOutMs: 9 })]).text, /not recovered/)
  assert.equal(cell('nearRtoMs', [only(na, { isolated: { afterHealMs: 5 } })]).text, 'n/a')
})

void test('RPO covers all data sets, and 0 is conditional with local commits', () => {
  assert.equal(cell('lostWrites', [{}, { rpo: { postgres: { lostCount: 3, windowMs: 40 } } }]).text, '3 in 40 ms')
  assert.equal(cell('lostWrites', [{}, { rpo: {}, unknown: { rpo: 'unread' } }]).text, 'unknown')
  assert.equal(cell('lostWrites', [{}]).why, null)
  for (const row of ['lww', 'cassandra-local-one'])
    assert.match(cell('lostWrites', [{}], [], row).why!, /region returning/)
})

void test('consistency cells combine data sets and keep their doubts', () => {
  const text = (key: string, change: Partial<Consistency>): string => cell(key, [checked(), checked(change)]).text
  assert.equal(text('lostUpdates', { lostUpdates: { count: 8, reason: 'doubt' } }), '>= 8 (4.0 %)')
  assert.equal(text('lostUpdates', { lostUpdates: { count: 0, reason: 'doubt' } }), 'unknown')
  assert.equal(text('staleReads', stale(8)), '8 (1.0 %)')
  assert.equal(text('anomalyRate', { ...stale(8), lostUpdates: exact(3) }), '11')
  assert.equal(text('lagMaxAgeMs', { staleAgeMs: { median: 10, p99: 20, max: 30 } }), '30 ms')
  assert.equal(text('lagMaxAgeMs', {}), 'n/a')
  assert.equal(text('convergenceMs', { convergence: { minMs: 300, maxMs: null, reason: 'open' } }), '>= 300 ms')
  assert.equal(text('linearizable', {}), 'yes')
  assert.equal(text('linearizable', { linearizability: undefined }), 'unknown')
  assert.equal(text('linearizable', { linearizability: undefined, ...stale(1) }), 'no')
})

const folder = await mkdtemp(join(tmpdir(), 'tables-'))
after(() => rm(folder, { recursive: true }))

void test('--from renders stored drills with all data sets, and explains the missing ones', async () => {
  const dataSet = { ...good, home: good.topology.home, troubles: [] }
  const drills = {
    whole: { dataSets: { orders: dataSet, orders2: dataSet } },
    'whole/orders2': checked(stale(8)),
    early: { interruption: 'no steady state', steps: [] },
  }
  for (const [name, change] of Object.entries(drills)) {
    await mkdir(join(folder, name))
    await writeRecord(join(folder, name), record, { ...good, ...checked(), ...change })
    await writeFile(join(folder, name, 'ops.ndjson'), `${JSON.stringify(op(0))}\n`)
  }
  const row = (name: string, report: string | null, ...notes: string[]) => ({
    name,
    runs: { 'minority-partition': { verdict: 'pass', notes, report } },
  })
  const rows = [
    row('region-pinned', 'whole/report.html'),
    row('lww', 'early/report.html'),
    row('etcd', null, 'did not <start> '.repeat(20)),
  ]
  await writeFile(join(folder, 'strategies.json'), JSON.stringify({ rows }))
  const render = () => firedrillInProcess('compare', 'strategies', '--from', folder)
  const { stdout, stderr } = await render()
  assert.match(stdout, /region-pinned +0 +8 \(1.0 %\) +8 .* no\nlww +unknown \[2\]/, stdout + stderr)
  assert.match(stdout, /\[2\] no steady state[^]*the drill has not run[^]*at 60\/s/)
  assert.doesNotMatch(stdout, /.{121}/)
  assert.equal((await render()).stdout, stdout)
  const html = await readFile(join(folder, 'strategies.html'), 'utf8')
  assert.match(html, /<circle[^]*not plotted: lww, etcd[^]*href="whole\/report.html"[^>]*>8 \(1.0 %\)/)
  assert.doesNotMatch(html, /<start|NaN/)
})

const measured = { status: 'measured', lowMs: 1000, highMs: 2000 } as const
const recovery = (population: Recovery['population'], percent: number): Recovery => ({
  ...good.steering!.changes[0]!.recovery[0]!,
  population,
  curve: [{ ms: 2000, low: percent, high: percent }],
  all: percent === 100 ? measured : { status: 'not recovered' },
  prediction: population === 'obedient' ? { uniform: { fromMs: 0, toMs: 2000 }, matches: true, reason: '' } : null,
})
const steered = (...changes: Partial<SteeringChange>[]): Partial<Journal> => ({
  topology: { ...good.topology, steering: 'dns' },
  steering: { mode: 'dns', changes: changes.map((each) => ({ ...good.steering!.changes[0]!, ...each })) },
})

void test('a drain counts the failures after the stop too, and keeps missing measurements unknown', () => {
  assert.equal(cell('drainFailedRequests', [steered({ failedRequests: 1 }, { failedRequests: 4 })]).value, 5)
  assert.equal(cell('drainFailedRequests', [steered({ failedRequests: 0 }, { failedRequests: null })]).text, 'unknown')
  assert.equal(cell('drainBrokenConnections', [steered({ routeMoved: { status: 'unknown', reason: 'x' } })]).why, 'x')
  assert.equal(cell('drainRecoveredMs', [steered()]).text, 'unknown')
})

void test('the curve of all clients has a prediction only if they are one population', () => {
  const sole = [recovery('all', 100), recovery('obedient', 100)]
  const result = (all: Recovery[]) => cell('lossRecoveredMs', [steered({ recovery: all })])
  assert.deepEqual([result(sole).value, result(sole).recovery?.prediction?.matches], [2000, true])
  assert.equal(result([...sole, recovery('keep-alive', 100)]).recovery?.prediction, null)
})

void test('--from renders the sections of a steering row with their curves and caveats', async () => {
  const change = { recovery: [recovery('all', 80), recovery('obedient', 100), recovery('resolve-once', 0)] }
  await mkdir(join(folder, 'mix'))
  await writeRecord(join(folder, 'mix'), record, { ...good, ...steered(change) })
  await writeFile(join(folder, 'mix', 'ops.ndjson'), '')
  const runs = { 'steering-loss': { verdict: 'pass', notes: [], report: 'mix/report.html' } }
  await writeFile(join(folder, 'steering.json'), JSON.stringify({ rows: [{ name: 'dns-mix', runs }] }))
  const { stdout, stderr, exitCode } = await firedrillInProcess('compare', 'steering', '--from', folder)
  assert.equal(exitCode, 0, stderr)
  assert.match(stdout, /not recovered[^]*dns-mix +1.00-2.00 s[^]*80 % had recovered[^]*mix is an assumption/)
  assert.doesNotMatch(stdout, /freeze|has not run|.{121}/)
  assert.equal((await readFile(join(folder, 'steering.html'), 'utf8')).match(/<figure/g)?.length, 2)
})

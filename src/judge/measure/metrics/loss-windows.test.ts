// Loss windows, their bounds and the marker keys. The fault lasts from 10 s to 40 s.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import { failover, modelledDrill } from '#test/fixtures/modelled-drill.ts'
import { ns } from '#test/fixtures/histories.ts'
import { type Fate, plainRecord } from '#test/fixtures/plain-histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { findingsOf, objectivesOf } from '#report/content/rules.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { type DrillRecord, emptyFinalReads } from '../record.ts'

const between = (ms: number, fromMs: number, toMs: number): boolean => ms >= fromMs && ms < toMs
const losing = (isLost: (ms: number) => boolean): DrillRecord =>
  plainRecord((ms, isLocal) => (isLocal && isLost(ms) ? 'db1 lost' : 'db1'))
const windowsOf = (record: DrillRecord) =>
  measure(record).rpo['database']?.windows?.map(({ incident, lowMs }) => [
    incident.startsWith('heal-of-') ? 'heal' : 'fault',
    Math.round(lowMs / 1000),
  ])
const judge = (record: DrillRecord, rpo: number) =>
  objectivesOf(measure({ ...record, runbook: { ...record.runbook, objectives: { rpo } } }))[0]?.status
const earlierData = (journal: Journal) => resultOf(journal, 'earlier-data-survives')

void test('a loss after the heal is a window of its own, although surviving writes interleave with it', () => {
  const fate: Fate = (ms, isLocal) => {
    if (isLocal && between(ms, 10_000, 42_000)) return 'timeout'
    return between(ms, 9900, 10_000) || (isLocal && between(ms, 42_000, 52_000) && ms % 300 < 100) ? 'db1 lost' : 'db2'
  }
  assert.deepEqual(windowsOf(plainRecord(fate)), [
    ['fault', 0],
    ['heal', 10],
  ])
  assert.equal(judge(plainRecord(fate), 11_000), 'pass')
})

void test('two single losses are two windows, but a sparse or stalled loss is one', () => {
  assert.equal(windowsOf(losing((ms) => between(ms, 11_000, 11_100) || between(ms, 35_000, 35_100)))?.length, 2)
  assert.deepEqual(windowsOf(losing((ms) => between(ms, 10_000, 51_000) && ms % 5000 < 100)), [['fault', 40]])
  const stalled: Fate = (ms, isLocal) => {
    if (!isLocal || !between(ms, 10_000, 40_000)) return 'db2'
    return between(ms, 12_000, 38_000) ? 'timeout' : 'db1 lost'
  }
  assert.deepEqual(windowsOf(plainRecord(stalled)), [['fault', 30]])
})

/** The range of the RPO in seconds, if db2 serves from 9 s until the fault and loses all of its writes. */
function rangeAfter(earlier: Fate): readonly number[] {
  const record = plainRecord((ms, isLocal) => {
    if (ms < 9000) return ms < 1000 ? 'db1' : earlier(ms, isLocal)
    return ms < 10_000 ? 'db2 lost' : 'db1'
  })
  const { lowMs, highMs } = measure(record).rpo['database']!.windowRange!
  return [Math.round(lowMs / 1000), Math.round(highMs! / 1000)]
}

void test('the upper bound omits an earlier outage, unless a write was acked in it', () => {
  assert.deepEqual(
    rangeAfter(() => 'timeout'),
    [1, 1],
  )
  assert.deepEqual(
    rangeAfter((ms) => (ms < 1100 ? 'db1 lost' : 'timeout')),
    [9, 9],
  )
})

void test('an objective inside the range of the RPO is unknown', () => {
  const record = losing((ms) => between(ms, 9000, 9900))
  assert.deepEqual(
    [0, 900, 1000, 1200].map((rpo) => judge(record, rpo)),
    ['fail', 'fail', 'unknown', 'pass'],
  )
})

void test('a loss that reaches the first or last write can miss an objective, but not meet it', () => {
  for (const record of [losing((ms) => ms < 10_000), losing((ms) => ms >= 10_000)])
    assert.deepEqual([judge(record, 5000), judge(record, 3_600_000)], ['fail', 'unknown'])
})

void test('lost markers fail a drill, and unacked or unread ones prove nothing', () => {
  const record = losing(() => false)
  const kept = record.operations[0]!
  const wiped = { ...record, markers: [kept, { ...kept, key: 'gone' }] }
  assert.equal(measure({ ...record, markers: [kept] }).verdict, 'pass')
  assert.equal(measure(wiped).verdict, 'fail')
  assert.match(earlierData(measure(wiped))?.reason ?? '', /^earlier data was lost: 1 of 2/)
  assert.deepEqual([judge(wiped, 0), judge(wiped, 3_600_000)], ['fail', 'unknown'])
  assert.equal(earlierData(measure({ ...wiped, finalReads: emptyFinalReads }))?.status, 'unknown')
  assert.equal(measure({ ...record, markers: [{ ...kept, outcome: 'unknown' }] }).verdict, 'unknown')
})

void test('a write that only the returning region had is a finding', () => {
  const record = losing(() => false)
  const { key } = record.operations[0]!
  const findings = (present: string[], absent: string[]): string =>
    JSON.stringify(findingsOf(measure({ ...record, survivorReads: [{ faults: ['cut'], present, absent }] })))
  assert.match(findings([], [key]), /survivors lacked 1 of 1 checked writes; after it, 0/)
  assert.doesNotMatch(findings([key], []), /survivors/)
})

void test('probe writes narrow the resolution of the RPO', () => {
  const { lostCount, windowRange } = modelledDrill(
    failover(() => ({ latencyMs: 1 })),
    { rate: 6 },
  ).rpo['database']!
  assert.equal(lostCount, 0)
  assert.ok(windowRange!.highMs! <= 21, `the resolution is ${windowRange?.highMs} ms`)
})

void test('the RPO says how many lost writes were probe writes', () => {
  const journal = modelledDrill(
    failover(({ atMs, kind }) => (kind === 'write' && between(atMs, 4000, 5000) ? { result: 'lost' } : {})),
    { objectives: { rpo: '0s' } },
  )
  const { lostCount, lostProbeCount = 0 } = journal.rpo['database']!
  assert.ok(lostProbeCount > 0 && lostProbeCount < lostCount!)
  assert.match(resultOf(journal, 'rpo').reason, new RegExp(`lost, including ${lostProbeCount} probe writes, `))
})

void test('a failover script does not divide the loss before and after its fault', () => {
  const record = plainRecord((ms, isLocal) => {
    if (between(ms, 7000, isLocal ? 13_000 : 10_000)) return 'db1 lost'
    return between(ms, 10_000, 16_000) ? 'timeout' : 'db2'
  })
  const script = { ...record.steps[0]!, at: 'script', kind: 'exec', fromNs: ns(14_000), toNs: ns(15_000) }
  assert.deepEqual(windowsOf({ ...record, steps: [...record.steps, script] }), [['fault', 6]])
})

// Each defect planted in a drill record is a violation. Missing data and slow runs are only inconclusive.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { goodOperations, ns, write } from '#test/fixtures/histories.ts'
import { goodRecord } from '#test/fixtures/reference-histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import type { DrillRecord } from '#harness/measure/record.ts'
import type { FinalReads } from '#schema/final-reads.ts'
import { b, c, eu } from '#test/fixtures/layouts.ts'
import { defaultTopology } from '#test/fixtures/reference-runbook.ts'
import { coverageOf, renderCoverage } from './coverage.ts'
import { type FuzzSchedule, generateSchedule } from './schedule.ts'
import { evaluateRun, type FuzzRun, highestEpochOf } from './evaluate.ts'
import { describeRun, formatFuzzSummary } from './format.ts'
import { fuzzProfileOf } from './profile.ts'

/** A record with the fuzzer's only objective: no acknowledged write is lost. */
function fuzzed(change: Partial<DrillRecord> = {}): DrillRecord {
  const record = goodRecord()
  return { ...record, runbook: { ...record.runbook, objectives: { rpo: 0 } }, ...change }
}

function violationsOf(record: DrillRecord, epochKnown: number | null = null): readonly string[] {
  return evaluateRun(measure(record), 20_000, epochKnown).violations
}

const { generators, within } = fuzzProfileOf(defaultTopology)
const maxRunMs = within.run

function readsWithout(lost: string): FinalReads {
  const { primary, ...others } = goodRecord().finalReads
  const ids = new Set(primary?.ids)
  ids.delete(lost)
  return { ...others, primary: { ids, keys: primary?.keys ?? new Set() } }
}

void test('a good drill has no violation and nothing unknown', () => {
  assert.deepEqual(evaluateRun(measure(fuzzed()), 20_000, 1), { violations: [], unknown: [] })
})

void test('a lost acknowledged write is a violation', () => {
  const violations = violationsOf(fuzzed({ finalReads: readsWithout('eu-30') }))
  assert.deepEqual(violations, [
    'rpo: postgres 1 lost, 1.95-2.10 s, kafka 0, redis 0',
    'acked-writes-survive: acked writes lost: 1',
  ])
})

void test('an event that is in no Kafka, or was applied twice, is a violation', () => {
  const { finalReads } = goodRecord()
  const poor = new Map(finalReads.derived['kafka'])
  const all = poor.get(b)
  poor.set(b, { writeIds: new Set([...(all?.writeIds ?? [])].slice(1)), eventIds: all?.eventIds ?? [] })
  assert.match(
    violationsOf(fuzzed({ finalReads: { ...finalReads, derived: { ...finalReads.derived, kafka: poor } } })).join(),
    /rpo: .*kafka 1 lost/,
  )
  const twice = new Map(finalReads.derived['redis'])
  twice.set(c, { writeIds: all?.writeIds ?? new Set(), applied: { count: 8, distinct: 7 } })
  assert.match(
    violationsOf(fuzzed({ finalReads: { ...finalReads, derived: { ...finalReads.derived, redis: twice } } })).join(),
    /events-applied-once: events applied twice: 1/,
  )
})

void test('a write acknowledged in a superseded epoch is a violation', () => {
  const late = write(8000, 8050, 1, { area: eu, node: 'a' })
  const violations = violationsOf({ ...fuzzed(), ...measured([...goodOperations(), late]) })
  assert.match(violations.join(), /no-split-brain: writes acked in a superseded epoch: 1/)
})

function measured(operations: ReturnType<typeof goodOperations>): Pick<DrillRecord, 'operations' | 'finalReads'> {
  const { operations: recordedOperations, finalReads } = goodRecord(operations)
  return { operations: recordedOperations, finalReads }
}

void test('an epoch that nothing explains, or that is lower than one of an earlier run, is a violation', () => {
  assert.match(violationsOf(fuzzed({ faults: [] })).join(), /no-false-failover: .*: 1/)
  assert.match(violationsOf(fuzzed(), 9).join(), /the epoch decreased from 9 to 1/)
  assert.equal(highestEpochOf(measure(fuzzed())), 3)
})

function failedAt(kind: string, title: string): Pick<DrillRecord, 'steps' | 'interruption'> {
  const step = {
    at: 'method[6]',
    title,
    kind,
    fromNs: ns(20_000),
    toNs: ns(30_000),
    failed: 'not within 40 s',
    action: null,
  }
  return { steps: [...goodRecord().steps, step], interruption: `${title}: not within 40 s` }
}

void test('a failed recovery or heal is a violation, not an unknown result', () => {
  for (const [kind, title] of [
    ['wait-for', 'Wait for steady'],
    ['heal', 'Heal f1'],
  ] as const) {
    const findings = evaluateRun(measure(fuzzed(failedAt(kind, title))), 20_000, null)
    assert.deepEqual(findings, { violations: [`${title}: not within 40 s`], unknown: [] })
  }
})

void test('an unverified fault makes the run inconclusive', () => {
  const findings = evaluateRun(measure(fuzzed(failedAt('fault', 'Fault: region-freeze of region a'))), 20_000, null)
  assert.deepEqual(findings.violations, [])
  assert.match(findings.unknown.join(), /drill-complete: Fault: region-freeze of region a/)
})

void test('a refused operator command is not a violation', () => {
  const order = { kind: 'action', fromNs: ns(9000), toNs: ns(9500), failed: 'refused', action: 'failover' } as const
  const steps = [...goodRecord().steps, { at: 'method[6]', title: 'Request a failover, not waiting', ...order }]
  const findings = evaluateRun(measure(fuzzed({ steps })), 20_000, null)
  assert.deepEqual(findings, { violations: [], unknown: [] })
})

void test('an unread store or a slow run is inconclusive', () => {
  const unread = { ...goodRecord().finalReads, derived: { ...goodRecord().finalReads.derived, kafka: null } }
  assert.match(
    evaluateRun(measure(fuzzed({ finalReads: unread })), 20_000, null).unknown.join(),
    /kafka unknown \(Kafka of a, b, c was not read\)/,
  )
  assert.deepEqual(evaluateRun(measure(fuzzed()), maxRunMs + 1, null), {
    violations: [],
    unknown: ['took 60.0 s, at most 60 s are allowed'],
  })
})

function endedRun(schedule: FuzzSchedule, journal: Journal, more: Partial<FuzzRun> = {}): FuzzRun {
  const nothing = { violations: [], unknown: [], checks: [] }
  return { run: 1, schedule, journal, verdict: 'pass', tookMs: 20_000, folder: null, ...nothing, ...more }
}

void test('a run is printed as one line, followed by any violations and its folder', () => {
  const schedule = generateSchedule({ seed: 1, run: 1, topology: referenceTopology.parse({}) })
  const passed = describeRun(endedRun(schedule, measure(fuzzed())))
  assert.equal(passed.length, 1)
  assert.match(passed[0] ?? '', /^run 1: pass in 20\.0s, epochs 1a 2b 3a, 870 ok 0 failed 30 unknown: /)
  const failed = endedRun(schedule, measure(fuzzed()), {
    verdict: 'fail',
    violations: ['rpo: 1 lost'],
    folder: 'drills/x',
  })
  assert.deepEqual(describeRun(failed).slice(1), ['  violation  rpo: 1 lost', '  files      drills/x'])
  assert.deepEqual(formatFuzzSummary([endedRun(schedule, measure(fuzzed())), failed], 3, 61_000, maxRunMs), [
    '2 of 3 runs in 1 min 1 s, the longest 20.0s (at most 60.0s): 1 with violations, 0 unknown',
    'violation: run 1, drills/x',
  ])
})

void test('coverage counts kinds, overlapping pairs, and commands during faults', () => {
  const schedules = Array.from({ length: 40 }, (_, index) =>
    generateSchedule({ seed: 3, run: index + 1, topology: referenceTopology.parse({ clocks: true }) }),
  )
  const coverage = coverageOf([...generators.map(({ kind }) => kind), 'clock-skew'], schedules)
  const faults = schedules.flatMap((each) => each.faults)
  assert.equal(
    Object.values(coverage.generated).reduce((sum, each) => sum + each, 0),
    faults.length,
  )
  assert.ok(Object.values(coverage.withCommand).every((each) => each > 0))
  assert.ok(coverage.overlaps.size > 10)
  assert.match(renderCoverage(coverage), /of 28 pairs of kinds overlapped$/)
})

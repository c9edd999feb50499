// The RTO when a small part of one area keeps failing. The independent checker must agree on every history.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toDrillFiles } from '#test/checker/as-files.ts'
import { differences, type JournalFile } from '#test/checker/journal-metrics.ts'
import { computeCheckerMetrics } from '#test/checker/metrics.ts'
import { type Scenario, steeredRecord } from '#test/fixtures/steered-histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { objectivesOf } from '#report/content/rules.ts'
import { resultOf } from '#schema/journal/rules.ts'

function audited(scenario: Scenario) {
  const record = steeredRecord(scenario)
  const journal = measure(record)
  const stored = JSON.parse(JSON.stringify(journal)) as JournalFile
  assert.deepEqual(differences(computeCheckerMetrics(toDrillFiles(record)), stored), [])
  return { ...journal, outcome: [...journal.incidents.map(({ cause }) => cause), objectivesOf(journal)[0]?.status] }
}

const minorities: Record<string, Scenario> = {
  'one group of 20': { movesMs: ({ group }) => (group === 7 ? Infinity : 1000) },
  'the writes of one group': {
    hasPrimary: true,
    movesMs: ({ group, kind }) => (group === 7 && kind === 'write' ? Infinity : 1000),
  },
  'a 5 % population': {
    steering: { mode: 'dns', populations: { obedient: 95, 'resolve-once': 5 } },
    movesMs: ({ population }) => (population === 'obedient' ? 1000 : Infinity),
  },
}
const loads = [
  { rate: 4 },
  { rate: 5, successRate: '>= 99.9%' },
  { rate: 6, successRate: '>= 95%' },
  { rate: 15, successRate: '>= 90%' },
]

for (const [name, minority] of Object.entries(minorities)) {
  void test(`${name} failing until the heal is one incident that misses the RTO`, () => {
    for (const [seed, load] of loads.entries()) {
      const { outcome, rto } = audited({ ...minority, ...load, seed })
      assert.deepEqual(outcome, ['fault', 'fail'])
      const { lowMs, highMs } = rto.restoredRange!
      assert.ok(lowMs <= 45_000 && (highMs ?? Infinity) >= 45_000, `${lowMs} to ${highMs}`)
    }
  })

  void test(`${name} failing until the end is still down`, () => {
    for (const [seed, load] of loads.entries()) {
      const { outcome, rto, rules } = audited({ ...minority, ...load, seed, healMs: Infinity })
      assert.deepEqual([...outcome, rto.restoredMs], ['fault', 'fail', null])
      assert.match(resultOf({ rules }, 'outage-ended').status, /fail|unknown/)
    }
  })
}

void test('a group that recovers just after the objective cannot meet it between two of its requests', () => {
  assert.deepEqual(audited({ rate: 5, movesMs: ({ group }) => (group === 7 ? 20_010 : 1000) }).outcome, [
    'fault',
    'unknown',
  ])
})

void test('a recovery that some groups had no time to confirm is unknown, not a failure', () => {
  const { rules } = audited({ rate: 3, healMs: Infinity, movesMs: () => 51_500 })
  assert.equal(resultOf({ rules }, 'outage-ended').status, 'unknown')
})

void test('a single failure after the recovery is still noise', () => {
  let failures = 0
  const override: Scenario['override'] = (_, ms) => ms > 25_000 && failures++ === 0 && { outcome: 'unknown' }
  assert.deepEqual(audited({ movesMs: () => 1000, override }).outcome, ['fault', 'pass'])
})

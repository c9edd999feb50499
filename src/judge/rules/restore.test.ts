// The data is lost at 10 s. The empty database returns at 14 s, and the restore runs from 25 s to 35 s.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measure } from '#test/fixtures/measure.ts'
import { type Fate, plainRecord } from '#test/fixtures/plain-histories.ts'
import { resultOf } from '#schema/journal/rules.ts'
import type { DrillRecord } from '../measure/record.ts'

const plan = [
  [0, { hold: '10s' }],
  [9999, { fault: { id: 'disk', kind: 'container-kill', target: 'db1.us-east-1', 'wait-out': true } }],
  [14_000, { heal: 'disk' }],
  [25_000, { exec: { in: 'db1', command: 'restore', restore: true } }],
  [35_000, { hold: '45s' }],
] as const

type Result = ReturnType<Fate>

function restoreDrill(whileEmpty: Result, afterwards: Result = 'db1', backupMs = 4000): DrillRecord {
  return plainRecord((ms) => {
    if (ms < 9950) return ms < backupMs ? 'db1' : 'db1 lost'
    if (ms < 14_000) return 'timeout'
    return ms < 35_000 ? whileEmpty : afterwards
  }, plan)
}

function endedAt(index: number, interruption: string): DrillRecord {
  const record = restoreDrill('timeout', 'timeout')
  const steps = [...record.steps.slice(0, index), { ...record.steps[index]!, failed: 'error' }]
  return { ...record, steps, interruption }
}

const statusOf = (record: DrillRecord) => resultOf(measure(record), 'backup-restored').status

void test('one outage lasts until the restore ends, even if the empty database accepts writes', () => {
  for (const whileEmpty of ['timeout', 'db1', 'db1 lost'] as const) {
    const seconds = measure(restoreDrill(whileEmpty)).incidents.map(({ restoredMs }) => Math.round(restoredMs! / 1000))
    assert.deepEqual(seconds, [25], whileEmpty)
  }
})

void test("the RPO is the backup's age, and extends to the writes that the restore overwrote", () => {
  const secondsOf = (record: DrillRecord) => Math.round(measure(record).rpo['database']!.windowMs! / 1000)
  assert.deepEqual([restoreDrill('timeout'), restoreDrill('db1 lost')].map(secondsOf), [6, 31])
})

void test('the diagnosis attributes time and loss to the restore', () => {
  const diagnosis = JSON.stringify(measure(restoreDrill('timeout')).incidents[0]?.diagnosis)
  assert.match(diagnosis, /the restore ended/)
  assert.match(diagnosis, /lacked after the restore/)
})

void test('a restore is untested if nothing was lost', () => {
  assert.deepEqual([restoreDrill('timeout'), restoreDrill('timeout', 'db1', 10_000)].map(statusOf), ['pass', 'unknown'])
})

void test('a failed restore and a service that never returns fail the drill, unless it was interrupted', () => {
  for (const index of [3, 4])
    assert.deepEqual([endedAt(index, 'Step: error'), endedAt(index, 'error')].map(statusOf), ['fail', 'unknown'])
})

void test('a backup with a gap fails, however recent it is', () => {
  const record = plainRecord((ms) => {
    if (ms < 9950) return ms > 2000 && ms < 3000 ? 'db1 lost' : 'db1'
    return ms < 35_000 ? 'timeout' : 'db1'
  }, plan)
  assert.equal(statusOf(record), 'fail')
})

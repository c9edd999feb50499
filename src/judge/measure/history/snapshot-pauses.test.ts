import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drill, failover, type Period, withEvidence } from '#test/fixtures/rules/records.ts'
import { buildHistory } from './history.ts'

function countLeftOut(period: Period, pause: Readonly<{ fromMs: number; toMs: number }>): number {
  const record = drill([failover, period])
  const paused = withEvidence(record, { snapshotPauses: [pause] })
  return buildHistory(record).operations.length - buildHistory(paused).operations.length
}

void test('a pause for a snapshot excuses the requests that it has held up, and no error', () => {
  assert.ok(countLeftOut(['hung', 30, 31], { fromMs: 30_000, toMs: 40_000 }) > 0)
  assert.equal(countLeftOut(['hung', 30, 31], { fromMs: 20_000, toMs: 21_000 }), 0)
  assert.equal(countLeftOut(['rejected', 30, 31], { fromMs: 30_000, toMs: 40_000 }), 0)
})

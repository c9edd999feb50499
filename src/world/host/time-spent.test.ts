import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PhaseClock } from './time-spent.ts'

test('each moment belongs to the latest running phase, and is reported once', () => {
  let nowMs = 100
  const clock = new PhaseClock(() => nowMs)
  const take = () => clock.take().map(({ phase, durationMs }) => `${phase}: ${durationMs}`)
  const failover = clock.begin('Fail over')
  nowMs += 10
  const comparison = clock.begin('Compare')
  nowMs += 20
  comparison[Symbol.dispose]()
  nowMs += 5
  failover[Symbol.dispose]()
  nowMs += 7
  using _report = clock.begin('Report')
  nowMs += 1
  assert.deepEqual(take(), [
    'Start firedrill, and read the files: 100',
    'Fail over: 15',
    'Compare: 20',
    'Other work: 7',
    'Report: 1',
  ])
  nowMs += 3
  assert.deepEqual(take(), ['Report: 3'])
})

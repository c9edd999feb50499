import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatResults, summarizeRow } from './results.ts'

void test('the ratio compares the medians without the stated downtimes', () => {
  const runsOf = (...times: readonly number[]) => times.map((seconds) => ({ seconds, downtimeSeconds: 55 }))
  const { current, ratio } = summarizeRow('app/failover', { current: runsOf(300, 80, 75), against: runsOf(155) })
  assert.deepEqual([current.seconds, ratio], [80, 0.25])
})

void test('a failed run is counted, and a row without a time has no ratio', () => {
  const failed = { error: 'exited with 3' }
  const result = summarizeRow('app/map', { current: [failed, { seconds: 4, neededSeconds: 1 }], against: [failed] })
  assert.match(formatResults([result]), /^app\/map +\(1 failed\) 4\.00 s +1\.00 s +- +- +\(1 failed\) -( +-){4}$/m)
})

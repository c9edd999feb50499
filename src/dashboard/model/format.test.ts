import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatBits, formatMs, formatSpan } from './format.ts'

void test('larger values use larger units', () => {
  assert.deepEqual([formatMs(999.4), formatMs(1000)], ['999 ms', '1.0 s'])
  assert.deepEqual([formatSpan(59_000), formatSpan(61_000), formatSpan(3_660_000)], ['59 s', '1 min 1 s', '1 h 1 min'])
  assert.deepEqual([formatBits(10), formatBits(1500), formatBits(2_500_000)], ['10 bit/s', '2 kbit/s', '2.5 Mbit/s'])
})

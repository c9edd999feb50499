import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatBits, formatDelays, formatMs, formatRatio, formatSpan } from './format.ts'

void test('a ratio is shown as 100 % only if it is exactly 1', () => {
  assert.equal(formatRatio(1), '100 %')
  assert.equal(formatRatio(0.99999), '99.9 %')
  assert.equal(formatRatio(0), '0.0 %')
  assert.equal(formatRatio(null), '–')
})

void test('larger values use larger units', () => {
  assert.deepEqual([formatMs(999.4), formatMs(1000), formatMs(null)], ['999 ms', '1.0 s', '–'])
  assert.deepEqual([formatSpan(59_000), formatSpan(61_000), formatSpan(3_660_000)], ['59 s', '1 min 1 s', '1 h 1 min'])
  assert.deepEqual([formatBits(10), formatBits(1500), formatBits(2_500_000)], ['10 bit/s', '2 kbit/s', '2.5 Mbit/s'])
})

void test('delays keep fractions of a millisecond, and show both directions if they differ', () => {
  assert.deepEqual([formatDelays(40, 40), formatDelays(0.1, 120)], ['40 ms', '0.1 / 120 ms'])
})

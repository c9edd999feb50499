import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatRangeMs, formatTiming } from './format.ts'

void test('a range uses one unit and is rounded outwards', () => {
  assert.equal(formatRangeMs(1100, 1300), '1.1-1.3 s')
  assert.equal(formatRangeMs(900, 1040), '0.90-1.04 s')
  assert.equal(formatRangeMs(2996, 3004), '2.99-3.01 s')
  assert.equal(formatRangeMs(-5, 40), '0-40 ms')
  assert.equal(formatRangeMs(1240, 1240), '1.24 s')
})

void test('a timing is shown as a range unless its uncertainty is negligible', () => {
  const format = (lowMs: number, highMs: number): string =>
    formatTiming({ ms: 3250, lowMs, highMs, ongoingOutageMs: null, unknown: null })
  assert.equal(format(2410, 3250), '2.41-3.25 s')
  assert.equal(format(3240, 3260), '3.25 s')
  assert.equal(format(2410, Infinity), 'at least 2.41 s')
})

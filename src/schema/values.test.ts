import assert from 'node:assert/strict'
import { test } from 'node:test'
import { durationText, parseDuration, skewText } from './values.ts'

void test('parses simple and compound durations, days and a bare 0', () => {
  const cases = { '0': 0, '250ms': 250, '33.3s': 33_300, '1m30s': 90_000, '1m5ms': 60_005, '1d': 86_400_000 }
  for (const [text, ms] of Object.entries(cases)) {
    assert.equal(parseDuration(text), ms, text)
    assert.equal(durationText.parse(text), ms, text)
  }
  assert.equal(durationText.parse(0), 0)
  assert.equal(skewText.parse('-1d1h'), -90_000_000)
})

void test('rejects malformed durations', () => {
  for (const text of ['', '5', '1m30', 's', '1m 30s', '-1s', '1w', '1.s', '1s\n']) {
    assert.throws(() => parseDuration(text), /invalid duration/, text)
    assert.match(durationText.safeParse(text).error?.issues[0]?.message ?? '', /^expected a duration such as/, text)
  }
  assert.equal(durationText.safeParse(5).success, false)
})

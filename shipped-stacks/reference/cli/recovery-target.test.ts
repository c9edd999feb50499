import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseRecoveryTarget } from './recovery-target.ts'

void test('a time keeps its microseconds in every format', () => {
  for (const [text, us] of [
    ['2026-12-25T14:03Z', 0],
    ['2026-12-25T15:03:10.5+01:00', 10_500_000],
    [' 2026-12-25 14:03:10.123456+00', 10_123_456],
    ['2026-12-25 19:33:10.00012+05:30', 10_000_120],
    ['2026-12-25 10:33:10 -0330', 10_000_000],
    ['2026-12-25 14:03:10.123 UTC', 10_123_000],
  ] as const)
    assert.deepEqual(parseRecoveryTarget(text), { kind: 'time', us: Date.UTC(2026, 11, 25, 14, 3) * 1000 + us }, text)
})

void test('latest, an LSN and a transaction ID are recognized', () => {
  assert.deepEqual(['latest', '0/03a1f2c8', '7421'].map(parseRecoveryTarget), [
    { kind: 'latest' },
    { kind: 'lsn', lsn: '0/3A1F2C8' },
    { kind: 'xid', xid: 7421 },
  ])
})

void test('a time without a zone, an impossible date and other text are refused', () => {
  for (const text of ['2026-12-25 14:03:10', '2026-02-30T00:00:00Z', '2026-12-25 14:03:10 IST', '0', '0/', '-5', ''])
    assert.throws(() => parseRecoveryTarget(text), /Use latest, a time with a time zone/, text)
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { ns, toOperation, write } from '#test/fixtures/histories.ts'
import { eu, na } from '#test/fixtures/layouts.ts'
import { trackIsolation } from './isolation.ts'

void test('an area counts again from its first good window after the heal, or if no other area is left', () => {
  const runbook = { 'steady-state-hypothesis': { 'success-rate': 0.99, p99: 500 } } as Runbook
  const operations = Array.from({ length: 150 }, (_, seq) =>
    toOperation(write(seq * 100, seq * 100 + 10, 1, seq < 50 ? { outcome: 'failed' } : {}), seq),
  )
  let endNs: string | null = null
  const counted = trackIsolation(runbook, { endedSince: () => operations, hangingIn: () => 0 }, () => [
    { areas: [na], endNs },
  ])
  assert.deepEqual(counted([na, eu], BigInt(ns(9000))), [eu])
  assert.deepEqual(counted([na], BigInt(ns(9000))), [na])
  endNs = ns(1000)
  assert.deepEqual(counted([na, eu], BigInt(ns(4500))), [eu])
  assert.deepEqual(counted([na, eu], BigInt(ns(9000))), [na, eu])
})

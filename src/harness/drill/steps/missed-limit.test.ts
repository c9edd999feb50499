import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Starvation } from '#harness/measure/uncertainty/starvation.ts'
import { ns, toOperation, write } from '#test/fixtures/histories.ts'
import { eu, na } from '#test/fixtures/layouts.ts'
import { referenceRunbookSchema } from '#test/fixtures/reference-runbook.ts'
import { describeMissedLimits, type LastChange } from './missed-limit.ts'
import '#cli/stacks.ts'

interface Scenario extends Partial<LastChange> {
  readonly objectives?: Record<string, string>
  readonly isDown?: (atMs: number) => boolean
  readonly starvation?: Partial<Starvation>
}

/** The second at which a drill gives up on an outage that began at 0; null if it still waits after 2 minutes. */
function givesUpAfter(scenario: Scenario): number | null {
  const { objectives = { rto: '10s' }, isDown = () => true, starvation, ...change } = scenario
  const runbook = referenceRunbookSchema.parse({
    title: 'A drill',
    objectives,
    load: { rate: '10/s', reads: 0, from: [na, eu], timeout: '3s' },
    'steady-state-hypothesis': { 'success-rate': '>= 99%', p99: '<= 500ms' },
    method: [{ hold: '1s' }],
  })
  const operations = Array.from({ length: 600 }, (_, seq) => {
    const operation = write(seq * 200, seq * 200 + 20, 1)
    return toOperation({ ...operation, area: na, outcome: isDown(seq * 200) ? 'failed' : 'ok' }, seq)
  })
  const lastChange = { atNs: BigInt(ns(0)), isFailback: false, isFaultActive: false, returningAreas: [], ...change }
  const idle = { excuse: () => null, explains: () => false }
  for (let second = 1; second <= 120; second += 1) {
    const endedSince = (sinceNs: bigint) =>
      operations.slice(0, second * 5).filter(({ doneNs }) => BigInt(doneNs) >= sinceNs)
    const times = { nowNs: BigInt(ns(second * 1000)), disturbedNs: lastChange.atNs }
    const input = { endedSince, hangingIn: () => 0, areas: [na], runbook, ...times }
    if (describeMissedLimits(input, lastChange, { ...idle, ...starvation }).length > 0) return second
  }
  return null
}

void test("a drill gives up after the limit, the clients' timeout and a margin", () => {
  assert.equal(givesUpAfter({}), 23)
  assert.equal(givesUpAfter({ objectives: { rto: '70s' } }), 83)
})

void test('a late failover still has a minute, and a returning area has its own limit', () => {
  assert.equal(givesUpAfter({ isFaultActive: true }), 60)
  assert.equal(givesUpAfter({ returningAreas: [na] }), 73)
  assert.equal(givesUpAfter({ returningAreas: [na], objectives: {}, isFailback: true }), 73)
})

void test('a drill keeps waiting if no objective limits the outage', () => {
  assert.equal(givesUpAfter({ objectives: {} }), null)
  assert.equal(givesUpAfter({ isFailback: true }), null)
  assert.equal(givesUpAfter({ returningAreas: [na, eu], objectives: {} }), null)
})

void test('only one continuous outage counts', () => {
  assert.equal(givesUpAfter({ isDown: (atMs) => atMs < 15_000 }), null)
  assert.equal(givesUpAfter({ isDown: (atMs) => atMs % 15_000 < 9000 }), null)
})

void test('a drill keeps waiting while CPU starvation could excuse the miss', () => {
  assert.equal(givesUpAfter({ starvation: { excuse: () => 'app.a waited' } }), null)
  assert.equal(givesUpAfter({ starvation: { explains: () => true } }), null)
})

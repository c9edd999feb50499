import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LiveDrill } from '#schema/world/live-drill.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { regionLost } from '#test/fixtures/dashboard-states.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { faultsOf } from './faults.ts'
import { emptyObservations } from './observed.ts'

function faultsWith(state: LiveDrill['steps'][number]['state'], endedMs: number | null) {
  const entry = { id: 'f', kind: 'database-failover', target: 'db.local', injectedNs: '2000000000' } as LedgerEntry
  const observed = emptyObservations('w', plainTopology)
  const steps = [{ title: '', kind: 'fault', note: null, startedMs: 1000, state, endedMs }]
  const ledger = { ...observed.ledger, entries: [entry] }
  return faultsOf({ ...observed, ledger, clockOffsetMs: 0, drill: { ...regionLost.drill!, steps } }, [])
}

void test('a database failover is over when its own step has ended', () => {
  assert.partialDeepStrictEqual(faultsWith('running', null), [{ title: 'db failed over (emulated)', state: 'active' }])
  assert.partialDeepStrictEqual(faultsWith('done', 1500), [{ state: 'active' }])
  assert.partialDeepStrictEqual(faultsWith('done', 9000), [{ state: 'healed', endedMs: 9000 }])
})

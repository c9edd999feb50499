import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DataState, Snapshot } from './data-state.ts'
import { planReset, type ResetFacts } from './plan-reset.ts'

const snapshot: Snapshot = {
  takenMs: 0,
  steps: ['migrate', 'add user'],
  setup: '',
  writers: [],
  volumes: [],
  containers: [],
}
const unchanged: ResetFacts = {
  support: { testbed: 'pods', steps: snapshot.steps, obstacle: undefined, maxAgeMs: 1000 },
  fingerprint: 'first',
  state: { fingerprint: 'first', testbed: 'pods', snapshot },
  nowMs: 1000,
}
const withSupport = (support: Partial<ResetFacts['support']>, fingerprint = 'first'): ResetFacts => ({
  ...unchanged,
  fingerprint,
  support: { ...unchanged.support, ...support },
})
const withState = (state: Partial<DataState>): ResetFacts => ({ ...unchanged, state: { ...unchanged.state, ...state } })

const cases: Record<string, readonly [ResetFacts, string]> = {
  'nothing has changed': [unchanged, 'restore'],
  'a restore was interrupted': [withState({ isIncomplete: true }), 'restore'],
  'a step was appended': [withSupport({ steps: [...snapshot.steps, 'seed'] }), 'restore'],
  'an input changed': [withSupport({}, 'edited'), 'set-up'],
  'a step was removed': [withSupport({ steps: ['migrate'] }), 'set-up'],
  'a step was edited': [withSupport({ steps: ['migrate all', 'add user'] }), 'set-up'],
  'the snapshot was interrupted': [withState({ isIncomplete: true, snapshot: undefined }), 'set-up'],
  'the snapshot could not be restored before': [withState({ snapshotFailure: 'app exited' }), 'set-up'],
  'the snapshot is old': [{ ...unchanged, nowMs: 1001 }, 'set-up'],
  'the data is in a tmpfs': [withSupport({ obstacle: 'db keeps /data in memory' }), 'set-up'],
  'the pods have other settings': [withSupport({ testbed: 'other pods' }), 'recreate'],
}
for (const [situation, [facts, expected]] of Object.entries(cases))
  test(`${expected} if ${situation}`, () => assert.equal(planReset(facts).does, expected))

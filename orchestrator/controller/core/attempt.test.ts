// With commit: async, the required fence depends on the state of the record that a claim replaces.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { EpochRecord } from '#services/shared/reference/epoch.ts'
import { beginAttempt, endAttempt } from './attempt.ts'
import { onClaimReply } from './claiming.ts'
import { claimFromSwap, type ReplacedRecordState } from './evidence.ts'
import { failoverFrom, fenceAroundA, fencingMove, settingsOf } from '#test/fixtures/core-states.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { initialState, type Move, type State, type Transition } from './state.ts'

const active: EpochRecord = {
  epoch: 3,
  owner: a,
  incarnation: 'a1',
  state: 'active',
  primary: a,
  previous: null,
  alone: null,
  history: [{ epoch: 3, startLsn: '0/1000' }],
}
const claimed: EpochRecord = { ...active, epoch: 4, owner: b, incarnation: 'b1', state: 'claimed', primary: null }
const goal = failoverFrom(a)
const claim = claimFromSwap(4, '7', 'active')

const fencing = fencingMove(goal, claim)

function promoting(): Move {
  const fence = fenceAroundA(claim, 3, 'promise')
  const { asks } = fencing
  return {
    phase: 'promoting',
    goal,
    fence,
    region: b,
    history: [],
    alone: null,
    sinceMs: 0,
    asks,
    accepted: [],
    device: 'none',
  }
}

/** The `replaced` value of controller b's next claim, given the record it has read and the attempt it has abandoned. */
function replaces(record: EpochRecord | null, ended: Move | null = null): ReplacedRecordState | null {
  const state: State = {
    ...initialState(settingsOf({ region: b, commit: 'async' }), 0),
    record: { record, revision: '7', askedMs: 0, holders: [] },
    move: ended,
  }
  const transition: Transition = { state, effects: [], now: 0 }
  endAttempt(transition, 'x')
  beginAttempt(transition, goal)
  return transition.state.move?.phase === 'claiming' ? transition.state.move.replaced : null
}

void test('a claim replaces no record, an active epoch or a claimed epoch', () => {
  assert.equal(replaces(null), 'nothing')
  assert.equal(replaces(active), 'active')
  assert.equal(replaces(claimed), 'claimed')
})

void test('an epoch that this process abandoned before promoting is skipped', () => {
  assert.equal(replaces(claimed, fencing), 'active')
  const claiming = { phase: 'claiming', goal, epoch: 4, sinceMs: 0, record: claimed, replaced: 'active' } as const
  assert.equal(replaces(claimed, claiming), 'active')
  assert.equal(replaces(claimed, { ...fencing, claim: claimFromSwap(4, '7', 'claimed') }), 'claimed')
})

void test('an epoch is not skipped after a promote command, or if another attempt or process claimed it', () => {
  assert.equal(replaces(claimed, promoting()), 'claimed')
  assert.equal(replaces({ ...claimed, epoch: 5 }, fencing), 'claimed')
  assert.equal(replaces({ ...claimed, incarnation: 'b0' }, fencing), 'claimed')
  assert.equal(replaces({ ...claimed, owner: c, incarnation: 'c1' }, fencing), 'claimed')
})

void test('a switchover sends an unanswered claim once more, unchanged', () => {
  const record = { record: active, revision: '7', askedMs: 0, holders: [] }
  const state: State = { ...initialState(settingsOf({ region: b }), 0), record }
  const transition: Transition = { state, effects: [], now: 0 }
  beginAttempt(transition, {
    kind: 'switchover',
    from: a,
    to: b,
    why: '',
    request: 'r',
    standbys: [b],
    rollback: active,
  })
  const [first] = transition.effects
  transition.state = { ...transition.state, record: { ...record, revision: '8' } }
  onClaimReply(transition, 4, { result: 'unknown', reason: 'timeout' })
  assert.deepEqual(transition.effects, [first, first])
  onClaimReply(transition, 4, { result: 'unknown', reason: 'timeout' })
  assert.equal(transition.state.move, null)
})

// Tests the promotion phase from hand-built states.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import type { EpochRecord } from '#services/shared/reference/epoch.ts'
import { standardLayout } from '#schema/topology/layout.ts'
import { agentStatus, failoverFrom, settingsOf } from '#test/fixtures/core-states.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { claimFromSwap, fenceByPromises, type CountedPromise } from './evidence.ts'
import { timings } from './settings.ts'
import { initialState, type Move, type State } from './state.ts'
import { step } from './step.ts'

const { regions } = standardLayout
const settings = settingsOf({ maxLossMs: 0 })

/** Controller a is promoting b in epoch 3 and has sent c a follow command. */
function promoting(): State {
  const promises = [b, c].map((region): CountedPromise => ({
    region,
    disk: region,
    position: { epoch: 2, lsn: '0/2000' },
    history: [],
  }))
  const fence = fenceByPromises(claimFromSwap(3, '7', 'active'), regions, promises)
  assert.ok(fence)
  const move: Move = {
    phase: 'promoting',
    alone: null,
    goal: failoverFrom(a),
    fence,
    region: b,
    history: [{ epoch: 3, startLsn: '0/2000' }],
    sinceMs: 0,
    asks: { [a]: null, [b]: null, [c]: null },
    accepted: [],
    device: 'none',
  }
  const received = {
    receivedMs: -1000,
    diskSinceMs: -1000,
    unresponsiveSinceMs: null,
    notPrimarySinceMs: null,
    primaryAtMs: -1000,
  }
  const record: EpochRecord = {
    epoch: 3,
    owner: a,
    incarnation: 'a1',
    state: 'claimed',
    primary: null,
    previous: a,
    alone: null,
    history: [],
  }
  return {
    ...initialState(settings, -10_000),
    maxObservedEpoch: 3,
    move,
    agents: { [c]: { status: agentStatus({ region: c }), ...received } },
    record: { record, revision: '7', askedMs: -500, holders: [] },
  }
}

/** The times at which c is sent another follow command after accepting one, while its heartbeats report `changes`. */
function followTimes(changes: Partial<AgentStatus>): readonly number[] {
  const accepted = { kind: 'follow-reply', epoch: 3, region: c, outcome: { epoch: 3, way: 'attach' } } as const
  let { state } = step(promoting(), accepted, 0)
  const times: number[] = []
  for (let now = 100; now <= 2500; now += 100) {
    for (const [region, reported] of [
      [b, { state: 'primary' }],
      [c, changes],
    ] as const)
      state = step(
        state,
        { kind: 'agent-heartbeat', lateMs: 0, region, status: agentStatus({ region, promised: 3, ...reported }) },
        now,
      ).state
    const next = step(state, { kind: 'tick', lateMs: 0 }, now)
    state = next.state
    for (const effect of next.effects) if (effect.kind === 'follow' && effect.region === c) times.push(now)
  }
  return times
}

void test('the follow command is repeated if the follower crashes after accepting it', () => {
  const [first] = followTimes({ state: 'crashed' })
  assert.ok(first !== undefined && first >= timings.followPaceMs && first <= 2 * timings.followPaceMs)
})

void test('a node with a new disk gets no command until the record has been read again', () => {
  assert.deepEqual(followTimes({ state: 'crashed', disk: 'another' }), [])
})

void test('a streaming or rebuilding follower gets no further command', () => {
  assert.deepEqual(followTimes({ streaming: true, following: b }), [])
  assert.deepEqual(followTimes({ state: 'rewinding', consistent: false }), [])
})

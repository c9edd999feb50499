// Where etcd's leader lives: where the next failover is led, and not where its loss would cost another data set an election.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#protocol/sites.ts'
import { agentStatus, controllerHeartbeat, settingsOf } from '#test/fixtures/core-states.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { leaderPlaces } from './candidate.ts'
import { initialState } from './state.ts'
import { step } from './step.ts'

/** Seen from a, with b and c well. */
function placesWith(leaderAvoids: readonly Region[]): readonly Region[] {
  const state = [b, c].reduce(
    (before, region) => {
      const { state: heard } = step(
        before,
        { kind: 'controller-heartbeat', heartbeat: controllerHeartbeat({ region, incarnation: `${region}1` }) },
        0,
      )
      return step(heard, { kind: 'agent-heartbeat', lateMs: 0, region, status: agentStatus({ region }) }, 0).state
    },
    initialState(settingsOf({ leaderAvoids }), 0),
  )
  return leaderPlaces(state, a, 0)
}

void test('the homes of other data sets come last', () => {
  assert.deepEqual(placesWith([]), [b, c])
  assert.deepEqual(placesWith([b]), [c, b])
  assert.deepEqual(placesWith([b, c]), [b, c])
})

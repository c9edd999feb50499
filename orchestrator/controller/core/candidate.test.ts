// The etcd leader belongs with the next failover candidate, away from the homes of other data sets.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#schema/topology/sites.ts'
import { agentStatus, controllerHeartbeat, settingsOf } from '#test/fixtures/core-states.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { preferredEtcdLeaders } from './candidate.ts'
import { initialState } from './state.ts'
import { step } from './step.ts'

/** The preference of controller a, while b and c are healthy. */
function placesWith(leaderAvoids: readonly Region[]): readonly Region[] {
  const state = [b, c].reduce(
    (before, region) => {
      const { state: nextState } = step(
        before,
        { kind: 'controller-heartbeat', heartbeat: controllerHeartbeat({ region, incarnation: `${region}1` }) },
        0,
      )
      return step(nextState, { kind: 'agent-heartbeat', lateMs: 0, region, status: agentStatus({ region }) }, 0).state
    },
    initialState(settingsOf({ leaderAvoids }), 0),
  )
  return preferredEtcdLeaders(state, a, 0)
}

void test('the homes of other data sets come last', () => {
  assert.deepEqual(placesWith([]), [b, c])
  assert.deepEqual(placesWith([b]), [c, b])
  assert.deepEqual(placesWith([b, c]), [b, c])
})

// Property test of the choice of the new primary.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { PromiseReply } from '#services/shared/reference/agent.ts'
import { standardLayout } from '#schema/topology/layout.ts'
import { settingsOf } from '#test/fixtures/core-states.ts'
import { b } from '#test/fixtures/layouts.ts'
import { comparePositions } from '#services/shared/reference/epoch.ts'
import { claimFromSwap, fenceByPromises, toCountedPromise } from './evidence.ts'
import { chooseNewPrimary } from './fencing.ts'
import { initialState } from './state.ts'

const { regions } = standardLayout
const region = fc.constantFrom(...regions)
const reply = fc.record({
  region,
  consistent: fc.boolean(),
  empty: fc.boolean(),
  known: fc.boolean(),
  epoch: fc.integer({ min: 0, max: 4 }),
  lsn: fc.integer({ min: 1, max: 4000 }),
})

void test('a fence needs a majority of counted promises, and the greatest position is chosen', () => {
  fc.assert(
    fc.property(fc.uniqueArray(reply, { maxLength: 3, selector: (each) => each.region }), (replies) => {
      const promises = replies
        .map((each): PromiseReply => {
          const position = { epoch: each.epoch, lsn: `0/${each.lsn.toString(16).toUpperCase()}` }
          return {
            region: each.region,
            epoch: 5,
            consistent: each.consistent,
            disk: each.region,
            empty: each.empty,
            position: each.known ? position : null,
            history: [],
            begun: 0,
            atNs: '0',
          }
        })
        .map(toCountedPromise)
        .filter((each) => each !== null)
      const fence = fenceByPromises(claimFromSwap(5, '1', 'active'), regions, promises)
      const weighted = replies.filter((each) => each.consistent && each.known && !each.empty).length
      assert.equal(fence !== null, weighted >= 2)
      if (fence === null) return
      const settings = settingsOf({ region: b, maxLossMs: 0 })
      const chosen = chooseNewPrimary(initialState(settings, 0), { kind: 'first-start' }, fence)
      assert.ok(chosen !== null && promises.every((each) => comparePositions(each.position, chosen.position) <= 0))
    }),
  )
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#schema/topology/sites.ts'
import { fakeControllerStatus, healthyView } from '#test/fixtures/fake-view.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import type { WorldView } from './conditions.ts'
import { planScalingRecovery } from './scaling.ts'

const toB = { to: b, wasStandby: true } as const
const viewOf = (primary: Region, full: readonly Region[]): WorldView => ({
  ...healthyView(primary),
  sizes: { full, dormant: [], missing: [] },
})

void test('scaling is rolled back until the primary has moved, and completed afterwards', () => {
  for (const [step, primary, full, expected] of [
    ['intent recorded', a, [a], []],
    ['scaled up', a, [a, b], [b]],
    ['overtaken by a failover', c, [a, b, c], [b]],
    ['moved', b, [a, b, c], [a, c]],
    ['one region scaled down', b, [b, c], [c]],
    ['all scaled down', b, [b], []],
  ] as const)
    assert.deepEqual(planScalingRecovery(viewOf(primary, full), toB, true).regions, expected, step)
  assert.deepEqual(planScalingRecovery(viewOf(a, [a, b]), { ...toB, wasStandby: false }, true).regions, [])
})

void test('nothing is scaled down while a region or its data may still be needed', () => {
  const moved = viewOf(b, [a, b])
  const move = { kind: 'switchover', from: b, to: a, phase: 'checking', ageMs: 0 } as const
  for (const [change, reason] of [
    [{ readyForWrites: {} }, /no primary accepts writes/],
    [{ controllers: { [a]: { ...fakeControllerStatus(a, 4, b), move } } }, /being moved/],
    [viewOf(b, []), /sizes of the regions are unknown/],
    [{ unarchived: ['objects.c is catching up'] }, /catching up/],
    [{ agents: { ...moved.agents, [a]: null } }, /region a does not follow/],
  ] as const)
    assert.throws(() => planScalingRecovery({ ...moved, ...change }, toB, true), reason)
})

void test('a destination that was primary until a failover keeps its disks until it has rejoined', () => {
  const view = viewOf(a, [a, b])
  const status = fakeControllerStatus(a, 4, a)
  const failedOver = { ...view, controllers: { [a]: { ...status, epoch: { ...status.epoch!, previous: b } } } }
  assert.deepEqual(planScalingRecovery(failedOver, toB, true).regions, [b])
  const frozen = { ...failedOver, agents: { ...view.agents, [b]: null } }
  assert.throws(() => planScalingRecovery(frozen, toB, true), /region b does not follow/)
})

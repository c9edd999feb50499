import assert from 'node:assert/strict'
import { test } from 'node:test'
import { standardLayout } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { callingSite } from './fence-device.ts'
import { clearFence, decideFence, fencedRegions, type FenceRecords } from './fence.ts'

const votes = standardLayout.regions.length

function accepted(memory: FenceRecords, ...order: ['fence' | 'unfence', Region, number, string?]): FenceRecords {
  const [verb, site, epoch, dataSet = 'orders'] = order
  const verdict = decideFence(memory, votes, verb, { site, epoch, dataSet })
  assert.ok(verdict.accepted)
  return verdict.memory
}

void test('fencing is idempotent within an epoch and refuses lower epochs', () => {
  const once = accepted([], 'fence', a, 5)
  assert.deepEqual(accepted(once, 'fence', a, 5), once)
  assert.deepEqual([...fencedRegions(once)], ['a'])
  for (const verb of ['fence', 'unfence'] as const) {
    const verdict = decideFence(once, votes, verb, { site: a, epoch: 4, dataSet: 'orders' })
    assert.ok(!verdict.accepted)
    assert.equal(verdict.epoch, 5)
    assert.match(verdict.reason, /epoch 4 is stale; retry with epoch 5 or higher/)
  }
})

void test('a fence that would leave no connected majority is refused', () => {
  const once = accepted([], 'fence', a, 5)
  const verdict = decideFence(once, votes, 'fence', { site: b, epoch: 6, dataSet: 'orders' })
  assert.ok(!verdict.accepted)
  assert.match(verdict.reason, /a is already fenced/)
  assert.ok(!decideFence(once, votes, 'fence', { site: b, epoch: 1, dataSet: 'carts' }).accepted)
  accepted(accepted(once, 'unfence', a, 6), 'fence', b, 6)
})

void test('each data set has its own epoch, and a region stays fenced while any data set fences it', () => {
  const both = accepted(accepted([], 'fence', a, 5), 'fence', a, 2, 'carts')
  assert.deepEqual([...fencedRegions(accepted(both, 'unfence', a, 5))], ['a'])
  assert.deepEqual([...fencedRegions(accepted(accepted(both, 'unfence', a, 6), 'unfence', a, 2, 'carts'))], [])
})

void test('clearing lifts the fence and keeps the epoch', () => {
  const cleared = clearFence(accepted([], 'fence', a, 5), a)
  assert.deepEqual([...fencedRegions(cleared)], [])
  assert.ok(!decideFence(cleared, votes, 'fence', { site: a, epoch: 4, dataSet: 'orders' }).accepted)
})

void test('the address block identifies the calling site in every subnet', () => {
  assert.equal(callingSite(standardLayout, '198.19.0.6'), 'a')
  assert.equal(callingSite(standardLayout, '198.19.0.22'), 'b')
  assert.equal(callingSite(standardLayout, '198.19.5.49'), 'na')
})

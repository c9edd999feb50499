// The conditions under which a fence is established.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { standardLayout } from '#schema/topology/layout.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import {
  claimFromSwap,
  fenceByAuthority,
  fenceByLastPrimary,
  type AsyncFacts,
  type StartedEpochs,
  type ReplacedRecordState,
  type CountedPromise,
} from './evidence.ts'

const { regions } = standardLayout
const promise: CountedPromise = { region: b, disk: 'disk-b', position: { epoch: 3, lsn: '0/2000' }, history: [] }
const nothing: AsyncFacts = {
  old: a,
  oldPromised: false,
  othersPromised: false,
  deviceConfirmed: false,
  leaseExpired: false,
}

function fenceMethodFor(replaced: ReplacedRecordState, facts: Partial<AsyncFacts>): string | null {
  return fenceByAuthority(claimFromSwap(4, '7', replaced), [promise], { ...nothing, ...facts })?.way ?? null
}

void test('an active epoch is fenced by the promise of its primary, the fence device or lease expiry', () => {
  assert.equal(fenceMethodFor('active', {}), null)
  assert.equal(fenceMethodFor('active', { oldPromised: true }), 'old-primary-promised')
  assert.equal(fenceMethodFor('active', { deviceConfirmed: true }), 'fence-device')
  assert.equal(fenceMethodFor('active', { leaseExpired: true }), 'lease-expired')
})

void test('an epoch that never became active also needs promises from all other nodes, or lease expiry', () => {
  assert.equal(fenceMethodFor('claimed', { oldPromised: true, deviceConfirmed: true }), null)
  assert.equal(fenceMethodFor('claimed', { othersPromised: true }), null)
  assert.equal(fenceMethodFor('claimed', { othersPromised: true, oldPromised: true }), 'old-primary-promised')
  assert.equal(fenceMethodFor('claimed', { othersPromised: true, deviceConfirmed: true }), 'fence-device')
  assert.equal(fenceMethodFor('claimed', { leaseExpired: true }), 'lease-expired')
})

void test('only the first claim needs no fence', () => {
  assert.equal(fenceMethodFor('nothing', { old: null }), 'first-epoch')
  assert.equal(fenceMethodFor('claimed', { old: null }), null)
  assert.equal(fenceMethodFor('claimed', { old: null, othersPromised: true }), 'all-promised')
  assert.equal(fenceMethodFor('claimed', { old: null, leaseExpired: true }), 'lease-expired')
})

void test('the last primary alone is enough once every node has promised and none began a higher epoch', () => {
  const raised = (startedEpochs: StartedEpochs, from = promise): boolean =>
    fenceByLastPrimary(claimFromSwap(5, '7', 'claimed'), regions, [from], startedEpochs) !== null
  assert.equal(raised({ [a]: 2, [b]: 3, [c]: 0 }), true)
  assert.equal(raised({ [a]: 2, [b]: 3 }), false)
  assert.equal(raised({ [a]: 4, [b]: 3, [c]: 0 }), false)
  assert.equal(raised({ [a]: 3, [b]: 2, [c]: 0 }), false)
  assert.equal(raised({ [a]: 0, [b]: 0, [c]: 0 }), false)
  assert.equal(fenceByLastPrimary(claimFromSwap(5, '7', 'claimed'), regions, [], { [a]: 2, [b]: 3, [c]: 0 }), null)
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { standardLayout } from '#schema/topology/layout.ts'
import { referenceTopology, type ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { ControllerStatus } from '#services/shared/reference/controller.ts'
import { assessDisks, lostDisks, usesOriginalDisks } from './lost-disks.ts'

interface Controllers {
  readonly topology: ReferenceTopology
  readonly controllers: readonly { readonly status: ControllerStatus | null }[]
}

/** @param agents for each region, whether its disk is empty and the state of its Postgres */
function statusWith(
  agents: readonly (readonly [boolean, string])[],
  { epoch = {}, commit = 'quorum' }: { epoch?: object | null; commit?: string } = {},
): Controllers {
  const received = agents.map(([empty, state], index) => ({
    region: standardLayout.regions[index],
    receivedMsAgo: 10,
    status: { empty, state },
  }))
  const status = { etcd: { reachable: true }, epoch, agents: received }
  return {
    topology: referenceTopology.parse({ commit }),
    controllers: [{ status: status as never }],
  }
}

function needsDataLossApproval({ topology, controllers }: Controllers): boolean {
  const disks = assessDisks(
    topology,
    controllers.flatMap(({ status }) => status ?? []),
  )
  return disks.needsRecovery && disks.unreachable.length === 0
}

const lost = [
  [true, 'standby'],
  [true, 'standby'],
  [false, 'standby'],
] as const

test('data loss needs approval only if most disks are empty and there is no primary', () => {
  assert.equal(needsDataLossApproval(statusWith(lost)), true)
  assert.equal(needsDataLossApproval(statusWith(lost, { epoch: null })), false, 'a newly created world')
  assert.equal(needsDataLossApproval(statusWith(lost, { commit: 'async' })), false, 'one is enough')
  assert.equal(needsDataLossApproval(statusWith([lost[0], lost[0], lost[0]], { commit: 'async' })), true)
  assert.equal(
    needsDataLossApproval(statusWith([lost[0], lost[1], [false, 'primary']])),
    false,
    'the primary rebuilds the others',
  )
  assert.equal(needsDataLossApproval(statusWith([lost[0], lost[2], lost[2]])), false)
  assert.equal(
    needsDataLossApproval(statusWith([lost[0], lost[1]])),
    false,
    'the third node may still be starting, with its disk intact',
  )
})

test('disks count as lost only after the first epoch, and are unknown without etcd', () => {
  const statusesOf = (epoch: object | null, isReachable = true): Parameters<typeof lostDisks>[1] =>
    statusWith(lost, { epoch }).controllers.flatMap(({ status }) =>
      status === null ? [] : [{ ...status, etcd: { reachable: isReachable, leader: null } }],
    )
  assert.deepEqual(lostDisks(standardLayout, statusesOf({})), ['a', 'b'])
  assert.deepEqual(lostDisks(standardLayout, statusesOf(null)), [])
  assert.equal(lostDisks(standardLayout, statusesOf({}, false)), null)
  assert.equal(lostDisks(standardLayout, []), null)
})

test('a world uses its original disks only if none is lost and the epoch is 1', () => {
  const intact = [lost[2], lost[2], lost[2]]
  const isSo = (agents: Parameters<typeof statusWith>[0], epoch: number): boolean =>
    usesOriginalDisks(
      standardLayout,
      statusWith(agents, { epoch: { epoch } }).controllers.flatMap(({ status }) => status ?? []),
    )
  assert.equal(isSo(intact, 1), true)
  assert.equal(isSo(intact, 2), false)
  assert.equal(isSo(lost, 1), false)
  assert.equal(usesOriginalDisks(standardLayout, []), false)
})

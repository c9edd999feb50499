// Detects Postgres nodes that have lost their disks, and whether an operator must accept data loss to continue.
import { dataSetsOf } from '#protocol/data-set.ts'
import type { ControllerStatus } from '#protocol/controller.ts'
import type { Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { writeQuorumSize } from '#protocol/topology.ts'
import { latestAgents } from './failover-roles.ts'
import type { WorldStatus } from './status.ts'

const receivedWithinMs = 2000

/** Empty disks count as lost only after the first epoch. @returns null if no controller can reach etcd */
export function lostDisks(layout: Layout, statuses: readonly ControllerStatus[]): readonly Region[] | null {
  const readers = statuses.filter(({ etcd }) => etcd.reachable)
  if (readers.length === 0) return null
  if (readers.every(({ epoch }) => epoch === null)) return []
  const agents = latestAgents(statuses, receivedWithinMs)
  return layout.regions.filter((region) => agents[region]?.empty === true)
}

/** True if no disk is lost and the epoch is at most 1. A later epoch might have accepted the loss of a disk. */
export function usesOriginalDisks(layout: Layout, statuses: readonly ControllerStatus[]): boolean {
  return lostDisks(layout, statuses)?.length === 0 && statuses.every(({ epoch }) => (epoch?.epoch ?? 0) <= 1)
}

/** Whether any data set cannot get a primary until an operator accepts data loss. */
export function needsDataLossApproval({
  controllers,
  others,
  topology,
}: Pick<WorldStatus, 'controllers' | 'others' | 'topology'>): boolean {
  const all = [controllers, ...others.map((each) => each.controllers)]
  return dataSetsOf(topology).some(({ replicas, place }) =>
    lacksVotes({ ...topology, regions: [...replicas] }, all[place] ?? []),
  )
}

/**
 * True if there is no primary and too few nodes have kept their disks for a lossless promotion. With `commit: async`,
 * one node is enough.
 */
function lacksVotes(topology: WorldStatus['topology'], controllers: WorldStatus['controllers']): boolean {
  const statuses = controllers.flatMap(({ status }) => status ?? [])
  const { regions } = topology
  const agents = Object.values(latestAgents(statuses, receivedWithinMs))
  const lost = lostDisks(topology, statuses) ?? []
  // With two regions, the lost node may have committed without its standby.
  const isAlone = statuses.some(({ epoch }) => epoch !== null && lost.some((region) => region === epoch.alone))
  return (
    (regions.length - lost.length < writeQuorumSize(topology) || isAlone) &&
    agents.length === regions.length &&
    agents.every(({ state }) => state !== 'primary' && state !== 'promoting')
  )
}

export function acceptLossMessage(world: string): string {
  return `most Postgres nodes have lost their disks. No node can be promoted until you accept the data loss: ./firedrill failover --accept-data-loss --world ${world}`
}

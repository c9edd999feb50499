// Detects Postgres nodes that have lost their disks, and whether an operator must accept data loss to continue.
import { dataSetsOf } from '#protocol/reference/data-set.ts'
import type { ControllerStatus } from '#protocol/reference/controller.ts'
import { electorateOf, type Layout, majorityOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { writeQuorumSize } from '#protocol/reference/topology.ts'
import type { Topology } from '#protocol/topology.ts'
import type { RecreatedContainer } from '#world/recreate-containers.ts'
import { recreateCommand } from '#world/topology-environment.ts'
import { latestAgents } from './roles.ts'
import type { Controllers } from './status.ts'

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
export function needsDataLossApproval({ controllers, others, topology }: Controllers): boolean {
  const all = [controllers, ...others.map((each) => each.controllers)]
  return dataSetsOf(topology).some(({ replicas, place }) =>
    lacksVotes({ ...topology, regions: [...replicas] }, all[place] ?? []),
  )
}

/**
 * True if there is no primary and too few nodes have kept their disks for a lossless promotion. With `commit: async`,
 * one node is enough.
 */
function lacksVotes(topology: Controllers['topology'], controllers: Controllers['controllers']): boolean {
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

/** Describes lost data that cannot be restored from another region. */
export function describePermanentLosses(
  remade: readonly RecreatedContainer[],
  world: string,
  topology: Topology,
): readonly string[] {
  const { regions } = topology
  const members = electorateOf(topology).length
  const emptied = (service: string): number =>
    remade.filter(({ container, isEmpty }) => isEmpty && container.startsWith(`${service}.`)).length
  const recreate = `recreate the world: ${recreateCommand(world, topology)}`
  return [
    ...(members - emptied('etcd') < majorityOf(topology)
      ? [
          `${emptied('etcd')} of ${members} etcd members have lost their disks and the epoch records, so no node can be promoted. Export any data that you need (./firedrill connect postgres.${regions[0]} --world ${world}), then ${recreate}`,
        ]
      : []),
    ...(emptied('kafka') === regions.length
      ? [`every Kafka broker has lost its disk and all past events, which drills would report as missing; ${recreate}`]
      : []),
  ]
}

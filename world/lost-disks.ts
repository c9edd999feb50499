// Which Postgres have lost their disks, as the controllers tell it, and when an operator must decide what becomes of that.
import { dataSetsOf } from '#protocol/data-set.ts'
import type { ControllerStatus } from '#protocol/controller.ts'
import type { Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { nodesToWrite } from '#protocol/topology.ts'
import { latestAgents } from './failover-roles.ts'
import type { WorldStatus } from './status.ts'

const receivedWithinMs = 2000

/** Before the first epoch each disk is new, and none is lost. @returns null: no controller can tell */
export function lostDisks(layout: Layout, statuses: readonly ControllerStatus[]): readonly Region[] | null {
  const readers = statuses.filter(({ etcd }) => etcd.reachable)
  if (readers.length === 0) return null
  if (readers.every(({ epoch }) => epoch === null)) return []
  const agents = latestAgents(statuses, receivedWithinMs)
  return layout.regions.filter((region) => agents[region]?.empty === true)
}

/** Whether every Postgres has its first disk, and no epoch followed the first one, in which the loss of a disk may have been accepted. */
export function isAsMade(layout: Layout, statuses: readonly ControllerStatus[]): boolean {
  return lostDisks(layout, statuses)?.length === 0 && statuses.every(({ epoch }) => (epoch?.epoch ?? 0) <= 1)
}

/** As `lacksVotes`, of any data set. */
export function lacksPromotable({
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
 * Whether no Postgres is primary, and too few have kept their disks for one that surely loses nothing; with `commit: async` one alone may
 * be promoted.
 */
function lacksVotes(topology: WorldStatus['topology'], controllers: WorldStatus['controllers']): boolean {
  const statuses = controllers.flatMap(({ status }) => status ?? [])
  const { regions } = topology
  const agents = Object.values(latestAgents(statuses, receivedWithinMs))
  const lost = lostDisks(topology, statuses) ?? []
  // Of two regions one may have committed alone.
  const isAlone = statuses.some(({ epoch }) => epoch !== null && lost.some((region) => region === epoch.alone))
  return (
    (regions.length - lost.length < nodesToWrite(topology) || isAlone) &&
    agents.length === regions.length &&
    agents.every(({ state }) => state !== 'primary' && state !== 'promoting')
  )
}

export function acceptLossWords(world: string): string {
  return `most Postgres have lost their disks, and nobody is promoted until you accept what is lost: ./firedrill failover --accept-data-loss --world ${world}`
}

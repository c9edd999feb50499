// Checks that a region's Kafka broker has been refilled after the loss of its disk.
import { copiesPartition, positionsReply } from '#services/shared/bridge.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import { regionOf } from '#schema/faults/fault-target.ts'
import { type DataSetView, proveInEachDataSet, type ReferenceWorld } from '../control/data-set-view.ts'
import { reachableRegions, readOrdersEndOffsets } from './stores.ts'

const requestTimeoutMs = 2000

/** Returns evidence once the region's bridge has caught up with all reachable regions; otherwise null. */
async function caughtUp(view: DataSetView, region: Region, running: ReadonlySet<string>): Promise<string | null> {
  if (!running.has(`bridge.${region}`)) return `it will catch up when bridge.${region} restarts`
  const sources = (await reachableRegions(view.world, region, 'kafka')).filter(
    (other) => view.topology.regions.includes(other) && running.has(`kafka.${other}`),
  )
  if (sources.length === 0) return 'it will catch up when another broker is reachable'
  const ends = await Promise.all(sources.map((source) => readOrdersEndOffsets(view, source)))
  const call = { method: 'GET', path: '/positions', reply: positionsReply, timeoutMs: requestTimeoutMs } as const
  const positions = (await view.control(`bridge.${region}`, call)).sources
  const isCaughtUp = sources.every((source, at) => {
    const wanted = ends[at]
    const position = positions.find((candidate) => candidate.source === source)
    if (wanted == null) return true
    if (position?.topicId !== wanted.topicId || position.historyTo !== null) return false
    return wanted.ends.slice(0, copiesPartition).every((end, of) => (position.offsets[of] ?? -1) >= end)
  })
  return isCaughtUp ? `its bridge has caught up with ${sources.map((source) => `kafka.${source}`).join(' and ')}` : null
}

/** Returns evidence once the broker has its topics and the events of the other regions; otherwise null. */
export function checkBrokerRecovered(
  world: ReferenceWorld,
  broker: Target,
  running: ReadonlySet<string>,
): Promise<string | null> {
  const region = regionOf(world.topology, broker.site ?? '')
  return proveInEachDataSet(world, async (view) => {
    if ((await readOrdersEndOffsets(view, region)) === null) return null
    const filled = await caughtUp(view, region, running)
    return filled === null ? null : `${targetName(broker)} responds and its topics exist; ${filled}`
  })
}

// Checks that a world has the capacity for a drill's writes. A full Redis or disk would cause failures that have nothing
// to do with the injected faults.
import { homesOf } from '#services/shared/reference/data-set.ts'
import { orderBytes } from '#services/shared/reference/capacity.ts'
import { formatMegabytes } from '#protocol/values.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { expectedOperations } from '#protocol/runbook-load.ts'
import { durationOf } from '#harness/runbook/spans.ts'
import type { RegionCapacity, WorldCapacity } from '../control/capacity.ts'
import { loadForHome } from '../home-load.ts'

/** Reserve for WAL, logs, rebuilding a region, and the drill's record. */
const minFreeBytes = 2 ** 30
/** The reserve if each Postgres has a dedicated disk (`topology.disk`). */
const minFreeDedicatedBytes = 64 * 2 ** 20

/** Redis starts to reject writes slightly below its limit. */
const fullRatio = 0.98

/** A lower bound, which assumes that every wait-for step finishes immediately. */
function minWrites(runbook: Runbook<ReferenceTopology>): number {
  const loads = homesOf(runbook.topology).map((home) => loadForHome(runbook, home))
  const operations = loads.reduce((sum, load) => sum + expectedOperations(load, durationOf(runbook).minMs), 0)
  return Math.ceil(operations * (1 - runbook.load.reads))
}

const entriesOf = (capacity: WorldCapacity): readonly [string, RegionCapacity][] => Object.entries(capacity)

/** Describes each store that has too little capacity for the runbook's load. Skips unreachable stores. */
export function describeCapacityShortages(
  capacity: WorldCapacity,
  runbook: Runbook<ReferenceTopology>,
): readonly string[] {
  const writes = minWrites(runbook)
  const { disk: ownDisk, regions } = runbook.topology
  const hasOwnDisks = ownDisk !== null
  const diskBytes = hasOwnDisks ? minFreeDedicatedBytes : minFreeBytes + (writes * orderBytes.disk * regions.length) / 3
  const redisShortages = entriesOf(capacity).flatMap(([region, { redis }]) => {
    if (redis === null || redis.usedBytes + writes * orderBytes.redis <= redis.limitBytes) return []
    return [
      `Redis of region ${region} uses ${formatMegabytes(redis.usedBytes)} of ${formatMegabytes(redis.limitBytes)}, and ${writes} writes need ${formatMegabytes(writes * orderBytes.redis)}`,
    ]
  })
  const diskShortages = entriesOf(capacity).flatMap(([region, { disk }]) => {
    if (disk === null || disk.freeBytes >= diskBytes) return []
    return [
      `the disk of Postgres in region ${region} has ${formatMegabytes(disk.freeBytes)} free, and ${formatMegabytes(diskBytes)} are needed`,
    ]
  })
  // Without dedicated disks all regions share Docker's disk, so report it once.
  return [...redisShortages, ...(hasOwnDisks ? diskShortages : diskShortages.slice(0, 1))]
}

/** Describes each Redis that is full and has therefore stopped updating its projection. */
export function describeFullRedisStores(capacity: WorldCapacity): readonly string[] {
  return entriesOf(capacity).flatMap(([region, { redis }]) => {
    if (redis === null || redis.usedBytes < fullRatio * redis.limitBytes) return []
    return [
      `Redis of region ${region} is full (${formatMegabytes(redis.usedBytes)} of ${formatMegabytes(redis.limitBytes)})`,
    ]
  })
}

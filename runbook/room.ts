// Whether a world has room for what a drill will write: a full Redis projects nothing, and a full disk ends Postgres and Kafka, so a
// drill on such a world would tell of the world's age. Pure.
import { regionsWith } from '#protocol/layout.ts'
import { homesOf } from '#protocol/data-set.ts'
import { inMegabytes, orderBytes, redisLimitBytes } from '#protocol/room.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { RegionRoom, WorldRoom } from '#world/view/room.ts'
import { loadOn } from './load-plan.ts'
import type { Problem } from './problems.ts'
import { spanOfSteps } from './spans.ts'

/** WAL, logs, copies of a region that comes back, and the drill's own record. */
const leastFreeBytes = 2 ** 30
/** The same of a Postgres that has a disk of its own, which `disk-full` fills. */
const leastFreeOfOwnBytes = 64 * 2 ** 20
/** Of a new Redis: what it takes without any order, and what is only cached. */
const redisBaseBytes = 8 * 2 ** 20

/** Redis refuses a write just before it uses all. */
const fullShare = 0.98

/** Logs of containers, the report, samples. */
const recordBaseBytes = 64 * 2 ** 20
/** A line of ops.ndjson, and what the final reads say of an order. */
const recordedOperationBytes = 600

/** Of all data sets. */
function perSecond(runbook: Runbook): number {
  return homesOf(runbook.topology).reduce((sum, home) => sum + loadOn(runbook, home).rate, 0)
}

/** What a drill's folder takes. */
export function recordBytes(runbook: Runbook): number {
  const operations = (perSecond(runbook) * spanOfSteps(runbook).leastMs) / 1000
  return recordBaseBytes + Math.ceil(operations) * recordedOperationBytes
}

/** Writes that the load surely makes: waits may be over at once. */
function leastWrites(runbook: Runbook): number {
  return Math.ceil((perSecond(runbook) * (1 - runbook.load.reads) * spanOfSteps(runbook).leastMs) / 1000)
}

const entriesOf = (room: WorldRoom): readonly [string, RegionRoom][] => Object.entries(room)

/** What has no room for the load of this runbook. A store that does not answer is judged elsewhere. */
export function lackingRoom(room: WorldRoom, runbook: Runbook): readonly string[] {
  const writes = leastWrites(runbook)
  const { disk: ownDisk, regions } = runbook.topology
  const hasOwnDisks = ownDisk !== null
  const diskBytes = hasOwnDisks ? leastFreeOfOwnBytes : leastFreeBytes + (writes * orderBytes.disk * regions.length) / 3
  const ofRedis = entriesOf(room).flatMap(([region, { redis }]) => {
    if (redis === null || redis.usedBytes + writes * orderBytes.redis <= redis.limitBytes) return []
    return [
      `Redis of region ${region} uses ${inMegabytes(redis.usedBytes)} of ${inMegabytes(redis.limitBytes)}, and ${writes} writes need ${inMegabytes(writes * orderBytes.redis)}`,
    ]
  })
  const ofDisks = entriesOf(room).flatMap(([region, { disk }]) => {
    if (disk === null || disk.freeBytes >= diskBytes) return []
    return [
      `the disk of Postgres in region ${region} has ${inMegabytes(disk.freeBytes)} free, and ${inMegabytes(diskBytes)} are needed`,
    ]
  })
  // Without disks of their own, all are on Docker's.
  return [...ofRedis, ...(hasOwnDisks ? ofDisks : ofDisks.slice(0, 1))]
}

/** A region's Redis that has no room left projects nothing more. */
export function fullRedises(room: WorldRoom): readonly string[] {
  return entriesOf(room).flatMap(([region, { redis }]) => {
    if (redis === null || redis.usedBytes < fullShare * redis.limitBytes) return []
    return [`Redis of region ${region} is full (${inMegabytes(redis.usedBytes)} of ${inMegabytes(redis.limitBytes)})`]
  })
}

/** A load that fills even a new world. */
export function loadProblems(runbook: Runbook): readonly Problem[] {
  const most = Math.floor((redisLimitBytes - redisBaseBytes) / orderBytes.redis)
  const writes = leastWrites(runbook)
  if (writes <= most || regionsWith(runbook.topology, 'redis').length === 0) return []
  return [
    {
      path: ['load', 'rate'],
      expected: `expected at most ${most} writes in the steps of a drill: a region's Redis holds no more orders`,
      found: `${writes} at this rate`,
    },
  ]
}

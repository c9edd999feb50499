// Questions to the object store of a region. One store serves all data sets.
import type { z } from 'zod'
import { attachmentBucket } from '#protocol/attachments.ts'
import { backupBucket, storeStatus, type StoreStatus } from '#protocol/backups.ts'
import { ports, type Region } from '#protocol/sites.ts'
import type { GatewayCall, RunningWorld } from '../running-world.ts'

type Reached = Pick<RunningWorld, 'gateway'>

/** @throws Error if it does not answer in time */
export function askStore<Shape extends z.ZodType>(
  { gateway }: Reached,
  region: Region,
  call: Omit<GatewayCall<Shape>, 'timeoutMs'>,
  timeoutMs = 30_000,
): Promise<z.infer<Shape>> {
  return gateway.control(`objects.${region}`, { ...call, port: ports.control, timeoutMs })
}

export function storeOf(world: Reached, region: Region, bucket = backupBucket, timeoutMs = 3000): Promise<StoreStatus> {
  return askStore(world, region, { method: 'GET', path: `/${bucket}/store`, reply: storeStatus }, timeoutMs)
}

/** The age of the oldest attachment in a region that some other region has not copied from it; 0: there is none. */
export async function objectsBehindMs(world: Reached, region: Region, timeoutMs?: number): Promise<number> {
  return Math.max(0, ...Object.values((await storeOf(world, region, attachmentBucket, timeoutMs)).behindMs))
}

/** Of all versions in all buckets of a region; 0 where it has no store. */
export async function storedBytes(world: RunningWorld, region: Region): Promise<number> {
  const { attachments, backups } = world.topology
  const buckets = [...(backups ? [backupBucket] : []), ...(attachments ? [attachmentBucket] : [])]
  const all = await Promise.all(buckets.map((bucket) => storeOf(world, region, bucket)))
  return all.reduce((sum, { bytes }) => sum + bytes, 0)
}

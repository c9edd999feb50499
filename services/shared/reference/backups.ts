// The backup APIs of the object stores and the Postgres agents (contributing/protocol.md#backups).
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'
import { lsn } from './epoch.ts'

export const backupBucket = 'backups'

/** Each epoch has its own repository, so an old primary cannot overwrite the archive of a newer one. */
export function repositoryOf(dataSet: string, epoch: number): string {
  return `${dataSet}/epoch-${epoch}`
}

/** Interval at which the primary closes its WAL segment, so that it can be archived. */
export const segmentSwitchMs = 2000
/** A greater archive lag makes the world unhealthy and is logged in the timeline. */
export const maxArchiveLagMs = 5000

/** GET /<bucket>/store of `objects.<region>`. */
export const storeStatus = z.object({
  /** Self-signed, in PEM format. */
  certificate: z.string(),
  versions: z.number().int(),
  /** Total size of all object versions. */
  bytes: z.number(),
  /** For each other region, the age of the oldest change that it has not yet replicated; 0 if it is up to date. */
  behindMs: z.record(regionName, z.number()),
  /** The regions that this store has caught up with at least once since it started. */
  caughtUpWith: z.array(regionName),
  /** True if the disk has too little free space to start a backup. */
  isFull: z.boolean(),
  /** Unix time of the S3 gateway, for signing requests. */
  gatewayMs: z.number(),
})
export type StoreStatus = z.infer<typeof storeStatus>

/** @param store a host name such as `objects.a` */
export const describeFullStore = (store: string): string =>
  `the disk of ${store} is full; free up space on Docker's disk`

/** A completed pgBackRest backup. */
export const backup = z.object({
  epoch: z.number().int().positive(),
  /** For example `20261225-220100F` (full) or `20261225-220100F_20261225-220600I` (incremental). */
  label: z.string(),
  /** Size of the restored cluster. */
  bytes: z.number(),
  /** The range of WAL segments needed to make the backup consistent. */
  walFrom: z.string(),
  walTo: z.string(),
  /** The position from which the restored cluster is consistent. */
  stopLsn: lsn,
  /** Postgres's system identifier, rounded to the precision of a JSON number. */
  system: z.number(),
})
export type Backup = z.infer<typeof backup>

/** `error` is the reason why the backup cannot be restored; null if it can. */
export type ListedBackup = Backup & { readonly error: string | null }

/** GET /archive on an agent: the reasons why the primary is not fully backed up in every region; empty if it is. */
export const archiveStatus = z.object({ missing: z.array(z.string()) })

// The backup APIs of the object stores and the Postgres agents (contributing/protocol.md#backups).
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'
import { lsn } from './epoch.ts'

/** Versioned, and locked: no version can be removed for a day. */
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
  /** Logical timestamp of the newest object version; empty if there is none. */
  newest: z.string(),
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
  type: z.enum(['full', 'diff', 'incr']),
  /** Unix time on the Postgres host, truncated to whole seconds. */
  endedMs: z.number(),
  /** Size of the restored cluster. `storedBytes` is the space that the backup added to the store. */
  bytes: z.number(),
  storedBytes: z.number(),
  /** The range of WAL segments needed to make the backup consistent. */
  walFrom: z.string(),
  walTo: z.string(),
  /** The position from which the restored cluster is consistent. */
  stopLsn: lsn,
  /** Postgres's system identifier, rounded to the precision of a JSON number. */
  system: z.number(),
})
export type Backup = z.infer<typeof backup>

/** Query of GET /backups and POST /verify. Defaults to all epochs. */
export const backupsQuery = z.object({ dataSet: z.string(), epoch: z.coerce.number().int().positive().optional() })

/** `error` is the reason why the backup cannot be restored; null if it can. */
const listedBackup = backup.extend({ error: z.string().nullable() })
export type ListedBackup = z.infer<typeof listedBackup>

/**
 * GET /backups, newest first by epoch and LSN. `errors` has a message for each unusable repository. POST /verify rereads
 * every file first, and adds a message for each gap in the WAL.
 */
export const backupsReply = z.object({ backups: z.array(listedBackup), errors: z.array(z.string()) })
export type BackupsReply = z.infer<typeof backupsReply>

/**
 * POST /undelete restores every key that was deleted after the timestamp `since`. GET /deleted takes the same query and
 * counts the deleted keys (`keys`) and the recoverable ones (`kept`). POST /delete-all simulates ransomware.
 */
export const undeleteRequest = z.object({ since: z.string() })
export const deletedReply = z.object({ keys: z.number().int(), kept: z.number().int() })

/** GET /archive on an agent: the reasons why the primary is not fully backed up in every region; empty if it is. */
export const archiveStatus = z.object({ missing: z.array(z.string()) })

/** POST /backup on an agent: returns once the backup is in the local store, or 409 if the node is not the primary. */
export const backupRequest = z.strictObject({ type: z.enum(['full', 'incr']) })
export const backupReply = z.object({ epoch: z.number(), label: z.string() })
export type BackupReply = z.infer<typeof backupReply>

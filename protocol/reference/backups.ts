// The backup APIs of the object stores and the Postgres agents (docs/decisions/015).
import { z } from 'zod'
import { history } from './epoch.ts'
import { regionName } from '../sites.ts'
import { epochNumber } from '../epoch-limits.ts'

/** Versioned, and locked: no version can be removed for a day. */
export const backupBucket = 'backups'

/** Each epoch has its own repository, so an old primary cannot overwrite the archive of a newer one. */
export function repositoryOf(dataSet: string, epoch: number): string {
  return `${dataSet}/epoch-${epoch}`
}

/** Postgres's `archive_timeout`: the maximum time until a WAL segment is closed and can be archived. */
export const archiveTimeoutS = 2
/** A greater archive lag makes the world unhealthy and is logged in the timeline. */
export const maxArchiveLagMs = 5000

/** GET /<bucket>/store of `objects.<region>`. */
export const storeStatus = z.object({
  /** Self-signed, in PEM format. */
  certificate: z.string(),
  /** Timestamp of the newest object version; empty if there is none. */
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
  /** Epoch history of the primary that was backed up. */
  history,
  /** Postgres's system identifier, rounded to the precision of a JSON number. */
  system: z.number(),
})
export type Backup = z.infer<typeof backup>

/** Whether the backup had certainly finished by `ms`. Adds a second because `endedMs` is truncated. */
export function hasEndedBy({ endedMs }: Pick<Backup, 'endedMs'>, ms: number): boolean {
  return endedMs + 1000 <= ms
}

/** Query of GET /backups and POST /verify. Defaults to the latest epochs that have backups. */
export const backupsQuery = z.object({ dataSet: z.string(), epoch: z.coerce.number().int().positive().optional() })

/** GET /backups, newest first. `troubles` has an error message for each unreadable repository. */
export const backupsReply = z.object({ backups: z.array(backup), troubles: z.array(z.string()) })
export type BackupsReply = z.infer<typeof backupsReply>

/** POST /verify: verifies the checksum of every file. `flaw` is null if the backup is intact. */
export const verifyReply = z.object({
  backups: z.array(backup.extend({ flaw: z.string().nullable() })),
  troubles: z.array(z.string()),
})
export type VerifyReply = z.infer<typeof verifyReply>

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

/**
 * POST /restore: restores an empty node from the newest backup and WAL in its region's store. Has the preconditions of
 * POST /follow. Returns immediately, with 409 if the restore has failed. The node's promise counts once it has finished.
 */
export const restoreRequest = z.strictObject({ epoch: epochNumber, disk: z.string().min(1) })
export type RestoreRequest = z.infer<typeof restoreRequest>
export const restoreReply = z.object({ isDone: z.boolean() })
export type RestoreReply = z.infer<typeof restoreReply>

/**
 * POST /beside on an agent: starts a temporary Postgres instance, recovered to just before `beforeMs`. It listens on a
 * Unix socket in the container until DELETE /beside. Returns 409 if the archive does not cover that time.
 */
export const pointInTimeRestoreRequest = z.strictObject({ beforeMs: z.number() })
export const pointInTimeRestoreReply = z.object({
  host: z.string(),
  port: z.number(),
  label: z.string(),
  segments: z.number(),
})
export type PointInTimeRestoreReply = z.infer<typeof pointInTimeRestoreReply>

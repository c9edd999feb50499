// Object stores and the backups in them: what a store's control listener and the agent of a Postgres say (docs/decisions/015).
import { z } from 'zod'
import { history } from './epoch.ts'
import { regionName } from './sites.ts'

/** Versioned, and locked: no version can be removed for a day. */
export const backupBucket = 'backups'

/** Each epoch has a repository of its own, so an old primary can write nothing over what a newer one has archived. */
export function repositoryOf(dataSet: string, epoch: number): string {
  return `${dataSet}/epoch-${epoch}`
}

/** Postgres ends a segment of WAL after so long, and only then is it archived. */
export const archiveTimeoutS = 2
/** An archive that lacks more than this is behind: the world is not healthy, and the timeline says so. */
export const longestArchiveLagMs = 5000

/** GET /<bucket>/store of `objects.<region>`. */
export const storeStatus = z.object({
  /** PEM. The store has signed it itself. */
  certificate: z.string(),
  /** The stamp of its newest version; empty: it has none. */
  newest: z.string(),
  versions: z.number().int(),
  /** Of all versions. */
  bytes: z.number(),
  /** For each other region, the age of the oldest change that it has not copied from here; 0: none. */
  behindMs: z.record(regionName, z.number()),
  /** The regions whose whole log it has copied at some moment since it started: a new disk has nothing before that. */
  caughtUpWith: z.array(regionName),
  /** Its disk has no room for a backup's first file. */
  isFull: z.boolean(),
})
export type StoreStatus = z.infer<typeof storeStatus>

/** @param store `objects.a` */
export const fullWords = (store: string): string => `the disk of ${store} is full; make room on Docker's disk`

/** One that pgBackRest has finished. */
export const backup = z.object({
  epoch: z.number().int().positive(),
  /** `20261225-220100F`, and of an incremental one `20261225-220100F_20261225-220600I`. */
  label: z.string(),
  type: z.enum(['full', 'diff', 'incr']),
  /** By the wall clock of its Postgres, ms since 1970, in whole seconds. */
  endedMs: z.number(),
  /** Of the cluster that it restores, and of what it has added to the store. */
  bytes: z.number(),
  storedBytes: z.number(),
  /** The first and the last segment of WAL without which it is not consistent. */
  walFrom: z.string(),
  walTo: z.string(),
  /** Of the primary that it was taken from. */
  history,
  /** Postgres's system identifier, as near as a number of JSON comes to it. */
  system: z.number(),
})
export type Backup = z.infer<typeof backup>

/** Whether the data of that time can be restored from it. Its end is cut to a whole second, and may have been almost one later. */
export function hasEndedBy({ endedMs }: Pick<Backup, 'endedMs'>, ms: number): boolean {
  return endedMs + 1000 <= ms
}

/** GET /backups and POST /verify take these as a query. Without `epoch`: the last epochs that have backups. */
export const backupsQuery = z.object({ dataSet: z.string(), epoch: z.coerce.number().int().positive().optional() })

/** GET /backups. The newest first. `troubles`: why a repository could not be read, a sentence each. */
export const backupsReply = z.object({ backups: z.array(backup), troubles: z.array(z.string()) })
export type BackupsReply = z.infer<typeof backupsReply>

/** POST /verify: every file was read, and held against its checksum. `flaw` null: it is whole. */
export const verifyReply = z.object({
  backups: z.array(backup.extend({ flaw: z.string().nullable() })),
  troubles: z.array(z.string()),
})
export type VerifyReply = z.infer<typeof verifyReply>

/**
 * POST /undelete: each key that was deleted after the stamp `since` gets its last content back. GET /deleted takes it as a query, and says
 * how many such keys there are, and of how many the store has kept that content. POST /delete-all (chaos) is what ransomware does.
 */
export const undeleteRequest = z.object({ since: z.string() })
export const deletedReply = z.object({ keys: z.number().int(), kept: z.number().int() })

/** GET /archive of an agent: what keeps the data of this primary from being safe in every region's store. Empty: nothing. */
export const archiveStatus = z.object({ missing: z.array(z.string()) })

/** POST /backup to the agent of the primary. Answers once the backup is in the region's own store. 409: it is no primary. */
export const backupRequest = z.strictObject({ type: z.enum(['full', 'incr']) })
export const backupReply = z.object({ epoch: z.number(), label: z.string() })
export type BackupReply = z.infer<typeof backupReply>

/**
 * POST /restore, from a controller: an empty node becomes the newest backup in its region's store, and all WAL that is there after it.
 * Given as an order to follow is. Answers at once; the node's promise has weight when it is done. 409 with the reason if it has failed.
 */
export const restoreRequest = z.strictObject({ epoch: z.number().int().positive(), disk: z.string().min(1) })
export type RestoreOrder = z.infer<typeof restoreRequest>
export const restoreReply = z.object({ isDone: z.boolean() })
export type RestoreReply = z.infer<typeof restoreReply>

/**
 * POST /beside to an agent: a second Postgres beside its own, as the data was right before `beforeMs`. It is reached in the container only,
 * at the socket folder and port of the answer, until DELETE /beside. 409: the archive does not reach that time.
 */
export const besideRequest = z.strictObject({ beforeMs: z.number() })
export const besideReply = z.object({ host: z.string(), port: z.number(), label: z.string(), segments: z.number() })
export type BesideReply = z.infer<typeof besideReply>

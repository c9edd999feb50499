// Recovery windows and plans, which each object store computes from its contents (contributing/protocol.md#backups).
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'
import { backup } from './backups.ts'
import { history, lsn, position } from './epoch.ts'

/** A WAL position. `commitMs` is the Unix time of a commit shortly before it; null if none is archived. */
export const recoveryPoint = position.extend({ commitMs: z.number().nullable() })
export type RecoveryPoint = z.infer<typeof recoveryPoint>

/** A valid backup that is consistent at `from`, and contiguous WAL up to `to`. Both are inclusive. May span epochs. */
export const recoveryRange = z.object({ from: position, to: recoveryPoint })
export type RecoveryRange = z.infer<typeof recoveryRange>

/** Consecutive WAL files, by name, that are missing or corrupt although later WAL exists. */
export const archiveGap = z.object({ epoch: z.number().int(), files: z.array(z.string()) })
export type ArchiveGap = z.infer<typeof archiveGap>

/** GET /window?dataSet= on a store: the restorable parts of the newest history that it knows, oldest first. */
export const recoveryWindow = z.object({
  ranges: z.array(recoveryRange),
  gaps: z.array(archiveGap),
  /** The newest backup that can be restored. */
  newestBackup: backup.pick({ epoch: true, label: true }).nullable(),
  /** An error message for each backup or repository that cannot be used. */
  errors: z.array(z.string()),
})
export type RecoveryWindow = z.infer<typeof recoveryWindow>

/** GET /windows?dataSet= on a store: the last known window of every store, and its age; 0 for the store's own. */
export const recoveryWindows = z.array(recoveryWindow.extend({ region: regionName, ageMs: z.number() }))
export type RecoveryWindows = z.infer<typeof recoveryWindows>

/** POST /plan on a store: how to restore the end of its window. Returns 409 if nothing can be restored. */
export const recoveryPlanRequest = z.strictObject({
  dataSet: z.string(),
  /** Labels of backups that the caller failed to restore. */
  exclude: z.array(z.string()).default([]),
})
export const recoveryPlan = z.object({
  backup,
  /** Timeline history files, then WAL segments in replay order, each with its repository and a segment's checksum. */
  files: z.array(z.object({ epoch: z.number().int(), name: z.string(), sha1: z.string().nullable() })),
  /** The Postgres timeline of the last segment. */
  timeline: z.number().int(),
  /** Records that start at or after this position must not be replayed; null to replay all files. */
  stopLsn: lsn.nullable(),
  /** The restored position, at or before the end of the last replayed record. */
  point: position,
  /** The epoch history up to `point`. */
  history,
})
export type RecoveryPlan = z.infer<typeof recoveryPlan>

/** PUT /epoch on a store: the primary describes its epoch before it archives WAL. Stored in the epoch's repository. */
export const epochManifest = z.strictObject({
  dataSet: z.string(),
  epoch: z.number().int().positive(),
  history,
  /** Postgres's system identifier. */
  system: z.string(),
  timeline: z.number().int().positive(),
  /** Contents of the timeline's history file. */
  timelineHistory: z.string(),
})
export type EpochManifest = z.infer<typeof epochManifest>

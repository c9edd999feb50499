// The agent's API for point-in-time restores (docs/learn/restore.md). Each request starts a temporary Postgres instance
// and removes it before the response. It is cancelled if the caller disconnects, and returns 409 on any failure.
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'
import { recoveryPoint, recoveryTarget } from './recovery.ts'

/** The store and backup that were used, and the position that was reached. */
const restoreSource = z.object({ store: regionName, label: z.string(), point: recoveryPoint })
export type RestoreSource = z.infer<typeof restoreSource>

const row = z.record(z.string(), z.unknown())

/** POST /point-in-time/query: runs `sql` on the temporary instance as role `firedrill`. */
export const restoredQueryRequest = z.strictObject({ target: recoveryTarget, store: regionName, sql: z.string() })
export type RestoredQueryRequest = z.infer<typeof restoredQueryRequest>
export const restoredQueryReply = restoreSource.extend({ rows: z.array(row) })
export type RestoredQueryReply = z.infer<typeof restoredQueryReply>

/** POST /point-in-time/rows on the primary: inserts the rows that it lacks, in one transaction. */
export const rowRestoreRequest = z.strictObject({
  target: recoveryTarget,
  /** Empty for all user tables. */
  tables: z.array(z.string()),
  /** Also restore the columns that were dropped after the target. */
  droppedColumns: z.boolean(),
})
export type RowRestoreRequest = z.infer<typeof rowRestoreRequest>

export const maxListedConflicts = 1000

/** The three counts add up to the table's number of rows at the target. */
export const tableResult = z.object({
  table: z.string(),
  restored: z.number(),
  present: z.number(),
  conflicting: z.number(),
  /** At most `maxListedConflicts`. `row` is the version at the target, as JSON text so that numbers stay exact. */
  conflicts: z.array(z.object({ reason: z.string(), row: z.string() })),
})

export const rowRestoreReply = restoreSource.extend({
  tables: z.array(tableResult),
  /** Restored columns, as `table.column`. */
  columns: z.array(z.string()),
  /** Number of events that were put back into the outbox. */
  events: z.number(),
  /** A message for each part of the data that was not restored, other than conflicts. */
  errors: z.array(z.string()),
  warnings: z.array(z.string()),
})
export type RowRestoreReply = z.infer<typeof rowRestoreReply>

/** GET /point-in-time: null unless a restore is in progress. */
export const pendingRestore = z.object({ description: z.string(), ageMs: z.number() }).nullable()
export type PendingRestore = z.infer<typeof pendingRestore>

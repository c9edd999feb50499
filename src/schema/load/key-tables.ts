// The tables of an app's dependencies that hold the written keys (docs/reference/drivers.md#tables).
import { z } from 'zod'
import { nanoseconds } from '../nanoseconds.ts'

export const acceptTableHint = 'list it under accept.tables'

/** The part of a load client's settings that names the servers to search. */
export const tableSettings = z.object({
  /** By service, the URL of each required dependency that has one. */
  urls: z.record(z.string(), z.string()),
  ignored: z.array(z.string()),
})
export type TableSettings = z.infer<typeof tableSettings>

const tableRows = z.object({
  store: z.string(),
  /** The table's name. Names that differ only in an ID or a date form one table, such as `order:*`. */
  name: z.string(),
  /** Set if its rows have a time to live. */
  expires: z.literal(true).optional(),
  /** Set for a Redis key whose entries have an order, and may repeat. */
  type: z.enum(['stream', 'list']).optional(),
  /** By key, the number of rows that contain it. */
  rows: z.record(z.string(), z.int()),
})
export type TableRows = z.infer<typeof tableRows>

const keyPrefix = z.string().regex(/^[a-z\d]+$/)

/** POST /tables/track announces a prefix that no key has yet, which lets the searches for it skip older rows. */
export const trackRequest = z.object({ prefix: keyPrefix })
export const trackWithinMs = 5000

/** POST /tables finds the keys with these prefixes, or returns 503. With `isPoll`, it may omit tables that had no key. */
export const tablesRequest = z.object({ prefixes: z.array(keyPrefix).min(1), isPoll: z.boolean() })
export type TablesRequest = z.infer<typeof tablesRequest>
export const tablesReply = z.object({
  tables: z.array(tableRows),
  /** True if the workload has no other way to find a key than the tables. */
  isOnlyRead: z.boolean(),
})

export const rowsPerSample = 5000

/** The digest of a row's primary key, or of the whole row if its table has none. */
const rowId = z.string().regex(/^[\da-f]{16}$/)
/** Stands for a value that the app changes. */
const anyValue = '*'

/** Replaces the digests in which two readings of a row differ with a wildcard. */
export function keepStableValues(earlier: string, later: string): string {
  const values = later.split(' ')
  return earlier.replaceAll(/\S+/g, (value) => (values.shift() === value ? value : anyValue))
}

export const isStable = (row: string): boolean => !row.includes(anyValue)

/** Whether a row still exists, with all the values that are followed. */
export const isUnchanged = (followed: string, row: string | undefined): boolean =>
  row !== undefined && (row === followed || keepStableValues(followed, row) === followed)

const tableSample = z.object({
  store: z.string(),
  /** The table's exact name, and the one by which `accept.tables` lists it. */
  table: z.string(),
  name: z.string(),
  /** By row, the digests of its values, separated by spaces. */
  rows: z.record(rowId, z.string()),
  /** Set if the table may have more rows than were read. */
  isPartial: z.boolean(),
  /** The number of rows that this server has updated or deleted in the table. Absent if it does not count them. */
  changes: z.int().optional(),
  /** The number of rows that it has inserted. */
  inserted: z.int().optional(),
  /** The time at which the table was created, if the server reports it. */
  createdAt: z.string().optional(),
  /** Its working indexes, constraints, triggers and sequences. */
  objects: z.array(z.string()).readonly().optional(),
  /** The rows that changed while a user's command ran. If one still differs, the table is unverified. */
  suspects: z.array(rowId).readonly().optional(),
  /** Set in a reply if statements may have removed the missing rows. The server cannot tell who has sent them. */
  mayHaveChanged: z.literal(true).optional(),
  /** Set in a reply if the rows are intact, but one of the `objects` no longer works. */
  brokenObject: z.string().optional(),
})
export type TableSample = z.infer<typeof tableSample>

export function findIn(
  samples: readonly TableSample[] | undefined,
  { store, table }: Pick<TableSample, 'store' | 'table'>,
): TableSample | undefined {
  return samples?.find((other) => other.store === store && other.table === table)
}

/** With `newestOf`, only the tables of these names are read, and their last rows instead of their first. */
export const samplesRequest = z.object({ newestOf: z.array(z.string()).readonly().optional() })
export type SamplesRequest = z.infer<typeof samplesRequest>

/**
 * POST /tables/samples returns the first rows of each table. POST /tables/lost takes such samples, and returns those of
 * which a row or an object is missing, although the app has not changed their table.
 */
export const tableSamples = z.object({ samples: z.array(tableSample).readonly() })

export const tableReads = z.object({
  /** The start of the search before the first fault; null if there was none. */
  beforeNs: nanoseconds.nullable(),
  before: z.array(tableRows).readonly(),
  after: z.array(tableRows).readonly(),
  /** The reason why the rows are incomplete, or may not be final. */
  problem: z.string().optional(),
})
export type TableReads = z.infer<typeof tableReads>

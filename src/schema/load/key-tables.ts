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
  /** Set if `rows` counts the rows that lack a key, but refer to a row with one. A table can have both entries. */
  isChild: z.literal(true).optional(),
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

const rowCount = tableRows.pick({ store: true, name: true }).extend({ count: z.int() })
export type RowCount = z.infer<typeof rowCount>
/** GET /tables/counts returns the servers' statistics, or 503. Only the difference of two replies has a meaning. */
export const rowCounts = z.array(rowCount).readonly()

export const tableReads = z.object({
  /** The start of the search before the first fault; null if there was none. */
  beforeNs: nanoseconds.nullable(),
  before: z.array(tableRows).readonly(),
  after: z.array(tableRows).readonly(),
  /** The rows that tables gained between the start of the load and that search, as their servers estimate them. */
  growth: rowCounts.optional(),
  /** The reason why the rows are incomplete, or may not be final. */
  problem: z.string().optional(),
})
export type TableReads = z.infer<typeof tableReads>

// The routes of a load client with which a compose stack completes its workload.
import { z } from 'zod'
import { responseSummary, texts } from './http-template.ts'

/** POST /visit sends a GET request as a check would, up to `count` times in a row. It stops at the first failure. */
export const visitRequest = z.object({ url: z.string(), headers: texts, count: z.int().min(1).max(1000) })
export type VisitRequest = z.infer<typeof visitRequest>

export const visitReply = z.object({
  /** The number of successful requests. A slow app gets fewer than `count`. */
  succeeded: z.int(),
  problem: z.string().nullable(),
  /** The last one, with its whole body. It may contain secrets. */
  response: responseSummary.extend({ hasRateLimit: z.boolean() }).optional(),
})
export type VisitReply = z.infer<typeof visitReply>

/** POST /key-search writes some keys through the app, and searches the database after `withinMs`, or returns 503. */
export const keySearchRequest = z.object({ url: z.string(), withinMs: z.number() })
export type KeySearchRequest = z.infer<typeof keySearchRequest>

/** `query` is a `verify.query` for the column. */
const column = z.object({ table: z.string(), query: z.string() })
export type Column = z.infer<typeof column>

const keyColumn = column.extend({
  /** For each written key, the number of rows that have it unchanged. */
  rows: z.array(z.int()),
  embedded: z.boolean(),
  /** Absent if it is that of the URL. */
  database: z.string().optional(),
})
export type KeyColumn = z.infer<typeof keyColumn>
export const keySearchReply = z.object({ columns: z.array(keyColumn) })

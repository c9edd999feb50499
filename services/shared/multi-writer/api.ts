// The messages and routes of the multi-writer service.
import { z } from 'zod'
import { hybridStamp } from '#schema/load/hybrid-stamp.ts'
import { readTypes, readValue, accountCount, transfer } from '#schema/load/workload.ts'

export const maxKeyLength = 256
const key = z
  .string()
  .max(maxKeyLength)
  .regex(/^[\w:.-]+$/)
const account = z.int().min(0).lt(accountCount)

/** POST /keys/:key. `replaced` is the value that the region held before a put. */
export const writeParams = z.object({ key })
export const writeRequest = z.discriminatedUnion('type', [
  z.object({ type: z.enum(['put', 'increment', 'insert', 'remove']), value: z.int() }),
  z.object({ type: z.literal('transfer'), value: transfer.extend({ from: account, to: account }) }),
])
export type Write = z.infer<typeof writeRequest>
export const writeReply = z.object({ node: z.string(), replaced: z.array(z.int()).optional() })

/** GET /keys/:key/:type. `cache-control: no-cache` bypasses caches. `node` is the region whose Postgres was read. */
export const readParams = z.object({ key, type: z.enum(readTypes) })
export const readReply = z.object({ node: z.string(), value: readValue })
export type ReadReply = z.infer<typeof readReply>

/** An error of the app or the load balancer. `failed` guarantees that a write had no effect. */
export const errorReply = z.object({ outcome: z.enum(['failed', 'unknown']), reason: z.string() })

/** A version vector: the sequence number of the latest change from each region; 0 if absent. */
const version = z.record(z.string(), z.int())
export type Version = Readonly<z.infer<typeof version>>

/** The whole state of a key after a write. Each region numbers its changes from 1, without gaps. */
export const change = z.object({
  origin: z.string(),
  seq: z.int().positive(),
  key,
  stamp: hybridStamp,
  /** Monotonic time. It measures the replication delay and never orders writes. */
  atMs: z.number(),
  entry: z.object({ version, state: z.unknown() }),
})
export type Change = z.infer<typeof change>

/** An acknowledgement, which travels in the same log as the changes. */
export const progress = z.object({
  origin: z.string(),
  seq: z.literal(0),
  /** The sender's latest published change, which requests a response; 0 if every region has acknowledged it. */
  awaiting: z.int(),
  applied: version,
  /** The regions that must resend their changes after `applied`. */
  missing: z.array(z.string()),
})
export type Progress = z.infer<typeof progress>

/** GET /status on the control port; 500 without Postgres. */
export const statusReply = z.object({
  /** The sequence number of the region's latest own change. */
  seq: z.number(),
  /** The latest change of each other region that was merged or set aside. */
  applied: z.record(z.string(), z.number()),
  /** The changes that were set aside, newest first. */
  unmerged: z.object({
    count: z.number(),
    latest: z.array(z.object({ origin: z.string(), seq: z.number(), key: z.string(), reason: z.string() })),
  }),
  /** The number of own changes that some region has not acknowledged, and the age of the oldest. */
  outbox: z.object({ backlog: z.number(), lagMs: z.number() }),
  /** Counted since the app started, at the monotonic time `sinceMs`. */
  cache: z.object({ hits: z.number(), misses: z.number(), sinceMs: z.number() }),
})

/** GET /report?keys=TEXT on the control port covers the keys that contain TEXT. */
export const reportReply = z.object({
  conflicts: z.object({
    count: z.number(),
    examples: z.array(z.object({ key: z.string(), local: z.string(), remote: z.string(), winner: z.string() })),
  }),
  late: z.object({ count: z.number(), maxDelayMs: z.number() }),
})

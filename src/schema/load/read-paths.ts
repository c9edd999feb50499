// The requests that show an item to users, and the updates that they must reflect (docs/reference/drivers.md#updates).
import { z } from 'zod'
import { nanoseconds } from '../nanoseconds.ts'
import { areaName } from '../topology/sites.ts'
import { writtenKey } from './driver.ts'
import { lookup, unreadablePeriods } from './effect.ts'
import { operation } from './operation.ts'

/** The trial's observations of one path. GET /items/paths returns one for `read`, and one for each of `reads`. */
export const readPath = z.object({
  name: z.string(),
  /** The lag that the workload allows. */
  withinMs: z.number().optional(),
  /** False if only the status shows whether the item exists, as for a download. */
  showsKey: z.boolean(),
  showsUpdates: z.boolean(),
  /** How often a response repeats a text from its request without having found it, as a search page does. */
  echoes: z.object({ key: z.int(), update: z.int() }),
})
export type ReadPath = z.infer<typeof readPath>

/** An item, or with `update` the unique text that an update has stored in it. */
const itemVersion = writtenKey.extend({ update: z.string().optional() })
export type ItemVersion = z.infer<typeof itemVersion>

/** POST /items/write creates or updates one item beside the load. */
export const itemWrite = itemVersion.extend({ value: z.number().default(0), timeoutMs: z.number() })
export const itemWriteReply = operation
  .pick({ outcome: true })
  .extend({ id: z.string().nullable(), status: z.int().nullable(), error: z.string().optional() })
export type ItemWriteReply = z.infer<typeof itemWriteReply>

/** POST /items/read returns one result for each item, or the failure of a path that works for no item. */
export const itemsRead = z.object({ path: readPath, items: z.array(itemVersion), concurrency: z.int().positive() })
export type ItemsRead = z.infer<typeof itemsRead>
/**
 * `failing` means that the app keeps answering with an error, although it serves another item. `unaddressable` means
 * that the path needs an ID, which only an acknowledged write has.
 */
const readResult = z.enum(['found', 'absent', 'failing', 'unaddressable'])
export type ReadResult = z.infer<typeof readResult>
const pathFailure = z.object({ status: z.int().nullable(), error: z.string() })
export const itemsReadReply = z.union([z.array(readResult), pathFailure])
export type ItemsReadReply = z.infer<typeof itemsReadReply>

const sending = z.object({ area: areaName, sentNs: nanoseconds, doneNs: nanoseconds })
export type Sending = z.infer<typeof sending>

/** The last attempt at an update. Each item is updated only once, and so has one writer. */
const sentUpdate = itemWriteReply.omit({ id: true }).extend({
  /** The unique text, which has the form of a key. */
  text: z.string(),
  ...sending.shape,
  /** The acknowledged write that created the item. */
  item: sending.extend({ key: z.string() }).optional(),
})
export type SentUpdate = z.infer<typeof sentUpdate>

const pathLookup = lookup.extend({ isFailing: z.boolean().optional() })
export type PathLookup = z.infer<typeof pathLookup>

const pathLookups = readPath.pick({ name: true, withinMs: true }).extend({
  /** The time that an update took to appear before the load. */
  healthyLagMs: z.number(),
  /** By key, or by the text of an update. A version can be absent again after it has been found. */
  byKey: z.record(z.string(), pathLookup),
  unreadable: unreadablePeriods,
  /** The lookups that did not find one of their items, about which the app may have logged an error. */
  misses: z.array(z.object({ fromNs: nanoseconds, toNs: nanoseconds })).optional(),
  /** Set if the path still did not work when a wait for it ended, at the end or before a planned move. */
  failure: pathFailure.extend({ atNs: nanoseconds }).optional(),
})
export type PathLookups = z.infer<typeof pathLookups>

export const pathEvidence = z.object({
  paths: z.array(pathLookups).readonly(),
  /** In chronological order. */
  updates: z.array(sentUpdate).readonly(),
  /** The texts of the updates that a table has at the end. Absent if the tables do not keep such texts. */
  storedUpdates: z.array(z.string()).readonly().optional(),
  /** The keys of the updated items that are gone at the end: neither the key nor the update's text was found. */
  missingItems: z.array(z.string()).readonly().optional(),
  /** The reason why the lookups may not be final. */
  doubt: z.string().nullable(),
})
export type PathEvidence = z.infer<typeof pathEvidence>

/** A write that had failed and was incomplete after the heal, so that firedrill sent it again. */
export const retriedWrite = itemWriteReply.omit({ id: true }).extend({
  key: z.string(),
  /** The places that lacked the write before its retry, and those that lack it at the end. */
  lacked: z.array(z.string()).readonly(),
  lacks: z.array(z.string()).readonly(),
  /** Set if the write consists of several changes. */
  isSplit: z.literal(true).optional(),
})
export type RetriedWrite = z.infer<typeof retriedWrite>

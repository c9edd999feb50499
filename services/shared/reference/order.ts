// The order service's public HTTP API and the events that it publishes.
import { z } from 'zod'
import { itemList } from './items.ts'

/** POST /orders; header `idempotency-key` (8 to 128 printable characters) is required. */
export const orderRequest = z.strictObject({
  customer: z.string().min(1).max(100),
  item: z.string().min(1).max(100),
  quantity: z.number().int().min(1).max(10_000),
})
export type OrderRequest = z.infer<typeof orderRequest>

/**
 * Acknowledges a write with 201, or with 200 for a repeated idempotency key. `region` and `epoch` describe this
 * acknowledgement, so for a repeated key they may differ from those stored with the order. Only POST /items returns
 * `items`; an unrelated field of that name from a custom app is dropped.
 */
export const orderReply = z.object({
  id: z.uuid(),
  region: z.string(),
  epoch: z.number(),
  items: itemList.optional().catch(undefined),
})
export type OrderReply = z.infer<typeof orderReply>

/**
 * An ISO 8601 timestamp, normalized to milliseconds. Avoids zod's datetime pattern, because V8 kept recompiling it at
 * a cost of 0.5 ms per event.
 */
const instant = z.string().transform((text, context) => {
  const at = new Date(text)
  if (!Number.isNaN(at.getTime())) return at.toISOString()
  context.addIssue('expected a date')
  return z.NEVER
})

/**
 * GET /orders/:id. The header `x-firedrill-source` is `cache`, `app`, or `forwarded` if another region served the read
 * because the local app was unavailable.
 */
export const order = orderRequest.extend({
  id: z.uuid(),
  region: z.string(),
  epoch: z.number(),
  createdAt: instant,
})
export type Order = z.infer<typeof order>

/** GET /customers/:customer/total: the total quantity ordered. Optional for custom apps. */
export const orderTotal = z.object({ total: z.number().int() })
export type OrderTotal = z.infer<typeof orderTotal>

/**
 * The body of every error. With the outcome `failed` the request had no effect; with `unknown` (504) it may have had one.
 * 400: malformed. 404: no such order. 409: idempotency key reused with a different body.
 * 503: unavailable in this region; `primary` names the write region.
 */
export const errorReply = z.object({
  error: z.string(),
  outcome: z.enum(['failed', 'unknown']),
  reason: z.string(),
  primary: z.string().nullable().optional(),
})
export type ErrorReply = z.infer<typeof errorReply>

/** A gate serves a read with this header from its own region, and never forwards it. */
export const forwardedHeader = 'x-firedrill-forwarded'

/** Records have the order ID as key and a JSON `orderEvent` as value. Other event types set the header `event-type`. */
export const ordersTopic = 'orders'
export const orderEvent = z.object({ type: z.literal('order-placed'), eventId: z.uuid(), order })

/** Redis keys of a region. */
export const redisKeys = {
  /** The app's cached response for a path, with its epoch, as JSON. */
  page: (path: string): string => `cache:${path}`,
  /** Projection: hash of an order's summary, one per applied event. */
  projection: (id: string): string => `projection:order:${id}`,
  /** Projection: count of applied events. */
  applied: 'projection:applied',
  /** Set of applied event ids. An event keeps its id when another region sends it again. */
  seen: 'projection:seen',
  /** Hash of the Kafka topic ID (`topic`) and each partition's next offset. Updated atomically with the projection. */
  position: 'projection:position',
  /** Hash of the highest epoch observed in each partition. */
  epoch: 'projection:epoch',
  /** Hash: `delivered`, `duplicates`, `refused`. */
  counts: 'projection:counts',
  /** Highest epoch that wrote to the cache. */
  cacheEpoch: 'cache:epoch',
} as const

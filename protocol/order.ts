// The order service's API, as its clients see it through the gate, and the events that leave it.
import { z } from 'zod'

/** POST /orders; header `idempotency-key` (8 to 128 printable characters) is required. */
export const orderRequest = z.strictObject({
  customer: z.string().min(1).max(100),
  item: z.string().min(1).max(100),
  quantity: z.number().int().min(1).max(10_000),
})
export type OrderRequest = z.infer<typeof orderRequest>

/**
 * 201 (200 for a known idempotency key): the write is confirmed. `region` and `epoch` are those that confirmed this very
 * answer; of a known key they may be later than the order's own (GET gives those).
 */
export const orderReply = z.object({ id: z.uuid(), region: z.string(), epoch: z.number() })
export type OrderReply = z.infer<typeof orderReply>

/**
 * ISO 8601; kept to the millisecond, whatever the app's language writes. Not by zod's own pattern: V8 throws compiled patterns away, and
 * this one took half a millisecond again for each event.
 */
const instant = z.string().transform((text, context) => {
  const at = new Date(text)
  if (!Number.isNaN(at.getTime())) return at.toISOString()
  context.addIssue('expected a date')
  return z.NEVER
})

/**
 * GET /orders/:id. `x-firedrill-source` says `cache` or `app`, or `forwarded` if the region's own app could not be
 * asked and another region's gate was (once: its own request carries `x-firedrill-forwarded`).
 */
export const order = orderRequest.extend({
  id: z.uuid(),
  region: z.string(),
  epoch: z.number(),
  createdAt: instant,
})
export type Order = z.infer<typeof order>

/** GET /customers/:customer/total: the sum of the quantities, and the id of the latest order in it. An app of your own need not have it. */
export const orderTotal = z.object({ total: z.number().int(), latest: z.uuid().nullable() })
export type OrderTotal = z.infer<typeof orderTotal>

/**
 * Every error. `outcome`: `failed` is definitely not done; `unknown` may have been done (HTTP 504 for unknown writes).
 * 400 malformed, 404 no such order, 409 idempotency key reused with another body, 503 not here (`primary` names the write region),
 * 421 the user has moved (`home` names the data set to ask).
 */
export const errorReply = z.object({
  error: z.string(),
  outcome: z.enum(['failed', 'unknown']),
  reason: z.string(),
  primary: z.string().nullable().optional(),
  home: z.string().optional(),
})
export type ErrorReply = z.infer<typeof errorReply>

/** 421, Misdirected Request (RFC 9110, 15.5.20). */
export const misdirected = 421

/** Kafka topic and header names. Record key: order id; value: `orderEvent` as JSON. An event of another type says that in the header `type`. */
export const ordersTopic = 'orders'
export const eventHeaders = { id: 'event-id', origin: 'origin-region', epoch: 'epoch', type: 'event-type' } as const
export const orderEvent = z.object({ type: z.literal('order-placed'), eventId: z.uuid(), order })

/** Redis keys of a region. */
export const redisKeys = {
  /** What the app has answered at a path, with its epoch, JSON. */
  page: (path: string): string => `cache:${path}`,
  /** Projection: hash of an order's summary, one per applied event. */
  projection: (id: string): string => `projection:order:${id}`,
  /** Projection: count of applied events. */
  applied: 'projection:applied',
  /** Set of applied event ids. An event keeps its id when another region sends it again. */
  seen: 'projection:seen',
  /** Hash: id of the Kafka topic (`topic`), and by partition number the next offset to apply. Written with the effect itself. */
  position: 'projection:position',
  /** Hash: by partition number the highest epoch seen in it. */
  epoch: 'projection:epoch',
  /** Hash: `delivered`, `duplicates`, `refused`. */
  counts: 'projection:counts',
  /** Highest epoch that wrote to the cache. */
  cacheEpoch: 'cache:epoch',
} as const

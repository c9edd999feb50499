// The order service's API for the shared workloads. A key consists of numbered items. Custom apps do not implement it.
import { z } from 'zod'

/** Pairs of an item's number and its value. */
export const itemList = z.array(z.tuple([z.int(), z.int()]))

/**
 * POST /items/:key takes the same path as an order, with the same header and reply. The reply's `items` are the values
 * that a `put` replaced, or the result of a `read`. `delete` ignores the values in the request.
 */
export const itemsRequest = z.strictObject({ action: z.enum(['read', 'put', 'delete', 'increase']), items: itemList })
export type ItemsRequest = z.infer<typeof itemsRequest>

/** GET /items/:key: one snapshot of the key in the Postgres of `region`. It is never cached. */
export const itemsReply = z.object({ region: z.string(), items: itemList })

// Attachments of orders: what clients send, and where the object stores keep them (docs/decisions/016).
import { z } from 'zod'

export const attachmentBucket = 'attachments'

/** Of those that the clients of a drill send. */
export const attachmentBytes = 64 * 1024
/** Of any request's body. */
export const largestBodyBytes = 256 * 1024

/**
 * PUT, with `idempotency-key` and `content-digest`: answers as `POST /orders` does. 400: the content is not what the digest says. 404: no
 * such order. 409: it has another attachment. GET: the bytes; 503 if no region that can be asked has them whole.
 */
export const attachmentPath = (orderId: string): string => `/orders/${orderId}/attachment`

/** RFC 9530. @param sha256 in hex */
export function contentDigest(sha256: string): string {
  return `sha-256=:${Buffer.from(sha256, 'hex').toString('base64')}:`
}

/** A row of the table `attachments`. */
export const attachment = z.object({
  orderId: z.uuid(),
  /** Under which it was stored. */
  epoch: z.coerce.number().int().positive(),
  sha256: z.string().regex(/^[\da-f]{64}$/),
})
export type Attachment = z.infer<typeof attachment>

/**
 * At the store, for the region's app alone, on the data set's `ports.app`. PUT: 400 if the content has another checksum, 409 if the store
 * knows a higher epoch. GET: 404 if it is not there, or not whole.
 */
export const objectPath = ({ epoch, orderId, sha256 }: Attachment): string => `/${epoch}/${orderId}/${sha256}`

/** POST /attachments/find of a store's control listener: each is read over S3, and held against its checksum. */
export const findRequest = z.strictObject({ dataSet: z.string(), wanted: z.array(attachment).max(500) })
/** Those that are there and whole. `sinceMs`: by the store's monotonic clock; not before its last start. */
export const findReply = z.array(z.object({ orderId: z.string(), sinceMs: z.number() }))
export type FindReply = z.infer<typeof findReply>

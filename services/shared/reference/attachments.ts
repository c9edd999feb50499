// The HTTP API for order attachments, and their location in the object stores (contributing/protocol.md#attachments).
import { z } from 'zod'
import { epochNumber } from './epoch-limits.ts'

export const attachmentBucket = 'attachments'

/** Size of each attachment that the load clients upload. */
export const attachmentBytes = 64 * 1024
export const maxRequestBodyBytes = 256 * 1024

/**
 * PUT requires `idempotency-key` and `content-digest`, and responds like `POST /orders`. It returns 400 for a digest
 * mismatch, 404 for an unknown order, and 409 if the order already has a different attachment.
 * GET returns the content, or 503 if no reachable region has an intact copy.
 */
export const attachmentPath = (orderId: string): string => `/orders/${orderId}/attachment`

/** Formats a hexadecimal SHA-256 checksum as a Content-Digest header (RFC 9530). */
export function contentDigest(sha256: string): string {
  return `sha-256=:${Buffer.from(sha256, 'hex').toString('base64')}:`
}

/** A row of the table `attachments`. */
export const attachment = z.object({
  orderId: z.uuid(),
  /** The epoch in which the attachment was stored. */
  epoch: z.coerce.number().pipe(epochNumber),
  sha256: z.string().regex(/^[\da-f]{64}$/),
})
export type Attachment = z.infer<typeof attachment>

/**
 * An attachment's path in the object store, served to the local app on the data set's `ports.app`. PUT returns 400 for
 * a checksum mismatch and 409 for a stale epoch. GET returns 404 if the object is missing or corrupt.
 */
export const objectPath = ({ epoch, orderId, sha256 }: Attachment): string => `/${epoch}/${orderId}/${sha256}`

/** POST /attachments/find on a store's control port: reads each attachment over S3 and verifies its checksum. */
export const findAttachmentsRequest = z.strictObject({ dataSet: z.string(), wanted: z.array(attachment).max(500) })
/** The intact attachments. `sinceMs` is the arrival time or the store's last start, if later (monotonic clock). */
export const findAttachmentsReply = z.array(z.object({ orderId: z.string(), sinceMs: z.number() }))
export type FindAttachmentsReply = z.infer<typeof findAttachmentsReply>

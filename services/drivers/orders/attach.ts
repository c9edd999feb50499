// Uploads an order's attachment, which is the second request of a write when attachments are enabled.
import { createHash, hash } from 'node:crypto'
import { attachmentBytes, attachmentPath, contentDigest } from '#services/shared/reference/attachments.ts'
import type { AttemptOutcome, AttemptRequest } from '#util/attempt.ts'
import { classifyWrite } from './classify.ts'

export type ShopRequest = Omit<AttemptRequest, 'origin' | 'timeoutMs'>

/**
 * Uploads an attachment for an acknowledged order. The content is incompressible and derived from `key`.
 * @returns the order's result, or a result with an unknown outcome if the order succeeded but the upload did not
 */
export async function withAttachment(
  key: string,
  orderResult: AttemptOutcome,
  send: (request: ShopRequest) => Promise<AttemptOutcome>,
): Promise<AttemptOutcome> {
  const { outcome, id = null } = classifyWrite(orderResult)
  if (outcome !== 'ok' || id === null) return orderResult
  const body = createHash('shake256', { outputLength: attachmentBytes }).update(key).digest()
  const headers = {
    'content-type': 'application/octet-stream',
    'content-digest': contentDigest(hash('sha256', body)),
    'idempotency-key': key,
  }
  const attached = classifyWrite(await send({ method: 'PUT', path: attachmentPath(id), headers, body }))
  if (attached.outcome === 'ok') return orderResult
  return { sentNs: orderResult.sentNs, status: null, body: null, error: `attachment upload: ${attached.reason}` }
}

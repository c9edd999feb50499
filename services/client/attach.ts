// The second request of a write, where orders have attachments.
import { createHash, hash } from 'node:crypto'
import { attachmentBytes, attachmentPath, contentDigest } from '#protocol/attachments.ts'
import type { Ending } from '#runtime/attempt.ts'
import { classifyWrite } from './workloads/classify.ts'
import type { Described } from './workloads/workload.ts'

/**
 * Gives an acknowledged order its attachment: bytes that follow from the write's key, and that no compression helps with.
 * @returns the order's own ending, unless the attachment was not acknowledged: half of the write is done then, so its end is unknown
 */
export async function withAttachment(
  key: string,
  ofOrder: Ending,
  send: (request: Described['request']) => Promise<Ending>,
): Promise<Ending> {
  const { outcome, orderId } = classifyWrite(ofOrder)
  if (outcome !== 'ok' || orderId === null) return ofOrder
  const body = createHash('shake256', { outputLength: attachmentBytes }).update(key).digest()
  const headers = {
    'content-type': 'application/octet-stream',
    'content-digest': contentDigest(hash('sha256', body)),
    'idempotency-key': key,
  }
  const attached = classifyWrite(await send({ method: 'PUT', path: attachmentPath(orderId), headers, body }))
  if (attached.outcome === 'ok') return ofOrder
  return { sentNs: ofOrder.sentNs, status: null, body: null, error: `its attachment: ${attached.reason}` }
}

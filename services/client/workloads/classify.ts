// Classifies the result of a request as ok, failed (definitely not applied) or unknown.
import { errorReply, order, orderReply, orderTotal } from '#protocol/order.ts'
import type { AttemptOutcome } from '#runtime/attempt.ts'
import type { OperationResult } from './workload.ts'

const nothing = { orderId: null, region: null, epoch: null }

function parseJson(text: string | null): unknown {
  try {
    return text === null ? null : JSON.parse(text)
  } catch {
    return null
  }
}

function describeFailure(result: AttemptOutcome): string {
  if (result.error !== null) return result.error
  const reply = errorReply.safeParse(parseJson(result.body))
  return reply.success ? `${reply.data.error}: ${reply.data.reason}` : `status ${result.status}`
}

/** A write is `failed` if it was never sent or was explicitly rejected. Any other unacknowledged write is `unknown`. */
export function classifyWrite(result: AttemptOutcome): OperationResult {
  if (result.sentNs === null) return { ...nothing, outcome: 'failed', reason: `not sent: ${describeFailure(result)}` }
  const { status } = result
  if (status === null) return { ...nothing, outcome: 'unknown', reason: describeFailure(result) }
  const body = parseJson(result.body)
  if (status === 200 || status === 201) {
    const reply = orderReply.safeParse(body)
    if (!reply.success) return { ...nothing, outcome: 'unknown', reason: result.error ?? 'success without an order' }
    return { outcome: 'ok', orderId: reply.data.id, region: reply.data.region, epoch: reply.data.epoch, reason: null }
  }
  const reason = describeFailure(result)
  if (status >= 400 && status < 500) return { ...nothing, outcome: 'failed', reason }
  const reply = errorReply.safeParse(body)
  return { ...nothing, outcome: reply.success ? reply.data.outcome : 'unknown', reason }
}

/** @param otherwise the reason to report if the status was 200 but the body was wrong */
function failedRead(result: AttemptOutcome, otherwise: string): OperationResult {
  const reason = result.status === 200 ? (result.error ?? otherwise) : describeFailure(result)
  return { ...nothing, outcome: 'failed', reason: result.sentNs === null ? `not sent: ${reason}` : reason }
}

/** Reads have no side effects, so the outcome is `ok` or `failed`, never `unknown`. */
export function classifyRead(result: AttemptOutcome, orderId: string): OperationResult {
  const parsed = result.status === 200 ? order.safeParse(parseJson(result.body)) : null
  if (parsed?.success && parsed.data.id === orderId) {
    return { outcome: 'ok', orderId, region: parsed.data.region, epoch: parsed.data.epoch, reason: null }
  }
  return { ...failedRead(result, 'success with another or no order'), orderId }
}

/** Classifies a read of a customer's total order quantity. */
export function classifyTotal(result: AttemptOutcome): OperationResult {
  const parsed = result.status === 200 ? orderTotal.safeParse(parseJson(result.body)) : null
  if (!parsed?.success) return failedRead(result, 'success without a total')
  return { ...nothing, outcome: 'ok', orderId: parsed.data.latest, total: parsed.data.total, reason: null }
}

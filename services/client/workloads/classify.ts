// What a client may conclude from how an attempt ended: ok, failed (definitely not done) or unknown.
import { errorReply, order, orderReply, orderTotal } from '#protocol/order.ts'
import type { Ending } from '#runtime/attempt.ts'
import type { Conclusion } from './workload.ts'

const nothing = { orderId: null, region: null, epoch: null }

function parseJson(text: string | null): unknown {
  try {
    return text === null ? null : JSON.parse(text)
  } catch {
    return null
  }
}

/** Reason sentence of an answer that is not a success. */
function explain(ending: Ending): string {
  if (ending.error !== null) return ending.error
  const reply = errorReply.safeParse(parseJson(ending.body))
  return reply.success ? `${reply.data.error}: ${reply.data.reason}` : `status ${ending.status}`
}

/** A write. What was not sent, and what the other side says it refused, is `failed`; anything else without an ack is `unknown`. */
export function classifyWrite(ending: Ending): Conclusion {
  if (ending.sentNs === null) return { ...nothing, outcome: 'failed', reason: `not sent: ${explain(ending)}` }
  const { status } = ending
  if (status === null) return { ...nothing, outcome: 'unknown', reason: explain(ending) }
  const body = parseJson(ending.body)
  if (status === 200 || status === 201) {
    const reply = orderReply.safeParse(body)
    if (!reply.success) return { ...nothing, outcome: 'unknown', reason: ending.error ?? 'success without an order' }
    return { outcome: 'ok', orderId: reply.data.id, region: reply.data.region, epoch: reply.data.epoch, reason: null }
  }
  const reason = explain(ending)
  if (status >= 400 && status < 500) return { ...nothing, outcome: 'failed', reason }
  const reply = errorReply.safeParse(body)
  return { ...nothing, outcome: reply.success ? reply.data.outcome : 'unknown', reason }
}

/** A read without what it asked for. @param otherwise what is wrong with a success */
function unanswered(ending: Ending, otherwise: string): Conclusion {
  const reason = ending.status === 200 ? (ending.error ?? otherwise) : explain(ending)
  return { ...nothing, outcome: 'failed', reason: ending.sentNs === null ? `not sent: ${reason}` : reason }
}

/** A read of `orderId`. It changes nothing, so it is `ok` or `failed`. */
export function classifyRead(ending: Ending, orderId: string): Conclusion {
  const seen = ending.status === 200 ? order.safeParse(parseJson(ending.body)) : null
  if (seen?.success && seen.data.id === orderId) {
    return { outcome: 'ok', orderId, region: seen.data.region, epoch: seen.data.epoch, reason: null }
  }
  return { ...unanswered(ending, 'success with another or no order'), orderId }
}

/** A read of what a customer has ordered in all. */
export function classifyTotal(ending: Ending): Conclusion {
  const seen = ending.status === 200 ? orderTotal.safeParse(parseJson(ending.body)) : null
  if (!seen?.success) return unanswered(ending, 'success without a total')
  return { ...nothing, outcome: 'ok', orderId: seen.data.latest, total: seen.data.total, reason: null }
}

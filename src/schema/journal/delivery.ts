// Compares the messages that consumers processed with those that were published. See docs/reference/workloads.md.
import { z } from 'zod'
import { signedNanoseconds } from '../nanoseconds.ts'

export const messageAnomalyKinds = ['lost-messages', 'duplicated-messages', 'reordered-messages'] as const

/** POST /deliveries on a load client returns the append-only list of the messages that consumers have processed. */
export const deliveries = z.object({
  /** Positions increase, but may have gaps. A key appears once for each time that it was processed. */
  entries: z.array(z.tuple([z.int(), z.string()])),
  /** The next position, as a `progress` read returns it. */
  end: z.int(),
  /** The number of messages that are waiting or being processed. */
  backlog: z.int(),
})
export type Deliveries = z.infer<typeof deliveries>

/**
 * The last reply to POST /deliveries. `polls` has the times and the `end` of every reply, and `doubt` explains why more
 * deliveries may still follow.
 */
export const finalDeliveries = deliveries.omit({ backlog: true }).extend({
  polls: z.array(z.object({ sentNs: signedNanoseconds, doneNs: signedNanoseconds, end: z.int() })),
  doubt: z.string().nullable(),
})
export type FinalDeliveries = z.infer<typeof finalDeliveries>

/**
 * `sent` and `acked` are times on the publisher's (`origin`) own clock. `acked` is null if the message may not have
 * been published.
 */
export type Message = Readonly<{ origin: string; sent: number; acked: number | null }>

/**
 * Counts the delivered (distinct), lost, duplicated and reordered messages. A message is reordered if it is delivered
 * after one that the same origin sent only after the first had been acknowledged. Unknown keys are ignored, because
 * they belong to other drills.
 */
export function countDeliveries(messages: ReadonlyMap<string, Message>, processed: readonly string[]) {
  const counts = { delivered: 0, lost: 0, duplicated: 0, reordered: 0 }
  const seen = new Set<string>()
  const latestSent = new Map<string, number>()
  for (const key of processed) {
    const message = messages.get(key)
    if (message === undefined) continue
    counts[seen.has(key) ? 'duplicated' : 'delivered'] += 1
    seen.add(key)
    const latest = latestSent.get(message.origin) ?? -Infinity
    if (message.acked !== null && message.acked < latest) counts.reordered += 1
    latestSent.set(message.origin, Math.max(latest, message.sent))
  }
  for (const [key, { acked }] of messages) if (acked !== null && !seen.has(key)) counts.lost += 1
  return counts
}

// An intent records a multi-step operation before its first step, so that the watchdog can complete it or roll it back
// if the command that began it fails (docs/explanation/pending-operations.md). The WAN stores the intents.
import { z } from 'zod'
import { regionName } from '#protocol/sites.ts'

const userMove = z.strictObject({
  kind: z.literal('move-user'),
  customer: z.string(),
  /** The destination data set. */
  to: z.string(),
  /** The fencing token (docs/decisions/017). */
  move: z.number().int(),
})
export type UserMove = z.infer<typeof userMove>

/** The scaling around a planned move of the primary. */
const scaling = z.strictObject({
  kind: z.literal('scaling'),
  to: regionName,
  /** Whether `to` was at standby size, to which a rollback returns it. */
  wasStandby: z.boolean(),
})
export type Scaling = z.infer<typeof scaling>

/**
 * PUT /intents/:id at the gateway records an intent, and DELETE removes it. POST /intents/:id/renew extends its lease.
 * POST /intents/:id/commit passes the point of no return, or responds with 409 if the intent is already abandoned.
 */
export const intentRequest = z.strictObject({
  operation: z.discriminatedUnion('kind', [userMove, scaling]),
  leaseS: z.number().positive(),
})
export type IntentRequest = z.infer<typeof intentRequest>

/** POST /intents/:id/abandon hands an intent to the watchdog, as the expiry of its lease does. This is final. */
export const abandonRequest = z.strictObject({ reason: z.string() })

export const intent = intentRequest.extend({
  id: z.string(),
  isCommitted: z.boolean(),
  /** The latest reason why the operation is unfinished; null while its command is still running. */
  abandoned: z.string().nullable(),
})
export type Intent = z.infer<typeof intent>

/** The reply of all routes. GET /intents?waitMs=N first waits up to N ms for an abandoned intent. */
export const intentsReply = z.array(intent)

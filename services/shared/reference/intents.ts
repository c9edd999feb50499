// An intent records the scaling around a planned move before its first step, so that the watchdog can complete it or
// roll it back if the command fails (contributing/protocol.md#patterns-and-the-provisioner). The WAN stores the intents.
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'

/** PUT /intents/:id at the gateway records an intent, and DELETE removes it. POST /intents/:id/renew extends its lease. */
export const scaling = z.strictObject({
  /** The destination of the primary. */
  to: regionName,
  /** Whether `to` was at standby size, to which a rollback returns it. */
  wasStandby: z.boolean(),
})
export type Scaling = z.infer<typeof scaling>

/** POST /intents/:id/abandon hands an intent to the watchdog, as the expiry of its lease does. This is final. */
export const abandonRequest = z.strictObject({ reason: z.string() })

const intent = scaling.extend({
  id: z.string(),
  /** The latest reason why the scaling is unfinished; null while its command is still running. */
  abandoned: z.string().nullable(),
})
export type Intent = z.infer<typeof intent>

/** The reply of all routes. GET /intents?waitMs=N first waits up to N ms for an abandoned intent. */
export const intentsReply = z.array(intent)

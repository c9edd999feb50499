// What the provisioner speaks: the cloud's control plane, which gives a region its size (docs/decisions/014).
import { z } from 'zod'
import { type Region, regionName } from './sites.ts'
import { breakState } from './wan.ts'

/** What a pattern makes of them: `protocol/patterns/`. A region that was never ordered anything is `full`. */
const sizes = ['full', 'standby'] as const

/**
 * POST /provision on a site's WAN address (bearer token `provisioner`), and an operator's POST /provisioner/orders at the gateway. The
 * answer is the order. 409: the epoch is below one already seen. 503: the provisioner is down, or has no capacity.
 */
export const provisionRequest = z.strictObject({
  region: regionName,
  size: z.enum(sizes),
  epoch: z.number().int().positive(),
  /** A gate that is to be stopped is taken out of the steering so long before. Absent: it is stopped at once. */
  drainMs: z.number().nonnegative().optional(),
})
export type ProvisionRequest = z.infer<typeof provisionRequest>

export const provisionOrder = z.object({
  ...provisionRequest.shape,
  /** Grows from order to order. */
  id: z.number().int(),
  orderedNs: z.string(),
  /** When it was carried out, or a later one for its region. Null: not yet. */
  doneNs: z.string().nullable(),
})
export type ProvisionOrder = z.infer<typeof provisionOrder>

/** `down`: it takes no order, and carries none out. `no-capacity`: it refuses to scale up or, with `delayMs`, does it so much later. */
export const provisionerFailure = z.strictObject({
  mode: z.enum(['down', 'no-capacity']),
  delayMs: z.number().positive().optional(),
})
export type ProvisionerFailure = z.infer<typeof provisionerFailure>

/** POST /provisioner/break at the gateway (chaos). POST /provisioner/mend undoes it. */
export const provisionerBreak = z.strictObject({
  /** Whose it is; a renewal of that ledger entry renews it. */
  id: z.string().min(1),
  failure: provisionerFailure,
  /** The WAN itself mends it after this time. */
  expiresInMs: z.number().positive(),
})

/** GET /provisioner at the gateway. The harness is told this also while the provisioner is down. */
export const provisionerState = breakState.extend({
  broken: provisionerFailure.nullable(),
  /** The services of a region that its orders change. */
  hosts: z.array(z.string()),
  /** Oldest first: the recent ones, and the last one of each region. */
  orders: z.array(provisionOrder),
})
export type ProvisionerState = z.infer<typeof provisionerState>

/** GET /provisioner/next: what the guard is to carry out. It waits a moment for one. POST /provisioner/done/:id ends it. */
export const nextOrderReply = z.object({ order: provisionOrder.nullable() })

/** The order in force for each region that has one. */
export function inForce(orders: readonly ProvisionOrder[]): readonly ProvisionOrder[] {
  return [...new Map(orders.map((order) => [order.region, order])).values()]
}

/** The regions that are declared to be at their standby size. */
export function atStandbySize(orders: readonly ProvisionOrder[]): readonly Region[] {
  return inForce(orders).flatMap(({ region, size }) => (size === 'standby' ? [region] : []))
}

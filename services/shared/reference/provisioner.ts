// The API of the provisioner, which simulates a cloud control plane that scales regions (contributing/protocol.md#patterns-and-the-provisioner).
import { z } from 'zod'
import { type Region, regionName } from '#schema/topology/sites.ts'
import { epochNumber } from './epoch-limits.ts'
import { deviceFaultState } from './device-fault.ts'

/** Each pattern in services/shared/reference/patterns/ defines its standby size. A region is `full` until it is first resized. */
const sizes = ['full', 'standby'] as const

/**
 * POST /provision on a site's WAN address (bearer token `provisioner`), or POST /provisioner/orders at the gateway.
 * Returns the queued job, 409 for a stale epoch, or 503 if the provisioner is down or has no capacity.
 */
export const provisionRequest = z.strictObject({
  region: regionName,
  size: z.enum(sizes),
  epoch: epochNumber,
  /** How long to steer traffic away from the gate before stopping it. By default it is stopped immediately. */
  drainMs: z.number().nonnegative().optional(),
})
export type ProvisionRequest = z.infer<typeof provisionRequest>

/** A request that the provisioner has accepted. */
export const provisionJob = z.object({
  ...provisionRequest.shape,
  /** Increases with each job. */
  id: z.number().int(),
  orderedNs: z.string(),
  /** When this job, or a later one for the same region, was completed; null while pending. */
  doneNs: z.string().nullable(),
})
export type ProvisionJob = z.infer<typeof provisionJob>

/** `down` neither accepts nor executes requests. `no-capacity` rejects scale-ups, or delays them by `delayMs`. */
export const provisionerFailure = z.strictObject({
  mode: z.enum(['down', 'no-capacity']),
  delayMs: z.number().positive().optional(),
})
export type ProvisionerFailure = z.infer<typeof provisionerFailure>

/** POST /provisioner/break at the gateway injects a failure. POST /provisioner/repair removes it. */
export const provisionerBreak = z.strictObject({
  /** The fault's ledger ID. Renewing the ledger entry also renews the failure. */
  id: z.string().min(1),
  failure: provisionerFailure,
  /** The WAN removes the failure automatically after this time. */
  expiresInMs: z.number().positive(),
})

/** GET /provisioner at the gateway. Available even while the provisioner is down. */
export const provisionerState = deviceFaultState.extend({
  broken: provisionerFailure.nullable(),
  /** The services that resizing a region affects. */
  hosts: z.array(z.string()),
  /** Recent jobs, oldest first. Always includes the latest job of each region. */
  orders: z.array(provisionJob),
})
export type ProvisionerState = z.infer<typeof provisionerState>

/** GET /provisioner/next?skip=ID,ID: long-polls for the watchdog's next job. POST /provisioner/done/:id completes it. */
export const nextJobReply = z.object({ order: provisionJob.nullable() })

export function latestJobPerRegion(jobs: readonly ProvisionJob[]): readonly ProvisionJob[] {
  return [...new Map(jobs.map((order) => [order.region, order])).values()]
}

/** The regions whose most recently requested size is `standby`. */
export function regionsAtStandbySize(jobs: readonly ProvisionJob[]): readonly Region[] {
  return latestJobPerRegion(jobs).flatMap(({ region, size }) => (size === 'standby' ? [region] : []))
}

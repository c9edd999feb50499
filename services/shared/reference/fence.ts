// The API of the fence device (services/wan/fence-device.ts).
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'
import { deviceFaultState } from './device-fault.ts'
import { epochNumber } from './epoch-limits.ts'

/** POST /fence on a site's WAN address (bearer token `fence`): cut `site` off, and refuse lower epochs from now on. */
export const fenceRequest = z.strictObject({
  site: regionName,
  epoch: epochNumber,
  dataSet: z.string(),
})
/** `fenced: false` with 409 if the epoch is below one already seen. POST /unfence has the same shape. */
export const fenceReply = z.object({
  fenced: z.boolean(),
  epoch: z.number(),
  atNs: z.string(),
  /** Why it was refused. */
  reason: z.string().optional(),
})
export type FenceReply = z.infer<typeof fenceReply>

/** POST /fence/break at the gateway makes the device return 503 or hang. POST /fence/repair undoes this. */
export const fenceBreak = z.strictObject({
  /** The fault's ledger ID. Renewing the ledger entry also renews the failure. */
  id: z.string().min(1).optional(),
  mode: z.enum(['refuse', 'silent']),
  /** The WAN repairs the device automatically after this time. */
  expiresInMs: z.number().positive().optional(),
})
export type FenceBreak = z.infer<typeof fenceBreak>

/** Response to GET /fence, POST /fence/break, POST /fence/repair and DELETE /fence/:site at the gateway. */
export const fenceState = deviceFaultState.extend({
  broken: z.enum(['refuse', 'silent']).nullable(),
  dataSets: z.array(
    z.object({
      dataSet: z.string(),
      /** The highest epoch seen; lower ones are refused. */
      epoch: z.number(),
      fenced: z.array(regionName),
    }),
  ),
})
export type FenceState = z.infer<typeof fenceState>

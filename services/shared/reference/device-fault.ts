import { z } from 'zod'
import { endedFault } from '#schema/world/wan.ts'

/** The injected-failure status of the fence device or the provisioner. */
export const deviceFaultState = z.object({
  atNs: z.string(),
  /** The ID of the active failure. */
  brokenBy: z.string().nullable(),
  /** Recently ended failures that had an ID, oldest first. */
  ended: z.array(endedFault),
})
export type DeviceFaultState = z.infer<typeof deviceFaultState>

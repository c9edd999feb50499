// A system that firedrill measures from this machine, but does not run.
import { z } from 'zod'
import { areaName } from './sites.ts'

export const externalSystem = z.object({
  /** A database URL's scheme, `http` or `check`. */
  driver: z.string(),
  /** As `host` or `host:port`. */
  hosts: z.array(z.string()),
  /** The most requests in any second, including probes, status checks and final reads. */
  maxRate: z.number(),
  /** The most operations per second of the planned load. */
  maxLoad: z.number(),
  isReadOnly: z.boolean(),
  /** A label for the test record, such as `production`. */
  environment: z.string().optional(),
})
export type ExternalSystem = z.infer<typeof externalSystem>

export const defaultMaxRate = 50
/** The only client area and region: this machine. */
export const localArea = areaName.parse('local')
export const localClient = `client.${localArea}`

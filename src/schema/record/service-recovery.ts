// The evidence and the settings of the rule `service-recovery`. Times are in ms from the drill's origin.
import { z } from 'zod'
import { callerTraffic } from './traffic.ts'

/** The lines of one service that differ only in numbers, addresses and IDs. */
const logTemplate = z.object({
  /** The first such line. It is redacted, but untrusted. */
  text: z.string(),
  /** The time and the number of lines of each burst, in chronological order. */
  bursts: z.array(z.tuple([z.number(), z.int()])).readonly(),
})
export type LogTemplate = z.infer<typeof logTemplate>

const observedService = z.object({
  name: z.string(),
  /** Set for a member of the database under test. */
  isMember: z.boolean().optional(),
  /** The kind of store or coordinator that its name, image or command suggests, such as `redis`. */
  product: z.string().optional(),
  /** False for a store, and for a tool such as an exporter, whose polls are no work for anyone. */
  isAppOrProxy: z.boolean().optional(),
  /** If other services run the same program, the first of them. Absent for that first service itself. */
  copyOf: z.string().optional(),
  /** Set if a permanent fault kept it down. */
  isLost: z.boolean().optional(),
  /** Set if the stack kept it stopped at the end, as in a standby or fenced region. */
  isStopped: z.boolean().optional(),
  /**
   * The time since which the service had been running without a restart, and under observation, when the drill began.
   * Null if it was not running.
   */
  sinceMs: z.number().nullable(),
  /** Set if it exited on its own. `restartedMs` is its latest start; null if it was not running at the end. */
  exits: z.object({ timesMs: z.array(z.number()).readonly(), restartedMs: z.number().nullable() }).optional(),
  /** In order of first occurrence. Null if its log could not be read completely. */
  log: z.array(logTemplate).readonly().nullable(),
  /** Set if the log had too many templates. Those that did not occur after this time may be missing. */
  discardedUntilMs: z.number().optional(),
})
export type ObservedService = z.infer<typeof observedService>

export const serviceEvidence = z.object({
  services: z.array(observedService).readonly(),
  /** The period from the start of the load until the last reading. */
  observed: z.object({ fromMs: z.number(), toMs: z.number() }),
})
export type ServiceEvidence = z.infer<typeof serviceEvidence>

/** The same observations in a fresh world, under the same load and without a fault. Its times have their own origin. */
export const healthyPeriod = serviceEvidence.extend({ traffic: z.array(callerTraffic).readonly() })
export type HealthyPeriod = z.infer<typeof healthyPeriod>

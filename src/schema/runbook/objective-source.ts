// The record of where a drill's limits came from.
import { z } from 'zod'

/** One place where an objective, or a limit of the steady-state hypothesis, was set. */
export const objectiveSource = z.object({
  /** An objective, a kind of anomaly, `success-rate` or `p99`. */
  name: z.string(),
  limit: z.string(),
  /** A file, an option, or `the defaults`. */
  source: z.string(),
  status: z.enum(['applied', 'overridden', 'not-applicable']),
  /** The reason why this limit is not applicable. */
  reason: z.string().optional(),
})
export type ObjectiveSource = z.infer<typeof objectiveSource>

// The evidence of the faults that restart a user's services.
import { z } from 'zod'

/**
 * What a service did when it was started while its dependency was down. `ran` means that it stayed up, but that the
 * load does not call it, as with a worker.
 */
const startupOutcome = z.enum(['exited', 'waited', 'served', 'ran'])
export type StartupOutcome = z.infer<typeof startupOutcome>

const replicaRestart = z.object({
  service: z.string(),
  stopMs: z.number(),
  exitCode: z.int().nullable(),
  /** True if it was still running at the end of its grace period. */
  wasKilled: z.boolean(),
  /** If false, the remaining replicas were not restarted. */
  isReady: z.boolean(),
})
export type ReplicaRestart = z.infer<typeof replicaRestart>

export const restartEvidence = z.object({
  /** For a `late-dependency`, the behavior of the caller while its dependency was down. */
  startup: startupOutcome.optional(),
  /** The restarts of a `rolling-restart`, in order. */
  restarts: z.array(replicaRestart).optional(),
})

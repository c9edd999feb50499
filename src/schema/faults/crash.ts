// The evidence of a killed dependency or worker (contributing/fault-injection.md#crashes).
import { z } from 'zod'

/** A reason why a server loses acknowledged writes when its process is killed. */
const lossySetting = z.object({
  /** The setting, such as `appendonly no`. */
  setting: z.string(),
  /** Completes "With this setting, the server ...". */
  consequence: z.string(),
  /** The remedy, in whole sentences. */
  remedy: z.string(),
  /** Set if it also loses the schema and the accounts, without which an app may not recover. */
  losesEverything: z.literal(true).optional(),
})
export type LossySetting = z.infer<typeof lossySetting>

/** The reply to POST /stores/SERVICE/durability, from the running server's own configuration. */
export const durability = z.object({
  lossySettings: z.array(lossySetting),
  dataFolder: z.string().optional(),
  /** Set if its data is meant to expire or to be evicted. */
  isCache: z.boolean().optional(),
  /** Set if it started without any of its earlier data. */
  isEmpty: z.boolean().optional(),
})
export type Durability = z.infer<typeof durability>

/** The fields that `container-kill` adds to its fault record in a compose stack. */
export const crashEvidence = z.object({
  /** Set if the fault killed a single dependency. `isEmpty` and `hasReturned` are known only after the heal. */
  crash: durability.omit({ dataFolder: true }).extend({ hasReturned: z.boolean().optional() }).optional(),
  /**
   * The workers that were paused, from the fault's `firstNs` until `resumedNs`, to build up a backlog of jobs. The kill
   * had taken place by the fault's `lastNs`.
   */
  backlog: z
    .object({
      workers: z.array(z.string()),
      resumedNs: z.string(),
      /**
       * Whether a worker was killed just before it could send the message that produces its job's effect. Set only if
       * the workers were the targets.
       */
      wasBeforeEffect: z.boolean().optional(),
      /**
       * To find the message that produces a job's effect, firedrill holds back the workers' messages for a while. By
       * this time, the workers had finished or abandoned the jobs that this delayed.
       */
      steppedUntilNs: z.string().optional(),
      /** The number of messages that were held back for the kill, and whose connection a worker had closed by then. */
      abandonedMessages: z.int().optional(),
    })
    .optional(),
  /**
   * For the loss of a region: the time at which firedrill began to pause the workers, so that there would be unfinished
   * jobs when the fault began.
   */
  backlogFromNs: z.string().optional(),
})

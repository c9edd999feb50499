// The results that only a drill with a generated second region has.
import { z } from 'zod'

const planStep = z.object({
  title: z.string(),
  /** The path of a recovery plan's step, such as `failover[2]`. */
  at: z.string().optional(),
  /**
   * `detection` is the time until an alert fired. `assumed` is the time that a runbook allows for people to decide on a failover. `waited` is the actual wait for the
   * command, as in a game day. `overhead` is time that firedrill itself needed.
   */
  kind: z.enum(['detection', 'assumed', 'waited', 'overhead', 'measured', 'preparation']),
  /** The start of the step, in ms from the start of the failover, switchover or failback. */
  fromMs: z.number(),
  toMs: z.number(),
  /** The requests that were due in that time, and did not succeed. Null if some operations were not collected. */
  unsuccessful: z.int().nullable(),
  failed: z.string().optional(),
})
export type PlanStep = z.infer<typeof planStep>

/**
 * One executed command that moves the primary to the other region. The times of a failover count from the fault that
 * caused it.
 */
const regionMove = z.object({
  command: z.enum(['failover', 'switchover', 'failback']),
  incident: z.string(),
  steps: z.array(planStep).readonly(),
  /** The time between the acknowledged writes on either side of the promotion; null if one is missing. */
  interruptedMs: z.number().nullable(),
})
export type RegionMove = z.infer<typeof regionMove>

/** A step of the recovery plan, for a person. Its texts are Markdown. */
const instruction = z.object({
  at: z.string(),
  title: z.string(),
  text: z.string().optional(),
  /** The commands that perform it in the drill's world, for a shell. */
  command: z.string().optional(),
  /** The sign that it has worked. */
  check: z.string().optional(),
  /** Set if production must do it in its own way. */
  inProduction: z.string().optional(),
})
export type Instruction = z.infer<typeof instruction>

/** A container that ran in region b before the load. Its memory includes the page cache that is charged to it. */
export const standbyContainer = z.object({ service: z.string(), memoryBytes: z.number() })
export type StandbyContainer = z.infer<typeof standbyContainer>

const timedStep = z.object({ title: z.string(), ms: z.number(), failed: z.string().optional() })
export type TimedStep = z.infer<typeof timedStep>

/** The first backup of a drill, or the first that failed. */
export const backupResult = z.object({
  steps: z.array(timedStep).readonly(),
  /** The size of the files that the team's own backup wrote to the places that survive. */
  bytes: z.number().optional(),
})
export type BackupResult = z.infer<typeof backupResult>

/** The backup from which a drill started, and the steps that restored it into region a. */
export const realBackup = z.object({
  files: z.int(),
  bytes: z.number(),
  /** The time from the latest change of one of its files until the drill; null if it has none. */
  ageMs: z.number().nullable(),
  steps: z.array(timedStep).readonly(),
})
export type RealBackup = z.infer<typeof realBackup>

export const backupResultsSchema = z.object({
  taken: backupResult.optional(),
  real: realBackup.optional(),
  /** In a case at rest, the commands of the failover. */
  restore: z.array(timedStep).readonly().optional(),
})

/** All fields except `moves` and `instructions` describe the time before the first fault or command. */
export const regionResultsSchema = z.object({
  moves: z.array(regionMove).readonly(),
  /** Absent if the drill has no recovery plan. */
  instructions: z
    .object({
      steps: z.array(instruction).readonly(),
      /** The commands that save the old primary's data. */
      salvage: z.string(),
      /** The stores without a replica, which return with their data from before the outage. */
      staleStores: z.array(z.string()).readonly(),
    })
    .optional(),
  /** The duration of each pause in which firedrill took a snapshot of the copied files. */
  snapshotPausesMs: z.array(z.number()).readonly().optional(),
  /** The containers that ran in the standby region. Absent if they could not be measured. */
  standby: z.array(standbyContainer).readonly().optional(),
  /** The median latency of the successful requests, by request and client area, if users are served in both regions. */
  latencies: z
    .array(z.object({ request: z.string(), area: z.string(), medianMs: z.number(), count: z.int() }))
    .readonly(),
  /**
   * The services that did background work in both regions, which means that they called other services without having
   * received a request. A worker is a service that receives no requests at all.
   */
  background: z
    .array(z.object({ service: z.string(), callees: z.array(z.string()), isWorker: z.boolean() }))
    .readonly(),
  /** The time under load in which background work was looked for. A job that runs less often may be missing. */
  backgroundObservedMs: z.number().optional(),
})
export type RegionResults = z.infer<typeof regionResultsSchema>

declare module '#schema/journal/journal.ts' {
  interface FeatureKeys {
    regions?: RegionResults | undefined
    backup?: z.infer<typeof backupResultsSchema> | undefined
  }
}

// The observations that need a running world, as a drill records them. They contain no status: the rules judge them.
import { z } from 'zod'
import { clientFacts } from '../journal/client-library.ts'
import { effectEvidence } from '../load/effect.ts'
import { pathEvidence } from '../load/read-paths.ts'
import { responseChange, responseSamples } from '../load/responses.ts'
import { nanoseconds } from '../nanoseconds.ts'
import { appStateEvidence } from './app-state.ts'
import { connectionCount } from './connections.ts'
import { loginEvidence } from './logins.ts'
import { healthyPeriod, serviceEvidence } from './service-recovery.ts'
import { subscriberList } from './subscriptions.ts'
import { timeSpent } from './time-spent.ts'
import { callerTraffic } from './traffic.ts'

const texts = z.array(z.string()).readonly()

/** An attempt that failed, such as a read or a step. */
const failure = z.object({
  reason: z.string(),
  /** False if the testbed may have caused it, for example because the WAN did not respond either. */
  isSystemAtFault: z.boolean(),
})
export type Failure = z.infer<typeof failure>

/** How a world differs from a newly created one. */
const worldDifferences = z.object({
  /** Containers that are not running, such as `app.a`. */
  dead: texts,
  /** Problems with roles and services. */
  state: texts,
  /** Leftover faults and link changes. */
  left: texts,
  hasSeveralPrimaries: z.boolean(),
  /** Set if regions were still lost, so that only the containers and roles of the others were inspected. */
  isOfSurvivors: z.boolean().optional(),
})
export type WorldDifferences = z.infer<typeof worldDifferences>

/** A restart of the apps, before the load or after it. It lasted until the workload succeeded again. */
export const appRestart = z.object({
  when: z.enum(['before', 'after']),
  reason: z.string(),
  durationMs: z.number(),
  /** Set if requests failed although the apps had neither exited nor kept a broken connection. */
  isUnexplained: z.literal(true).optional(),
  /** Set if the workload failed before the restart of these services, and was tested again after it. */
  retest: z.object({ services: z.array(z.string()).readonly(), hasPassed: z.boolean() }).optional(),
})
export type AppRestart = z.infer<typeof appRestart>

const evidenceGap = z.object({
  /** With a `partial` gap, the recorded evidence can still fail the rule, but cannot pass it. */
  extent: z.enum(['partial', 'total']),
  subject: z.string(),
})

/** A key is absent if the drill did not make that observation. */
export const evidence = z.object({
  /** The number of processes whose clock agreed with the WAN's, and the names of the others. */
  clocks: z.object({ confirmed: z.int(), unconfirmed: texts }).optional(),
  /** In a world on several hosts, the links whose real network delay exceeded their configured delay. */
  shortLinks: texts.optional(),
  /** The longest time for which the world could not be monitored for external faults. */
  unmonitoredMs: z.number().optional(),
  abort: z
    .object({
      /** The abort condition that ended the runbook's steps early. */
      trigger: failure.nullable(),
      /** One error for each probe that never passed. */
      probeErrors: texts,
      /** The longest time for which the conditions could not be evaluated. */
      unmonitoredMs: z.number(),
    })
    .optional(),
  rollbackFailures: z.array(failure).readonly().optional(),
  /**
   * The wait at the end of the load. `changedNs` is when the last fault, command or heal was complete. When the wait
   * ended, the operations had been judged up to `toNs`.
   */
  finalWait: z.object({ changedNs: nanoseconds, toNs: nanoseconds.optional() }).optional(),
  /** The evidence about the services, which is read under load, and before the drill restarts any of them. */
  services: serviceEvidence.optional(),
  traffic: z.array(callerTraffic).readonly().optional(),
  /** The hosts outside the stack that its services have tried to reach since the world started. */
  thirdParties: texts.optional(),
  /** In chronological order. */
  connections: z.array(connectionCount).readonly().optional(),
  /**
   * Observations of a fresh world without a fault, for comparison. They are made at most once in a run, and only if a
   * rule needs them. Later cases get a copy.
   */
  freshWorld: healthyPeriod.optional(),
  freshWorldError: z.string().optional(),
  /** The lists of subscribers, in chronological order. Absent if no service subscribed to a managed store. */
  subscribers: z.array(subscriberList).readonly().optional(),
  /** The requests whose accepted responses had another text after the fault. Absent if none were sampled. */
  responseChanges: z.array(responseSamples).readonly().optional(),
  /** In a migrated record without samples, the changes that the load clients found. */
  responseFindings: z.array(responseChange).readonly().optional(),
  /**
   * Absent if nothing in this drill takes over from the original containers or stores, so no state can be left behind.
   */
  appState: appStateEvidence.optional(),
  /** In the case under load, the comparison of the case at rest before it, so that one inventory covers both. */
  stateAtRest: appStateEvidence.optional(),
  /** Absent unless the workload has a login. */
  logins: loginEvidence.optional(),
  /** The disk space of the largest store at the end of the load; 0 if none could be measured. */
  largestStoreBytes: z.number().optional(),
  realBackupBytes: z.number().optional(),
  effects: effectEvidence.optional(),
  /** Absent unless an HTTP workload has a read. */
  paths: pathEvidence.optional(),
  /** Set if the replicas and the periodic copies were seen to have the marker keys before the first step. */
  haveMarkersArrived: z.literal(true).optional(),
  /** When the oldest of the last complete copies of files before a failover began, in ms from the origin. */
  copiedMs: z.number().optional(),
  /** The periods in which firedrill paused services to take a snapshot of their files, in ms from the origin. */
  snapshotPauses: z
    .array(z.object({ fromMs: z.number(), toMs: z.number() }))
    .readonly()
    .optional(),
  clients: z.array(clientFacts).readonly().optional(),
  /** In a migrated record, the evidence that its release did not collect, by the ID of the rule that needs it. */
  gaps: z.record(z.string(), evidenceGap).optional(),
  /** The readings of a plug-in's observers, under names that it chooses. */
  custom: z.record(z.string(), z.unknown()).optional(),
  world: worldDifferences.optional(),
  /** The final reads that failed. */
  readFailures: z.array(failure).readonly().optional(),
  permanentHealErrors: texts.optional(),
  restarts: z.array(appRestart).readonly().optional(),
  timeSpent: timeSpent.optional(),
  /** The apps that exited on their own, from the end of the previous case until that of this one. In ms from the origin. */
  appExits: z
    .array(z.object({ container: z.string(), atMs: z.number() }))
    .readonly()
    .optional(),
})
export type Evidence = z.infer<typeof evidence>

// A source of evidence that works under any fault. See "Adding an observer" in contributing/extending.md.
import type { Stall } from '#schema/journal/journal.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import type { Runbook, SingleStep } from '#schema/runbook/runbook.ts'
import type { Redact } from '#util/secrets.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import type { Progress } from './progress.ts'

/** The app has stopped, the transfers have become current, or the successors have been promoted. */
export type StopMoment = 'stopped' | 'current' | 'promoted'

export interface ObserverScope {
  readonly world: RunningWorld
  /** The runbook, without passwords. */
  readonly runbook: Runbook
  /** Must be applied to all text that enters the record. */
  readonly redact: Redact
  /** The start of the drill's record, on the world's clock. */
  readonly originNs: bigint
  /** The wall-clock time at `originNs` on the hub, which is the host that runs the WAN. */
  readonly originWallMs: number
  readonly progress: Progress
  /** Whether a case at rest has just compared all data and pages. */
  readonly followsCaseAtRest?: boolean
  /** Aborted on Ctrl-C. */
  readonly signal: AbortSignal
}

/**
 * Every observer receives the `DrillScope` of src/run/drill-scope.ts, which this layer cannot name. An observer that
 * needs more than `ObserverScope` declares that as its `Scope`.
 */
export interface Observer<Scope extends ObserverScope = ObserverScope> {
  /** Called before the load. Returns undefined if there is nothing to observe in this world. */
  start(scope: Scope): Promise<Observation | readonly Observation[] | undefined>
  /** Whether its start changes this world, so that the other observers must start after it. */
  preparesWorld?(world: RunningWorld): boolean
}

/** The result of the part of a drill that is under load. */
export interface LoadOutcome {
  readonly evidence: Evidence
  /** The reasons why the drill ended early. */
  readonly interruptions: readonly string[]
}

/** An observer's work in one drill. */
export interface Observation {
  /** Set if the world could not be prepared. The drill then ends before its load, with this reason. */
  readonly obstacle?: string | undefined
  /** Further variables for the scripts that a recovery plan runs on the host. */
  readonly planVariables?: Readonly<Record<string, string>> | undefined
  /**
   * Makes the stack's own replicas, copies and backups receive everything that has been written so far.
   * @returns whether they have it
   */
  flushTransfers?(signal: AbortSignal): Promise<boolean>
  /** Called once the load has started. The method waits for it, and a rejection interrupts the drill. */
  onLoadStarted?(): Promise<void>
  /**
   * Returns all of its evidence so far. It is called before each judgment of the running drill, and once at the end of
   * the load. If it rejects, the earlier evidence remains.
   * @param record the first data set's record so far
   */
  read?(record: DrillRecord): Promise<Evidence>
  /** Like `read`, just before the heal of this fault begins. It is for evidence that the heal would erase. */
  readBeforeHeal?(record: DrillRecord, fault: string): Promise<Evidence>
  /** Like `read`, under load and before the first step, which waits for it. A game day does not call it. */
  readBeforeMethod?(record: DrillRecord): Promise<Evidence>
  /** Like `read`, before a step of the method that may disturb the system. The step waits for it. */
  readBeforeStep?(record: DrillRecord, step: SingleStep): Promise<Evidence>
  /** Like `read`, before every step of the runbook or its recovery plan. It delays them, so use it only at rest. */
  readBeforeEachStep?(record: DrillRecord, step: SingleStep): Promise<Evidence>
  /** Like `read`, while a planned switchover keeps the app stopped. It lengthens the outage. */
  readDuringStop?(record: DrillRecord, moment: StopMoment): Promise<Evidence>
  /** Like `read`, once the load has ended. Permanent faults are still active, and no service has been repaired. */
  readAfterLoad?(record: DrillRecord): Promise<Evidence>
  /** Like `readAfterLoad`, when the record has the results of that method. */
  readLast?(record: DrillRecord): Promise<Evidence>
  /**
   * Set if reading could disturb the measurement. Reading then begins only after the clients' error rate has been
   * sampled, at the end of the recovery.
   */
  readonly isCostly?: true
  /** The periods so far in which the measurement itself did not work. */
  stalls?(): readonly Stall[]
  /** Called when the load has ended, even after a failure. */
  stop?(): Promise<void>
  /** Called after every observer has stopped, and before the final reads. If it rejects, the drill has no report. */
  conclude?(outcome: LoadOutcome): Promise<void>
  /** Returns the result of a reading that has continued beside the final reads. It must not reject. */
  readAtEnd?(): Promise<Evidence>
}

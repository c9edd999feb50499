// The record of a drill: all raw data from which its metrics are computed.
import type { Linearizability, ResultTable } from '#protocol/consistency.ts'
import type {
  Check,
  DataSetMetrics,
  Environment,
  FaultRecord,
  StackEvidence,
  Stall,
  StepRecord,
} from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Sample } from '#protocol/sample.ts'
import type { Area, Region } from '#protocol/sites.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import type { ReadValue } from '#protocol/workload.ts'

/** An executed step. `action` is null unless the step sent an operator command. */
export interface ExecutedStep extends StepRecord {
  readonly action: 'switchover' | 'failover' | 'failback' | null
}

/** Contents of a derived store in one region after the drill. */
export interface StoreContents {
  readonly writeIds: ReadonlySet<string>
  /** For stores that keep events: the ID of each record since the drill started, including duplicates. */
  readonly eventIds?: readonly string[] | undefined
  /** For stores that apply events: the total and distinct number applied; null if not read. */
  readonly applied?: { readonly count: number; readonly distinct: number } | null | undefined
}

/** Final contents of each store; null if it could not be read. */
export interface FinalReads {
  /** The source of truth. With `ids`, writes are looked up by ID; otherwise by key. */
  readonly primary: { readonly keys: ReadonlySet<string>; readonly ids?: ReadonlySet<string> } | null
  /** Present if several primaries remained: the keys of each, or null if it could not be read separately. */
  readonly sides?: ReadonlyMap<string, ReadonlySet<string> | null> | undefined
  /** The keys that have several rows, that have a wrong value, and that no collected write sent. */
  readonly badRows?: Readonly<Record<'duplicated' | 'altered' | 'unexpected', readonly string[]>> | undefined
  /** The number of surviving writes that each standby still lacked when it had stopped catching up, if any. */
  readonly behind?: Readonly<Record<string, number>> | undefined
  /** The other stores, by name. An omitted store was not read. */
  readonly derived: Readonly<Record<string, ReadonlyMap<Region, StoreContents> | null>>
  /** For a shared workload, the value of each written key by replica. */
  readonly replicas?: ReadonlyMap<string, ReadonlyMap<string, ReadValue> | null> | undefined
}

export const emptyFinalReads: FinalReads = { primary: null, derived: {} }

/** The keys of acked writes that were looked up in the surviving regions shortly before these faults ended. */
export type SurvivorRead = Readonly<Record<'faults' | 'present' | 'absent', readonly string[]>>

/** Planned and actual load of a client area. */
export interface AreaLoad {
  /** Number of operations scheduled before the load ended. Computed from the seed, independently of the client. */
  readonly planned: number
  /** The client's final count; null if it reported none. */
  readonly sent: number | null
  /** The reason why collection was incomplete; null if it was complete. */
  readonly reason: string | null
}

export interface DrillRecord extends StackEvidence {
  readonly drill: string
  readonly runbookName: string
  readonly runbook: Runbook
  /** Whether the world was reused although an earlier drill had changed it. */
  readonly hadLeftoverState?: boolean | undefined
  /** Set if the drill is one of a series that tries each candidate of a role. */
  readonly targetChoice?: number | undefined
  readonly seed: number
  /** Command line that reproduces the drill; null if it was not started from the CLI. */
  readonly command: string | null
  readonly environment: Environment | null
  readonly world: string
  readonly startedAt: string
  /** Times in ms are counted from here. */
  readonly originNs: bigint
  readonly endNs: bigint
  /** Operations intended in [fromNs, toNs). */
  readonly load: {
    readonly fromNs: bigint
    readonly toNs: bigint
    readonly areas: Readonly<Record<Area, AreaLoad>>
  } | null
  readonly epochBefore: { readonly epoch: number; readonly region: string | null } | null
  readonly operations: readonly Operation[]
  /** In chronological order. */
  readonly events: readonly TimelineEvent[]
  /** In chronological order, about one per second. */
  readonly samples: readonly Sample[]
  readonly faults: readonly FaultRecord[]
  /** Executed steps in start order, including the rollback. */
  readonly steps: readonly ExecutedStep[]
  /** The `set` writes that preceded the load. */
  readonly markers?: readonly Operation[] | undefined
  readonly survivorReads?: readonly SurvivorRead[] | undefined
  readonly finalReads: FinalReads
  /** Recorded because the check needs Docker and has a time limit. */
  readonly linearizability?: Linearizability | undefined
  readonly tables?: readonly ResultTable[] | undefined
  readonly stalls: readonly Stall[]
  /** One message for each required source whose events were not fully collected. */
  readonly eventErrors: readonly string[]
  readonly wanBytes: number | null
  /** Results of the additional data sets, each measured separately. */
  readonly dataSets: Readonly<Record<string, DataSetMetrics>>
  /** Checks that need a running world, such as the initial steady state and the final cleanup. */
  readonly checks: readonly Check[]
  readonly interruption: string | null
}

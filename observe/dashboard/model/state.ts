// The state that the server sends to the page. Times are the host's wall time in ms, and `null` means unknown.
import type { LiveDrill } from '#protocol/live-drill.ts'
import type { Area, Region, Site } from '#protocol/sites.ts'

export interface ContainerState {
  readonly service: string
  /** Docker's container state, or `dormant` if the provisioner stopped it. */
  readonly state: string
}

export interface RegionState {
  /** From the container's `failover_role` label. */
  readonly designedRole: string | null
  /** The role in the current epoch. */
  readonly role: 'primary' | 'standby' | 'unknown'
  readonly containers: readonly ContainerState[]
  readonly controller: {
    readonly answers: boolean
    readonly holdsEpoch: boolean
    readonly busy: string | null
    readonly etcd: 'leader' | 'member' | 'unreachable' | 'unknown'
    readonly suspects: readonly string[]
  }
  readonly postgres: {
    readonly answers: boolean
    /** `primary`, `standby`, `rewinding` and so on; `unknown` if the agent does not respond. */
    readonly state: string
    readonly promised: number | null
    readonly following: string | null
    /** Bytes of WAL that the primary has and this standby has not flushed; null for the primary, or if unknown. */
    readonly lagBytes: number | null
  }
  readonly app: {
    readonly reads: 'ready' | 'stale' | 'not-ready' | 'unknown'
    readonly writes: 'ready' | 'not-ready' | 'unknown'
    readonly why: string | null
    readonly permit: 'valid' | 'none' | 'unknown'
  }
  readonly relayBehindMs: number | null
  /** Age of this region's oldest unreplicated attachment. Null if unknown; absent in a world without attachments. */
  readonly objectsBehindMs?: number | null
  readonly fenced: boolean
}

/** The state of a data set, as reported by its controllers. */
export interface DataSetState {
  readonly home: Region
  readonly primary: Region | null
  /** Null if no controller reports an epoch. */
  readonly epoch: number | null
  /** `claimed` means that a failover or switchover is in progress. */
  readonly state: 'claimed' | 'active' | null
  /** Whether the primary's app is ready for writes. */
  readonly takesWrites: boolean
}

export interface AreaState {
  /** The data set that the steering and load below refer to; null in a world with a single data set. */
  readonly dataSet: string | null
  readonly containers: readonly ContainerState[]
  readonly writesTo: Region | null
  readonly readsTo: Region | null
  readonly load: LoadState | null
}

/** The arrays have one element per second, ending at Unix time `endSecond`. A null element means no data. */
export interface LoadState {
  readonly running: boolean
  readonly inFlight: number
  readonly endSecond: number
  readonly ok: readonly (number | null)[]
  readonly bad: readonly (number | null)[]
  readonly p99Ms: readonly (number | null)[]
  /** This and the next two fields cover the last five seconds. */
  readonly perSecond: number
  readonly successShare: number | null
  readonly latencyMs: number | null
  /** Time of this area's most recent acknowledged write. */
  readonly ackedAtMs: number | null
}

/** The state of one direction of a link. */
export interface LinkState {
  readonly condition: 'up' | 'down' | 'degraded' | 'fenced'
  /** One-way delay of the slowest traffic class. */
  readonly delayMs: number
  /** Describes how the link differs from its normal settings; null if it does not. */
  readonly note: string | null
  readonly bitsPerSecond: number | null
}

export interface FaultState {
  readonly kind: string
  readonly target: string
  readonly drill: string
  readonly sinceMs: number
  readonly untilMs: number
  /** When the fault was first found missing from the ledger; null while it is active. */
  readonly healedMs: number | null
}

export interface TimelineEntry {
  readonly atMs: number
  readonly source: string
  readonly site: string
  readonly kind: string
  /** Null in a world with a single data set, and for events that belong to no data set. */
  readonly dataSet: string | null
  readonly epoch: number | null
  readonly reason: string
}

/** A drill process started by this dashboard. Displayed until the drill publishes its own state. */
export interface LaunchState {
  readonly runbook: string
  readonly sinceMs: number
  /** Null while it runs. */
  readonly ended: { readonly exitCode: number; readonly words: string } | null
}

export interface DashboardState {
  readonly world: string
  readonly topology: {
    readonly pattern: string
    /** Description of the pattern's disaster recovery level. */
    readonly level: string
    readonly commit: string
    readonly steering: string
    readonly home: Region
  }
  /** An error message if the WAN does not respond; otherwise null. */
  readonly unreachable: string | null
  readonly headline: {
    readonly tone: 'calm' | 'moving' | 'trouble' | 'unknown'
    readonly text: string
    readonly detail: string
  }
  readonly epoch: {
    readonly number: number
    readonly state: string
    readonly primary: Region | null
    readonly owner: Region
    /** The region whose controller reports being the epoch's leader. */
    readonly holder: Region | null
  } | null
  /** A site that votes and holds no data; null: there is none. */
  readonly witness: (Pick<RegionState, 'containers' | 'controller'> & { readonly name: Region }) | null
  readonly regions: Readonly<Record<Region, RegionState>>
  /** Data sets by name. Empty in a world with a single data set. */
  readonly dataSets: Readonly<Record<string, DataSetState>>
  readonly areas: Readonly<Record<Area, AreaState>>
  /** By `from>to`. */
  readonly links: Readonly<Record<string, LinkState>>
  readonly fenceDevice: string
  readonly faults: Readonly<Record<string, FaultState>>
  readonly timeline: Readonly<Record<string, TimelineEntry>>
  readonly drill: (LiveDrill & { readonly hasReport: boolean; readonly isAlive: boolean }) | null
  readonly launch: LaunchState | null
  /** The last lines of the watchdog's log. */
  readonly watchdog: readonly string[]
  /** The command that has the world locked, such as `run region-loss`. */
  readonly busyWith: string | null
}

export function linkKey(from: Site, to: Site): string {
  return `${from}>${to}`
}

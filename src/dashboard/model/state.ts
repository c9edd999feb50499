// The state that the server sends to the page. Times are the host's wall time in ms, and `null` means unknown.
import type { LiveDrill } from '#schema/world/live-drill.ts'
import type { Fact, RegionState, StackState } from '#schema/world/stack-state.ts'

export interface ClientsState {
  /**
   * `idle`: there is no load. `unknown`: the load clients cannot be read. `recovering`: requests succeed again, but not
   * yet for a whole window.
   */
  readonly condition: 'idle' | 'unknown' | 'serving' | 'recovering' | 'slow' | 'partly-down' | 'down'
  /** The start of the outage; null if there is none. */
  readonly sinceMs: number | null
  /** Such as `20 requests/s, median 4 ms` or `Writes fail: HTTP 500`. */
  readonly detail: string
}

/**
 * The plotted data of the whole drill. `stepMs` grows as the drill goes on, to keep at most 600 points. Point N begins
 * at `startMs + N * stepMs`.
 */
export interface Series {
  /** The origin of the times of steps and outages. Unlike `startMs`, it does not move when `stepMs` grows. */
  readonly loadStartMs: number
  readonly startMs: number
  readonly stepMs: number
  /** Requests per second of all clients, by the time at which they ended. */
  readonly ok: readonly number[]
  readonly failed: readonly number[]
  /** The median latency of the successful requests; null if there was none. */
  readonly p50Ms: readonly (number | null)[]
  readonly p99Ms: readonly (number | null)[]
}

/** A service, or the load clients of one area. */
export interface ServiceState {
  /** Such as `db.local` or `client.na`. */
  readonly id: string
  readonly label: string
  /** The `name` of one of the regions; null for clients, and for services outside the regions. */
  readonly region: string | null
  readonly isClient: boolean
  /** Docker's state, `unhealthy`, `unresponsive`, `unknown`, or `dormant` if it is stopped on purpose. For clients, their condition. */
  readonly state: string
  /** Null unless it is a running member of a database. */
  readonly role: 'primary' | 'standby' | null
}

export interface RegionView {
  /** Such as `region a`. */
  readonly id: string
  readonly name: string
  readonly role: RegionState['role']
  /** Why the region is out of service. A region that is only stopped on purpose is available. */
  readonly failure: 'down' | 'cut off' | null
  /** Null if no steering agent has reported it. */
  readonly isDrained: boolean | null
  /** Whether it has the world's only primary, so that no command has anything to move to it. */
  readonly isOnlyPrimary: boolean
  /** A short text beside the role, such as `fenced`. It may be empty. */
  readonly caption: string
  readonly facts: readonly Fact[]
}

/** Observed traffic. A link stays in the state once it has been observed. */
export interface LinkState {
  /** Such as `app.local -> db.local` between services, or `a <-> b` between sites. */
  readonly id: string
  /** The IDs of services or regions. */
  readonly from: string
  readonly to: string
  readonly condition: 'active' | 'idle' | 'degraded' | 'down'
  /** Such as `40/s`, `1.2 Mbit/s`, `delay 300 ms` or `cut`. It may be empty. */
  readonly label: string
}

export interface FaultState {
  /** The fault's ID. Sending the step `{ heal: id }` ends the fault. */
  readonly id: string
  /** Such as `db went down`. */
  readonly title: string
  /** The IDs of the services, regions and links that it targets. */
  readonly touches: readonly string[]
  readonly state: 'active' | 'healing' | 'healed'
  readonly sinceMs: number
  /** When the heal began; null while the fault is active. */
  readonly endedMs: number | null
}

/** An outage that has ended. */
export interface OutageState {
  readonly sinceMs: number
  readonly durationMs: number
  /** True until a game day has measured the outage exactly, which needs a few seconds of normal service after it. */
  readonly isEstimate: boolean
  /** The title of its incident, which names the fault or command; null for an estimate. */
  readonly cause: string | null
  /** Sentences, the most important first. */
  readonly diagnosis: readonly string[]
}

export interface TimelineEntry {
  readonly atMs: number
  /** Such as `harness` or `controller.a`. */
  readonly source: string
  readonly kind: string
  readonly text: string
}

interface DrillState extends LiveDrill {
  readonly hasReport: boolean
  readonly isAlive: boolean
  /** The report's first sentence, once there is a verdict. It may be empty. */
  readonly lead?: string | undefined
  /** Set for a drill that has passed with weaknesses. */
  readonly hasWeaknesses?: boolean | undefined
}

export interface DashboardState {
  readonly world: string
  /** The name of the stack. */
  readonly label: string
  /** Without containers, there is no picture and no game day. */
  readonly hasContainers: boolean
  /** True while a blind game day hides its fault. */
  readonly isBlind: boolean
  readonly clients: ClientsState
  /** The stack's own summary, such as `Region a is primary`; null if it has nothing to add. */
  readonly stack: StackState['headline'] | null
  /** Problems of the testbed, such as an unreachable host. */
  readonly warnings: readonly string[]
  readonly series: Series
  readonly regions: readonly RegionView[]
  readonly services: readonly ServiceState[]
  readonly links: readonly LinkState[]
  /** The faults, oldest first, including the healed ones, which the plots mark. */
  readonly faults: readonly FaultState[]
  /** Oldest first. */
  readonly outages: readonly OutageState[]
  /** The latest events, newest first. */
  readonly timeline: readonly TimelineEntry[]
  readonly drill: DrillState | null
  /** The command that has the world locked, such as `run region-loss`. */
  readonly busyWith: string | null
}

/** A line of `/api/live`. `ended` is the reason why the server stops. */
export type LiveMessage = { readonly state: DashboardState } | { readonly ended: string }

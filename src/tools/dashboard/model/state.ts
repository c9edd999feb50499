// The state that the server sends to the page. Times are the host's wall time in ms, and `null` means unknown.
import type { LiveDrill } from '#schema/live-drill.ts'
import type { Area, Region, Site } from '#schema/sites.ts'
import type { StackState } from '#schema/stack-state.ts'
import type { TimelineEvent } from '#schema/timeline.ts'

interface Steering {
  /** The regions that receive any of the area's writes and reads. */
  readonly writes: readonly string[]
  readonly reads: readonly string[]
  /** Such as `writes → a, reads → a 90% + b 10%`. */
  readonly summary: string
  /** The route, DNS answer or backend, followed by any traffic overrides. */
  readonly detail: string
}

export interface AreaState {
  /** The data set that the load refers to; null in a world with a single data set. */
  readonly dataSet: string | null
  /** Absent if the area is not steered. */
  readonly steering?: Steering | undefined
  readonly load: LoadState | null
}

/** The arrays have one element per second, ending at Unix time `endSecond`. A null element means no data. */
export interface LoadState {
  readonly running: boolean
  readonly endSecond: number
  readonly ok: readonly (number | null)[]
  readonly bad: readonly (number | null)[]
  readonly p99Ms: readonly (number | null)[]
  /** This and the next two fields cover the last five seconds. */
  readonly perSecond: number
  /** While no write is acknowledged, this is null until one fails, and then 0. */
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
  /** When the heal began; null while the fault is active. */
  readonly endedMs: number | null
  /** When the fault was first found missing from the ledger; null until the heal is complete. */
  readonly healedMs: number | null
}

type TimelineEntry = Omit<TimelineEvent, 'detail'> & { readonly atMs: number }

/** A drill process started by this dashboard. Displayed until the drill publishes its own state. */
export interface LaunchState {
  readonly runbook: string
  readonly sinceMs: number
  /** Null while it runs. */
  readonly ended: { readonly exitCode: number; readonly words: string } | null
}

export interface DashboardState extends StackState {
  readonly world: string
  readonly home: Region
  /** An external system has no map, and the dashboard cannot change it. */
  readonly isExternal?: boolean
  /** One line for each remote host. */
  readonly hosts: readonly string[]
  /** The operator commands that the stack supports. */
  readonly commands: readonly string[]
  /** An area that has the name of a region is inside that region. */
  readonly areas: Readonly<Record<Area, AreaState>>
  /** By `from>to`. */
  readonly links: Readonly<Record<string, LinkState>>
  readonly faults: Readonly<Record<string, FaultState>>
  /** Newest first. */
  readonly timeline: readonly TimelineEntry[]
  readonly drill: (LiveDrill & { readonly hasReport: boolean; readonly isAlive: boolean }) | null
  readonly launch: LaunchState | null
  /** The last lines of the watchdog's log. */
  readonly watchdog: readonly string[]
  /** The command that has the world locked, such as `run region-loss`. */
  readonly busyWith: string | null
}

/** A line of `/api/live`. `ended` is the reason why the server stops. */
export type LiveMessage = { readonly state: DashboardState } | { readonly ended: string }

export function linkKey(from: Site, to: Site): string {
  return `${from}>${to}`
}

// What the dashboard's looks have seen last, before anything is made of it.
import type { AgentStatus } from '#protocol/agent.ts'
import type { ControllerStatus } from '#protocol/controller.ts'
import { type DataSet, dataSetsOf, firstOf, homesOf } from '#protocol/data-set.ts'
import { areasOf, electorateOf, tableOf } from '#protocol/layout.ts'
import type { LiveDrill } from '#protocol/live-drill.ts'
import type { Area, Region } from '#protocol/sites.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { areasUsing } from '#protocol/users.ts'
import type { FenceState, LedgerEntry, LinksReply } from '#protocol/wan.ts'
import type { ContainerFacts, Target } from '#world/running-world.ts'
import { LoadSeries } from './load-series.ts'
import type { DataSetState, LaunchState } from './model/state.ts'

/** The last answer, or why there is none; null before the first look has ended. */
export type Seen<Value> = { readonly value: Value } | { readonly reason: string } | null

/** @param seen undefined: of a site that is not looked at */
export function answerIn<Value>(seen: Seen<Value> | undefined): Value | null {
  return seen != null && 'value' in seen ? seen.value : null
}

export interface AppSeen {
  readonly reads: { readonly status: number; readonly reason: string }
  readonly writes: { readonly status: number; readonly reason: string }
  readonly isPermitted: boolean
  readonly relayBehindMs: number | null
}

export interface Steering {
  readonly writes: Region | null
  readonly reads: Region | null
}

/** Load and steering of an area are shown for the first data set that it uses. */
export function dataSetShownFor(topology: Topology, area: Area): DataSet {
  const used = dataSetsOf(topology).find(({ home }) => areasUsing(topology, home, homesOf(topology)).includes(area))
  return used ?? firstOf(topology)
}

/** A fault of the ledger, kept for a while after it has gone. */
export interface FaultSeen {
  readonly entry: LedgerEntry
  readonly healedMs: number | null
}

export interface Observed {
  readonly world: string
  topology: Topology
  unreachable: string | null
  busyWith: string | null
  containers: readonly ContainerFacts[]
  /** Of the regions and areas that the world had at first: one with others needs a dashboard of its own. */
  readonly controllers: Record<Region, Seen<ControllerStatus>>
  /** From here on of the regions alone: a witness has no more than a controller. */
  readonly agents: Record<Region, Seen<AgentStatus>>
  readonly apps: Record<Region, Seen<AppSeen>>
  /** As `objectsBehindMs`; never seen in a world without attachments. */
  readonly objects: Record<Region, Seen<number>>
  readonly steering: Record<Area, Seen<Steering>>
  readonly loads: Record<Area, LoadSeries>
  /** By name; empty where there is one. */
  dataSets: Readonly<Record<string, DataSetState>>
  links: Seen<LinksReply>
  fence: Seen<FenceState>
  /** Containers that are stopped on purpose. */
  dormant: readonly Target[]
  /** Bits per second by directed link; empty before the second look. */
  traffic: ReadonlyMap<string, number>
  readonly faults: Map<string, FaultSeen>
  readonly events: Map<string, TimelineEvent>
  drill: LiveDrill | null
  drillHasReport: boolean
  drillIsAlive: boolean
  launch: LaunchState | null
  guard: readonly string[]
  /** Wall time of this host minus the world's monotonic clock, ms. Null before the clock was read. */
  clockOffsetMs: number | null
}

/** Before the first look. @param given null: nothing says it, and it is taken for the usual one */
export function nothingSeen(world: string, given: Topology | null = null): Observed {
  const topology = given ?? topologyShape.parse({})
  const { regions } = topology
  const areas = areasOf(topology)
  return {
    world,
    topology,
    unreachable: null,
    busyWith: null,
    containers: [],
    controllers: tableOf(electorateOf(topology), () => null),
    agents: tableOf(regions, () => null),
    apps: tableOf(regions, () => null),
    objects: tableOf(regions, () => null),
    steering: tableOf(areas, () => null),
    loads: tableOf(areas, () => new LoadSeries()),
    dataSets: {},
    links: null,
    fence: null,
    dormant: [],
    traffic: new Map(),
    faults: new Map(),
    events: new Map(),
    drill: null,
    drillHasReport: false,
    drillIsAlive: false,
    launch: null,
    guard: [],
    clockOffsetMs: null,
  }
}

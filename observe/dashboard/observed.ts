// The latest raw results of the dashboard's probes.
import type { AgentStatus } from '#protocol/agent.ts'
import type { ControllerStatus } from '#protocol/controller.ts'
import { type DataSet, dataSetsOf, builtInDataSet, homesOf } from '#protocol/data-set.ts'
import { areasOf, electorateOf, mapSites } from '#protocol/layout.ts'
import type { LiveDrill } from '#protocol/live-drill.ts'
import type { Area, Region } from '#protocol/sites.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { areasUsing } from '#protocol/users.ts'
import type { FenceState, LedgerEntry, LinksReply } from '#protocol/wan.ts'
import type { ContainerFacts, Target } from '#world/running-world.ts'
import { LoadSeries } from './load-series.ts'
import type { DataSetState, LaunchState } from './model/state.ts'

/** The last response or the reason for the last failure; null until the first probe completes. */
export type ProbeResult<Value> = { readonly value: Value } | { readonly reason: string } | null

/** Returns the value of a successful probe, or null. */
export function probeValue<Value>(result: ProbeResult<Value> | undefined): Value | null {
  return result != null && 'value' in result ? result.value : null
}

export interface AppObservation {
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
  return used ?? builtInDataSet(topology)
}

/** A ledger entry. It is kept for a while after the fault is healed. */
export interface TrackedFault {
  readonly entry: LedgerEntry
  readonly healedMs: number | null
}

export interface WorldObservations {
  readonly world: string
  topology: Topology
  unreachable: string | null
  busyWith: string | null
  containers: readonly ContainerFacts[]
  /** The sites in these tables are fixed at startup. A world recreated with different sites needs a new dashboard. */
  readonly controllers: Record<Region, ProbeResult<ControllerStatus>>
  /** Unlike `controllers`, the following tables exclude the witness. */
  readonly agents: Record<Region, ProbeResult<AgentStatus>>
  readonly apps: Record<Region, ProbeResult<AppObservation>>
  /** Attachment replication lag in ms. Not probed in a world without attachments. */
  readonly objects: Record<Region, ProbeResult<number>>
  readonly steering: Record<Area, ProbeResult<Steering>>
  readonly loads: Record<Area, LoadSeries>
  /** Data sets by name. Empty in a world with a single data set. */
  dataSets: Readonly<Record<string, DataSetState>>
  links: ProbeResult<LinksReply>
  fence: ProbeResult<FenceState>
  /** Containers that are stopped on purpose. */
  dormant: readonly Target[]
  /** Bits per second by directed link; empty before the second poll. */
  traffic: ReadonlyMap<string, number>
  readonly faults: Map<string, TrackedFault>
  readonly events: Map<string, TimelineEvent>
  drill: LiveDrill | null
  drillHasReport: boolean
  drillIsAlive: boolean
  launch: LaunchState | null
  watchdog: readonly string[]
  /** Wall time of this host minus the world's monotonic clock, ms. Null before the clock was read. */
  clockOffsetMs: number | null
}

/** @param worldTopology the world's topology, or null to use the default */
export function emptyObservations(world: string, worldTopology: Topology | null = null): WorldObservations {
  const topology = worldTopology ?? topologyShape.parse({})
  const { regions } = topology
  const areas = areasOf(topology)
  return {
    world,
    topology,
    unreachable: null,
    busyWith: null,
    containers: [],
    controllers: mapSites(electorateOf(topology), () => null),
    agents: mapSites(regions, () => null),
    apps: mapSites(regions, () => null),
    objects: mapSites(regions, () => null),
    steering: mapSites(areas, () => null),
    loads: mapSites(areas, () => new LoadSeries()),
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
    watchdog: [],
    clockOffsetMs: null,
  }
}

// The latest raw results of the dashboard's probes.
import type { HostEstimate } from '#schema/hosts.ts'
import { areasOf, mapSites } from '#schema/layout.ts'
import type { Area, Site } from '#schema/sites.ts'
import type { AgentStatus } from '#schema/steering/agent.ts'
import type { TimelineEvent } from '#schema/timeline.ts'
import type { Topology } from '#schema/topology.ts'
import type { LedgerEntry, LinksReply } from '#schema/wan.ts'
import { type ContainerFacts, includesTarget, type Target } from '#schema/service.ts'
import { listServices } from '#world/registry.ts'
import type { ContainerState, StackState } from '#schema/stack-state.ts'
import { LoadSeries } from './load-series.ts'
import type { DashboardState, LaunchState } from './model/state.ts'

export const pollMs = 700
export const slowPollMs = 3000

/** A ledger entry. It is kept for a while after the fault is healed. */
export interface TrackedFault {
  readonly entry: LedgerEntry
  readonly healedMs: number | null
}

export interface WorldObservations {
  readonly world: string
  topology: Topology
  stack: StackState | null
  /** The result of the health check, for a stack without its own `status`. */
  problems: readonly string[]
  unreachable: string | null
  busyWith: string | null
  containers: readonly ContainerFacts[]
  /** The areas are fixed at startup. A world recreated with different sites needs a new dashboard. */
  readonly loads: Record<Area, LoadSeries>
  /** The status of each area's steering agent; null if it did not respond. */
  readonly steering: Record<Area, AgentStatus | null>
  links: LinksReply | null
  hostEstimates?: Readonly<Record<string, HostEstimate>> | undefined
  /** Containers that are stopped on purpose. */
  dormant: readonly Target[]
  /** Bits per second by directed link; empty before the second poll. */
  traffic: ReadonlyMap<string, number>
  readonly faults: Map<string, TrackedFault>
  readonly events: Map<string, TimelineEvent>
  drill: DashboardState['drill']
  launch: LaunchState | null
  watchdog: readonly string[]
  /** Wall time of this host minus the world's monotonic clock, ms. Null before the clock was read. */
  clockOffsetMs: number | null
}

export function emptyObservations(world: string, topology: Topology): WorldObservations {
  return {
    world,
    topology,
    stack: null,
    problems: [],
    unreachable: null,
    busyWith: null,
    containers: [],
    loads: mapSites(areasOf(topology), () => new LoadSeries()),
    steering: {},
    links: null,
    dormant: [],
    traffic: new Map(),
    faults: new Map(),
    events: new Map(),
    drill: null,
    launch: null,
    watchdog: [],
    clockOffsetMs: null,
  }
}

/** Omits the testbed's pods and clients. */
export function stackContainersIn(
  observed: Pick<WorldObservations, 'topology' | 'containers' | 'dormant'>,
  site: Site,
): readonly ContainerState[] {
  const services = listServices(observed.topology).filter((each) => each.site === site && each.kind === 'stack')
  return observed.containers
    .filter((each) => includesTarget(services, each))
    .map((each) => ({
      service: each.service,
      state:
        ['exited', 'created'].includes(each.state) && includesTarget(observed.dormant, each) ? 'dormant' : each.state,
    }))
}

// Reduces the state to what clients see, for a blind game day. Every field is listed, so that a new one cannot leak.
import type { DashboardState, RegionView, ServiceState } from './model/state.ts'

export function concealState(state: DashboardState): DashboardState {
  const { world, label, hasContainers, clients, series, drill, busyWith } = state
  return {
    world,
    label,
    hasContainers,
    isBlind: true,
    clients,
    series,
    busyWith,
    // The drill is safe to show, because a blind game day publishes only the team's own steps.
    drill,
    stack: null,
    warnings: [],
    regions: state.regions.map(concealRegion),
    services: state.services.map(concealService),
    // Hide the links entirely, because a new link could reveal a failover.
    links: [],
    faults: [],
    outages: state.outages.map(({ sinceMs, durationMs, isEstimate }) => {
      return { sinceMs, durationMs, isEstimate, cause: null, diagnosis: [] }
    }),
    timeline: [],
  }
}

function concealRegion({ id, name }: RegionView): RegionView {
  return { id, name, role: 'unknown', failure: null, isDrained: null, isOnlyPrimary: false, caption: '', facts: [] }
}

function concealService({ id, label, region, isClient, state }: ServiceState): ServiceState {
  return { id, label, region, isClient, state: isClient ? state : 'unknown', role: null }
}

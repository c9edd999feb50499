// Converts raw observations of a world into the state that the dashboard displays.
import { regionsAffectedBy } from '#chaos/affected-regions.ts'
import { faultOf } from '#chaos/library.ts'
import { targetableServices } from '#chaos/proof/targets.ts'
import { dataSetsOf, describeStack } from '#extensions/registry.ts'
import { parseOrDefault } from '#schema/faults/fault-target.ts'
import type { TrafficOverrides } from '#schema/steering/agent.ts'
import { isRegion, loadAreasOf } from '#schema/topology/layout.ts'
import { sortByTime } from '#schema/nanoseconds.ts'
import { includesTarget, type Service, shortName, targetName } from '#schema/topology/service.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { hostStatuses } from '#world/remote-hosts/host-status.ts'
import { faultsOf } from './faults.ts'
import { linksOf } from './links.ts'
import type { DashboardState, LinkState, OutageState, RegionView, ServiceState, TimelineEntry } from './model/state.ts'
import { stateOfContainer, toWallMs, type WorldObservations } from './observed.ts'

const shownEvents = 40

export function composeState(observed: WorldObservations, wallMs: number): DashboardState {
  const { topology, stack, clients } = observed
  const offsetMs = observed.clockOffsetMs ?? 0
  const nowMs = wallMs - offsetMs
  const toWall = (atMs: number): number => Math.round(atMs + offsetMs)
  const headline = clients.stateAt(nowMs)
  const series = clients.series.view()
  const links = linksOf(observed)
  const services = targetableServices(topology).map((service) => serviceOf(observed, service))
  return {
    world: observed.world,
    label: stack?.label ?? describeStack(topology).label,
    hasContainers: !topology.hasNoContainers,
    isBlind: false,
    clients: { ...headline, sinceMs: headline.sinceMs === null ? null : toWall(headline.sinceMs) },
    stack: stack?.headline ?? null,
    warnings: warningsOf(observed),
    series: { ...series, loadStartMs: toWall(series.loadStartMs), startMs: toWall(series.startMs) },
    regions: regionsOf(observed, links),
    services: [...clientsOf(observed, nowMs), ...services],
    links,
    faults: faultsOf(observed, links),
    outages: outagesOf(observed).map((outage) => ({ ...outage, sinceMs: toWall(outage.sinceMs) })),
    timeline: timelineOf(observed),
    drill: observed.drill && { ...observed.drill, outages: undefined },
    busyWith: observed.busyWith,
  }
}

function warningsOf(observed: WorldObservations): readonly string[] {
  const { unreachable, hostEstimates, problems, ledger } = observed
  const hosts = hostStatuses(observed, unreachable === null ? hostEstimates : undefined)
  return [
    ...(unreachable === null ? [] : [`The WAN is not responding: ${unreachable}`]),
    ...hosts.flatMap(({ name, problem }) => (problem === null ? [] : `Host ${name} is unreachable: ${problem}`)),
    ...ledger.entries.flatMap(({ healFailure }) => (healFailure === undefined ? [] : `A heal failed: ${healFailure}`)),
    ...problems,
  ]
}

function clientsOf({ topology, clients }: WorldObservations, nowMs: number): readonly ServiceState[] {
  const areas = loadAreasOf(topology)
  return areas.map((area) => ({
    id: `client.${area}`,
    label: areas.length === 1 ? 'clients' : `clients ${area}`,
    region: null,
    isClient: true,
    state: clients.stateAt(nowMs, area).condition,
    role: null,
  }))
}

function serviceOf(observed: WorldObservations, service: Service): ServiceState {
  const { topology, containers, members } = observed
  const container = containers.find((candidate) => includesTarget([service], candidate))
  const role = members.find((member) => includesTarget([service], member))?.role
  let state = container === undefined ? 'unknown' : stateOfContainer(observed, container)
  if (state === 'running' && role === 'down') state = 'unresponsive'
  if (state === 'running' && container?.health === 'unhealthy') state = 'unhealthy'
  const hasRole = container?.state === 'running' && describeStack(topology).hasPrimary
  const region = service.site !== null && isRegion(topology, service.site) ? service.site : null
  return {
    id: targetName(service),
    label: region === null ? shortName(targetableServices(topology), service) : service.service,
    region,
    isClient: false,
    state,
    role: hasRole && (role === 'primary' || role === 'standby') ? role : null,
  }
}

/** The region's services, without those that are stopped on purpose. */
function awakeServicesIn(observed: WorldObservations, name: Region): readonly ServiceState[] {
  return targetableServices(observed.topology)
    .filter(({ site }) => site === name)
    .map((service) => serviceOf(observed, service))
    .filter(({ state }) => state !== 'dormant')
}

/**
 * Whether the region has failed. Its containers alone do not show that while a fault is being injected, or if they are
 * all stopped on purpose, as in a fenced region.
 */
function isRegionDead(observed: WorldObservations, name: Region): boolean {
  const { topology, ledger } = observed
  const takesRegion = (entry: LedgerEntry): boolean =>
    faultOf(topology, entry.kind).takesRegion === true && regionsAffectedBy(topology, entry).includes(name)
  if (ledger.entries.some((entry) => entry.healing !== true && parseOrDefault(() => takesRegion(entry), false)))
    return true
  const services = awakeServicesIn(observed, name)
  return services.length > 0 && services.every(({ state }) => ['exited', 'paused', 'dead'].includes(state))
}

/** Whether a fault cuts the network around the region. The links cannot show that if there is only one. */
function isPartitioned({ topology, ledger }: WorldObservations, name: Region): boolean {
  return ledger.entries.some(
    ({ kind, target, healing }) =>
      target === `region ${name}` && healing !== true && faultOf(topology, kind).cuts !== undefined,
  )
}

/** The operator's latest overrides. An agent that is cut off may still have earlier ones. */
function overridesOf({ steering }: WorldObservations): TrafficOverrides | undefined {
  const known = Object.values(steering).flatMap((agent) => agent?.traffic ?? [])
  return known.toSorted((left, right) => Number(BigInt(left.version) - BigInt(right.version))).at(-1)
}

function regionOf(observed: WorldObservations, name: Region, links: readonly LinkState[]): RegionView {
  const { stack, topology } = observed
  const id = `region ${name}`
  const services = awakeServicesIn(observed, name)
  const own = stack?.regions[name]
  const isFenced = topology.rebuildsFormerPrimary && name === topology.home && services.length === 0
  const best = (['primary', 'standby'] as const).find((role) => services.some((service) => service.role === role))
  const ownLinks = links.filter(({ from, to }) => from === id || to === id)
  const hasNoLink = ownLinks.length > 0 && ownLinks.every(({ condition }) => condition === 'down')
  const isCause = isPartitioned(observed, name) || (ownLinks.length > 1 && !isFenced)
  let failure: RegionView['failure'] = hasNoLink && isCause ? 'cut off' : null
  if (isRegionDead(observed, name)) failure = 'down'
  const role = failure === 'down' || isFenced ? 'down' : (own?.role ?? best ?? 'no data')
  return {
    id,
    name,
    role,
    failure,
    isDrained: overridesOf(observed)?.drained.includes(name) ?? null,
    isOnlyPrimary: role === 'primary' && dataSetsOf(topology).length === 1,
    caption: isFenced || own?.fenced === true ? 'fenced' : (own?.caption ?? ''),
    facts: own?.facts ?? [],
  }
}

function regionsOf(observed: WorldObservations, links: readonly LinkState[]): readonly RegionView[] {
  const regions = observed.topology.regions.map((name) => regionOf(observed, name, links))
  const hasRivals = regions.filter(({ role }) => role === 'primary').length > 1
  return hasRivals ? regions.map((region) => ({ ...region, isOnlyPrimary: false })) : regions
}

/** The drill's measurement of an outage replaces the estimate. Times are on the world's clock. */
function outagesOf({ drill, clients }: WorldObservations): readonly OutageState[] {
  const published = drill?.drill === clients.drill ? (drill.outages ?? []) : []
  const measured = published.map(({ t0Ns, ...rest }) => ({ ...rest, sinceMs: Number(t0Ns) / 1e6, isEstimate: false }))
  const endOf = ({ sinceMs, durationMs }: OutageState): number => sinceMs + durationMs
  const estimates = clients
    .endedOutages()
    .filter((estimate) => measured.every((other) => other.sinceMs > endOf(estimate) || endOf(other) < estimate.sinceMs))
  return [...measured, ...estimates].sort((left, right) => left.sinceMs - right.sinceMs)
}

function timelineOf(observed: WorldObservations): readonly TimelineEntry[] {
  const latest = sortByTime([...observed.events.values()]).slice(-shownEvents)
  return latest.toReversed().map(({ atNs, source, site, kind, reason }) => ({
    atMs: toWallMs(observed, atNs),
    source: source === site ? source : `${source}.${site}`,
    kind,
    text: reason,
  }))
}

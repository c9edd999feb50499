// Converts raw observations of a world into the state that the dashboard displays.
import type { AgentStatus } from '#protocol/agent.ts'
import { dataSetsOf } from '#protocol/data-set.ts'
import { lsnToBigInt } from '#protocol/epoch.ts'
import { siteKeys, mapSites } from '#protocol/layout.ts'
import type { LinksReply } from '#protocol/wan.ts'
import type { Area, Region, Site } from '#protocol/sites.ts'
import { describeRecoveryLevel } from '#protocol/patterns/patterns.ts'
import { includesTarget } from '#world/view/sizes.ts'
import { currentEpoch } from '#world/view/conditions.ts'
import { headlineOf } from './headline.ts'
import { linkKey } from './model/state.ts'
import type { AreaState, DashboardState, LinkState, RegionState, TimelineEntry } from './model/state.ts'
import { probeValue, dataSetShownFor, type WorldObservations } from './observed.ts'

const shownEvents = 150

export function composeState(observed: WorldObservations, nowMs: number): DashboardState {
  const epoch = epochOf(observed)
  const primary = epoch?.state === 'active' ? epoch.primary : null
  const primaryAgent = primary === null ? null : probeValue(observed.agents[primary])
  const state: Omit<DashboardState, 'headline'> = {
    world: observed.world,
    topology: {
      pattern: observed.topology.pattern,
      level: describeRecoveryLevel(observed.topology),
      commit: observed.topology.commit,
      steering: observed.topology.steering,
      home: observed.topology.home,
    },
    unreachable: observed.unreachable,
    epoch,
    witness: witnessOf(observed),
    regions: mapSites(siteKeys(observed.agents), (region) =>
      regionOf(observed, region, epoch?.primary ?? null, primaryAgent),
    ),
    dataSets: observed.dataSets,
    areas: mapSites(siteKeys(observed.loads), (area) => areaOf(observed, area, nowMs)),
    links: linksOf(observed),
    fenceDevice: probeValue(observed.fence)?.broken ?? 'works',
    faults: faultsOf(observed),
    timeline: timelineOf(observed),
    drill:
      observed.drill === null
        ? null
        : { ...observed.drill, hasReport: observed.drillHasReport, isAlive: observed.drillIsAlive },
    launch: observed.launch,
    watchdog: observed.watchdog,
    busyWith: observed.busyWith,
  }
  return { ...state, headline: headlineOf(state) }
}

function epochOf(observed: WorldObservations): DashboardState['epoch'] {
  const regions = siteKeys(observed.controllers)
  const controllers = mapSites(regions, (region) => probeValue(observed.controllers[region]))
  const current = currentEpoch({ controllers })
  if (current === null) return null
  const leader = regions.find(
    (region) => controllers[region]?.holdsEpoch === true && controllers[region].epoch?.epoch === current.epoch,
  )
  return {
    number: current.epoch,
    state: current.state,
    primary: current.primary,
    owner: current.owner,
    holder: leader ?? null,
  }
}

function containersOf(observed: WorldObservations, site: Site): RegionState['containers'] {
  return observed.containers
    .filter((each) => each.site === site)
    .map((each) => ({
      service: each.service,
      state: each.state === 'exited' && includesTarget(observed.dormant, each) ? 'dormant' : each.state,
    }))
}

function regionOf(
  observed: WorldObservations,
  region: Region,
  primary: Region | null,
  primaryAgent: AgentStatus | null,
): RegionState {
  const app = probeValue(observed.apps[region])
  const why =
    app === null ? null : region === primary && app.writes.status !== 200 ? app.writes.reason : app.reads.reason
  const ready = { 200: 'ready', 203: 'stale' } as const
  return {
    designedRole:
      observed.containers.find((each) => each.site === region && each.service === 'postgres')?.failoverRole ?? null,
    role: primary === null ? 'unknown' : region === primary ? 'primary' : 'standby',
    containers: containersOf(observed, region),
    controller: controllerOf(observed, region),
    postgres: postgresOf(observed, region, primary, primaryAgent),
    app: {
      reads: app === null ? 'unknown' : (ready[app.reads.status as 200 | 203] ?? 'not-ready'),
      writes: app === null ? 'unknown' : app.writes.status === 200 ? 'ready' : 'not-ready',
      why,
      permit: app === null ? 'unknown' : app.isPermitted ? 'valid' : 'none',
    },
    relayBehindMs: app?.relayBehindMs ?? null,
    ...(observed.topology.attachments ? { objectsBehindMs: probeValue(observed.objects[region]) } : {}),
    fenced: probeValue(observed.links)?.fenced.includes(region) ?? false,
  }
}

function witnessOf(observed: WorldObservations): DashboardState['witness'] {
  const { witness: name } = observed.topology
  return name === null
    ? null
    : { name, containers: containersOf(observed, name), controller: controllerOf(observed, name) }
}

function controllerOf(observed: WorldObservations, region: Region): RegionState['controller'] {
  const status = probeValue(observed.controllers[region])
  const leader = Object.values(observed.controllers)
    .map((each) => probeValue(each)?.etcd.leader ?? null)
    .find((each) => each !== null)
  const etcd =
    status === null ? 'unknown' : !status.etcd.reachable ? 'unreachable' : leader === region ? 'leader' : 'member'
  return {
    answers: status !== null,
    holdsEpoch: status?.holdsEpoch ?? false,
    busy: status?.busy ?? null,
    etcd,
    suspects: status?.suspects.map((each) => `${each.region}: ${each.why}`) ?? [],
  }
}

function postgresOf(
  observed: WorldObservations,
  region: Region,
  primary: Region | null,
  primaryAgent: AgentStatus | null,
): RegionState['postgres'] {
  const agent = probeValue(observed.agents[region])
  return {
    answers: agent !== null,
    state:
      agent === null
        ? 'unknown'
        : !agent.consistent
          ? 'incomplete'
          : agent.empty
            ? 'disk lost'
            : !agent.responsive
              ? 'not responding'
              : agent.state,
    promised: agent?.promised ?? null,
    following: agent?.streaming === true ? agent.following : null,
    lagBytes: region === primary ? null : lagOf(region, primaryAgent, agent),
  }
}

/** Returns the lag in bytes. Prefers the standby's position as reported by the primary over the standby's own report. */
function lagOf(region: Region, primary: AgentStatus | null, standby: AgentStatus | null): number | null {
  const end = primary?.position?.lsn ?? null
  const flushed = primary?.followers.find((each) => each.region === region)?.flushLsn ?? standby?.position?.lsn ?? null
  if (end === null || flushed === null) return null
  const lag = Number(lsnToBigInt(end) - lsnToBigInt(flushed))
  // The positions are read at different times, so the difference can be negative.
  return Math.max(0, lag)
}

function areaOf(observed: WorldObservations, area: Area, nowMs: number): AreaState {
  const steering = probeValue(observed.steering[area])
  const series = observed.loads[area]
  const offsetMs = observed.clockOffsetMs
  const dataSet = dataSetsOf(observed.topology).length === 1 ? null : dataSetShownFor(observed.topology, area).name
  if (offsetMs === null || series === undefined)
    return { dataSet, containers: containersOf(observed, area), writesTo: null, readsTo: null, load: null }
  const view = series.view(BigInt(Math.round((nowMs - offsetMs) * 1e6)))
  const { endSecond, ackedNs, ...metrics } = view
  return {
    dataSet,
    containers: containersOf(observed, area),
    writesTo: steering?.writes ?? null,
    readsTo: steering?.reads ?? null,
    load: {
      running: series.running,
      inFlight: series.inFlight,
      endSecond: Math.round(endSecond + offsetMs / 1000),
      ...metrics,
      ackedAtMs: ackedNs === null ? null : Math.round(Number(ackedNs / 1000n) / 1000 + offsetMs),
    },
  }
}

function linksOf(observed: WorldObservations): DashboardState['links'] {
  const reply = probeValue(observed.links)
  if (reply === null) return {}
  const sites: readonly Site[] = [...siteKeys(observed.controllers), ...siteKeys(observed.loads)]
  const links: Record<string, LinkState> = {}
  for (const from of sites)
    for (const to of sites) {
      if (from === to) continue
      // The base layer's delay is the normal state, not a degradation.
      const isDelayed = reply.layers.some(
        (each) =>
          each.id !== 'base' && each.set.delayMs !== undefined && each.from.includes(from) && each.to.includes(to),
      )
      const classes = reply.effective.filter((each) => each.from === from && each.to === to)
      const isFenced = reply.fenced.some((site) => site === from || site === to)
      links[linkKey(from, to)] = {
        ...conditionOf(classes, isDelayed, isFenced),
        bitsPerSecond: observed.traffic.size === 0 ? null : roughly(observed.traffic.get(linkKey(from, to)) ?? 0),
      }
    }
  return links
}

/** Rounds to two significant digits, so that noise does not cause an update every second. */
function roughly(value: number): number {
  return value === 0 ? 0 : Number(value.toPrecision(2))
}

type EffectiveLink = LinksReply['effective'][number]

function conditionOf(
  classes: readonly EffectiveLink[],
  isDelayed: boolean,
  isFenced: boolean,
): Omit<LinkState, 'bitsPerSecond'> {
  const delayMs = Math.max(0, ...classes.map((each) => each.delayMs))
  if (isFenced) return { condition: 'fenced', delayMs, note: 'cut by the fence device' }
  const down = classes.filter((each) => !each.up)
  if (classes.length > 0 && down.length === classes.length) return { condition: 'down', delayMs, note: 'cut' }
  const notes = [
    ...(down.length > 0 ? [`cut for ${down.map((each) => each.class).join(', ')}`] : []),
    ...(isDelayed ? [`delay ${delayMs} ms`] : []),
    ...percentNote('loss', classes, (each) => each.loss),
    ...percentNote('jitter', classes, (each) => each.jitter),
    ...percentNote('reorder', classes, (each) => each.reorder),
    ...slowest(classes),
  ]
  return notes.length === 0
    ? { condition: 'up', delayMs, note: null }
    : { condition: 'degraded', delayMs, note: notes.join(', ') }
}

function percentNote(
  word: string,
  classes: readonly EffectiveLink[],
  value: (each: EffectiveLink) => number,
): readonly string[] {
  const max = Math.max(0, ...classes.map(value))
  return max === 0 ? [] : [`${word} ${Math.round(max * 100)} %`]
}

function slowest(classes: readonly EffectiveLink[]): readonly string[] {
  const limited = classes.map((each) => each.bandwidthBps).filter((each) => each > 0)
  return limited.length === 0 ? [] : [`at most ${formatBits(Math.min(...limited))}`]
}

function formatBits(bits: number): string {
  if (bits >= 1e6) return `${bits / 1e6} Mbit/s`
  return bits >= 1e3 ? `${bits / 1e3} kbit/s` : `${bits} bit/s`
}

function wallMs(observed: WorldObservations, ns: string): number {
  return Math.round(Number(BigInt(ns) / 1000n) / 1000 + (observed.clockOffsetMs ?? 0))
}

function faultsOf(observed: WorldObservations): DashboardState['faults'] {
  return Object.fromEntries(
    [...observed.faults].map(([id, { entry, healedMs }]) => [
      id,
      {
        kind: entry.kind,
        target: entry.target,
        drill: entry.drill,
        sinceMs: wallMs(observed, entry.injectedNs),
        untilMs: wallMs(observed, entry.expiresNs),
        healedMs,
      },
    ]),
  )
}

function timelineOf(observed: WorldObservations): DashboardState['timeline'] {
  const latest = [...observed.events]
    .toSorted(([, left], [, right]) => (BigInt(left.atNs) < BigInt(right.atNs) ? -1 : 1))
    .slice(-shownEvents)
  const hasSeveral = dataSetsOf(observed.topology).length > 1
  return Object.fromEntries(
    latest.map(([key, event]): [string, TimelineEntry] => [
      key,
      {
        atMs: wallMs(observed, event.atNs),
        source: event.source,
        site: event.site,
        kind: event.kind,
        dataSet: hasSeveral ? (event.dataSet ?? null) : null,
        epoch: event.epoch ?? null,
        reason: event.reason,
      },
    ]),
  )
}

// Converts raw observations of a world into the state that the dashboard displays.
import { isRemoteArea, mapSites, siteKeys, sitesOf } from '#schema/layout.ts'
import { sortByTime } from '#schema/nanoseconds.ts'
import type { LinksReply } from '#schema/wan.ts'
import type { Area } from '#schema/sites.ts'
import { describeOverrides } from '#schema/steering/commands.ts'
import { describeRoute } from '#world/steering/traffic.ts'
import { describeHost, hostStatuses } from '#world/swarm/host-status.ts'
import { supportedCommands } from '#harness/registry.ts'
import { type AreaState, type DashboardState, linkKey, type LinkState } from './model/state.ts'
import type { WorldObservations } from './observed.ts'
import { dataSetShownFor, defaultStackState } from './stack-status.ts'
import { formatBits } from './model/format.ts'

type Headline = DashboardState['headline']

const shownEvents = 80

export function composeState(observed: WorldObservations, nowMs: number): DashboardState {
  const stack = observed.stack ?? defaultStackState(observed, null)
  const hosts = hostStatuses(observed, observed.unreachable === null ? observed.hostEstimates : undefined)
  const [lost] = hosts.flatMap(({ name, problem }): Headline[] =>
    problem === null ? [] : [{ tone: 'trouble', text: `Host ${name} is unreachable`, detail: problem }],
  )
  return {
    ...stack,
    headline: headlineOf(observed, lost ?? stack.headline),
    hosts: hosts.map((host) => `Host ${host.name} (${host.sites.join(', ')}): ${describeHost(host)}`),
    world: observed.world,
    home: observed.topology.home,
    isExternal: observed.topology.external !== undefined,
    commands: supportedCommands(observed.topology),
    areas: mapSites(siteKeys(observed.loads), (area) => ({
      ...routeOf(observed, area, dataSetShownFor(observed, area)),
      load: loadOf(observed, area, nowMs),
    })),
    links: linksOf(observed),
    faults: faultsOf(observed),
    timeline: timelineOf(observed),
    drill: observed.drill,
    launch: observed.launch,
    watchdog: observed.watchdog,
    busyWith: observed.busyWith,
  }
}

/** Adds the state of the WAN and the active faults to the stack's own headline. */
function headlineOf({ unreachable, faults }: WorldObservations, own: Headline): Headline {
  if (unreachable !== null) return { tone: 'trouble', text: 'The WAN is not responding', detail: unreachable }
  const unhealed = [...faults.values()].flatMap(({ entry, healedMs }) => (healedMs === null ? entry : []))
  const active = unhealed.filter(({ healing }) => healing !== true)
  const first = active[0] ?? unhealed[0]
  if (first === undefined || own.tone === 'moving' || own.tone === 'unknown') return own
  const described = `${active.length === 0 ? 'healing ' : ''}${first.kind} of ${first.target}`
  const broken = active.length > 1 ? `${active.length} faults are active` : described
  return { tone: 'trouble', text: own.text, detail: own.tone === 'calm' ? broken : `${broken} · ${own.detail}` }
}

function routeOf(
  { topology, steering }: WorldObservations,
  area: Area,
  dataSet: string | null,
): Omit<AreaState, 'load'> {
  if (topology.steering === undefined || !isRemoteArea(topology, area)) return { dataSet }
  const status = steering[area]
  const route = dataSet === null ? Object.values(status?.routes ?? {})[0] : status?.routes[dataSet]
  if (!status || !route) return { dataSet, steering: { writes: [], reads: [], summary: 'route unknown', detail: '' } }
  const [writes, reads] = [Object.keys(route.writes), Object.keys(route.reads)]
  const detail = [route.detail, describeOverrides(status.traffic)].filter(Boolean).join(' · ')
  return { dataSet, steering: { writes, reads, summary: describeRoute(route), detail } }
}

function loadOf({ loads, clockOffsetMs: offsetMs }: WorldObservations, area: Area, nowMs: number): AreaState['load'] {
  const series = loads[area]
  if (offsetMs === null || series === undefined) return null
  const { endSecond, ackedNs, ...metrics } = series.view(BigInt(Math.round((nowMs - offsetMs) * 1e6)))
  return {
    running: series.running,
    endSecond: Math.round(endSecond + offsetMs / 1000),
    ...metrics,
    ackedAtMs: ackedNs === null ? null : Math.round(Number(ackedNs / 1000n) / 1000 + offsetMs),
  }
}

function linksOf(observed: WorldObservations): DashboardState['links'] {
  const reply = observed.links
  if (reply === null) return {}
  const sites = sitesOf(observed.topology)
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
  const notes: string[] = []
  if (down.length > 0) notes.push(`cut for ${down.map((link) => link.class).join(', ')}`)
  if (isDelayed) notes.push(`delay ${delayMs} ms`)
  for (const setting of ['loss', 'jitter', 'reorder'] as const) {
    const max = Math.max(0, ...classes.map((link) => link[setting]))
    if (max > 0) notes.push(`${setting} ${Math.round(max * 100)} %`)
  }
  const limits = classes.map(({ bandwidthBps }) => bandwidthBps).filter((limit) => limit > 0)
  if (limits.length > 0) notes.push(`at most ${formatBits(Math.min(...limits))}`)
  return notes.length === 0
    ? { condition: 'up', delayMs, note: null }
    : { condition: 'degraded', delayMs, note: notes.join(', ') }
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
        endedMs: entry.healingNs === undefined ? healedMs : wallMs(observed, entry.healingNs),
        healedMs,
      },
    ]),
  )
}

function timelineOf(observed: WorldObservations): DashboardState['timeline'] {
  const latest = sortByTime([...observed.events.values()]).slice(-shownEvents)
  return latest.toReversed().map(({ detail: _detail, ...event }) => ({ ...event, atMs: wallMs(observed, event.atNs) }))
}

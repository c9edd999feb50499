// The map: sites, links with their state and traffic, and where each area's writes and reads go.
import { h, type ComponentChild } from 'preact'
import { isCold } from '../model/dormant.ts'
import { formatBits, formatBytes } from '../model/format.ts'
import {
  type Box,
  linkLine,
  mapGeometry,
  type LinkLine,
  type MapGeometry,
  type MapShape,
} from '../model/map-geometry.ts'
import type { AreaState, DashboardState, LinkState, RegionState } from '../model/state.ts'

/** Traffic below this rate is only heartbeats and health checks, so the link is shown as idle. */
const busyBitsPerSecond = 20_000

export function mapView(state: DashboardState, shape: MapShape): readonly ComponentChild[] {
  const geometry = mapGeometry(shape, Object.keys(state.regions), Object.keys(state.areas))
  const links = Object.entries(state.links)
  const picture = h(
    'svg',
    {
      viewBox: `0 0 ${geometry.width} ${geometry.height}`,
      role: 'img',
      'aria-label': describe(state),
      class: `map ${shape}`,
    },
    h('g', {}, ...links.map(([key, link]) => linkView(geometry, state, key, link))),
    h('g', {}, ...links.map(([key, link]) => linkMark(geometry, key, link))),
    h('g', {}, ...labels(geometry, state)),
    h('g', {}, ...Object.entries(state.areas).map(([area, each]) => areaView(geometry.sites.get(area), area, each))),
    h(
      'g',
      {},
      ...Object.entries(state.regions).map(([region, each]) =>
        regionView(geometry.sites.get(region), state, region, each),
      ),
    ),
  )
  return [
    h('h2', { id: 'map-title', class: 'quiet' }, 'Sites and links'),
    picture,
    legend(),
    witnessLine(state),
    unhealthyLinks(state),
  ]
}

/** Splits a link key into its source and destination sites. */
function ends(key: string): readonly [string, string] {
  const [from = '', to = ''] = key.split('>')
  return [from, to]
}

/** Describes the map for screen readers. */
function describe(state: DashboardState): string {
  const roles = Object.entries(state.regions).map(
    ([region, each]) => `region ${region} is ${roleOf(state, region, each)}`,
  )
  const steering = Object.entries(state.areas).map(
    ([area, each]) => `${area} writes to ${each.writesTo ?? 'no region'} and reads from ${each.readsTo ?? 'no region'}`,
  )
  const broken = Object.entries(state.links).filter(([, link]) => link.condition !== 'up')
  const links = broken.length === 0 ? 'every link is up' : `${broken.length} directed links are cut or degraded`
  return `Map: ${[...roles, ...steering, links].join('; ')}.`
}

function isDown(region: RegionState): boolean {
  return region.containers.length > 0 && region.containers.every((each) => each.state !== 'running')
}

/** Returns the data sets for which the region is primary. Always empty in a world with a single data set. */
function primaryFor({ dataSets }: DashboardState, region: string): readonly string[] {
  return Object.entries(dataSets).flatMap(([name, { primary }]) => (primary === region ? [name] : []))
}

function roleOf(state: DashboardState, region: string, each: RegionState): string {
  if (isDown(each)) return 'down'
  return primaryFor(state, region).length > 0 ? 'primary' : each.role
}

function isBetweenRegions({ ends }: LinkLine): boolean {
  return ends.every(({ isRegion }) => isRegion)
}

/** Null for a link that is not drawn. */
function shownLine(geometry: MapGeometry, key: string, link: LinkState): LinkLine | null {
  const line = linkLine(geometry, ...ends(key))
  // Links between client areas carry no traffic, so they are hidden unless degraded.
  return line?.ends.some(({ isRegion }) => isRegion) === true || link.condition === 'degraded' ? line : null
}

function linkView(geometry: MapGeometry, state: DashboardState, key: string, link: LinkState): ComponentChild {
  const line = shownLine(geometry, key, link)
  if (line === null) return null
  const [from, to] = ends(key)
  const [, area] = Object.entries(state.areas).find(([name]) => name === from) ?? []
  const writes = area?.writesTo === to
  const reads = area?.readsTo === to
  const classes = ['link', link.condition, isBetweenRegions(line) ? 'between' : 'reach']
  if (writes) classes.push('writes')
  else if (reads) classes.push('reads')
  const bits = link.bitsPerSecond ?? 0
  const isBusy = bits > busyBitsPerSecond && (link.condition === 'up' || link.condition === 'degraded')
  return h(
    'g',
    { key, 'data-link': key, 'data-condition': link.condition },
    h('title', {}, `${from} to ${to}: ${link.note ?? 'up'}, ${link.delayMs} ms, ${formatBits(link.bitsPerSecond)}`),
    h('path', { d: line.path, class: classes.join(' ') }),
    isBusy ? h('path', { d: line.path, class: `flow ${bits > busyBitsPerSecond * 10 ? 'much' : ''}` }) : null,
  )
}

/** Marks a cut or fenced link with a cross. */
function linkMark(geometry: MapGeometry, key: string, link: LinkState): ComponentChild {
  const line = shownLine(geometry, key, link)
  if (line === null || (link.condition !== 'down' && link.condition !== 'fenced')) return null
  const { x, y } = line.middle
  const arm = isBetweenRegions(line) ? 8 : 5
  const d = `M${x - arm} ${y - arm}L${x + arm} ${y + arm}M${x + arm} ${y - arm}L${x - arm} ${y + arm}`
  return h('path', { key: `x ${key}`, d, class: 'cross' })
}

/** Labels each link between regions with its delay and its total traffic in both directions. */
function labels(geometry: MapGeometry, state: DashboardState): readonly ComponentChild[] {
  if (!geometry.showsLabels) return []
  return Object.entries(state.links).map(([key, link]) => {
    const [from, to] = ends(key)
    const line = linkLine(geometry, from, to)
    if (line === null || !isBetweenRegions(line) || from > to) return null
    const back = state.links[`${to}>${from}`]
    if (link.condition === 'down' || link.condition === 'fenced') return null
    const [start, end] = line.ends
    // Place the label above a horizontal link, and beside any other.
    const side = start.y === end.y ? 0 : start.x < end.x ? -64 : 64
    const { x, y } = { x: line.middle.x + side, y: line.middle.y + (side === 0 ? -26 : 14) }
    return h(
      'g',
      { key: `l ${key}` },
      h('text', { x, y, class: 'label' }, `${Math.round(Math.max(link.delayMs, back?.delayMs ?? 0))} ms`),
      h(
        'text',
        { x, y: y + 15, class: 'label' },
        formatBits(link.bitsPerSecond === null ? null : link.bitsPerSecond + (back?.bitsPerSecond ?? 0)),
      ),
    )
  })
}

function areaView(box: Box | undefined, area: string, state: AreaState): ComponentChild {
  if (box === undefined) return null
  const { x, y, width, height } = box
  const load = state.load
  const bad = load?.running === true && (load.successShare ?? 1) < 0.999
  const rate = load?.running === true ? `${load.perSecond.toFixed(0)}/s` : 'no load'
  return h(
    'g',
    {
      key: area,
      class: `site area ${bad ? 'bad' : ''}`,
      transform: `translate(${x - width / 2} ${y - height / 2})`,
    },
    h('rect', { width, height, rx: height / 2 }),
    h('text', { x: width / 2, y: 27, class: 'name' }, area.toUpperCase()),
    h('text', { x: width / 2, y: 46, class: 'small' }, rate),
  )
}

function regionView(box: Box | undefined, state: DashboardState, region: string, each: RegionState): ComponentChild {
  if (box === undefined) return null
  const { x, y, width, height } = box
  const role = roleOf(state, region, each)
  const narrow = width < 190
  // Postgres and app status cover only the first data set, so they would be misleading if there are several.
  const hasSeveral = Object.keys(state.dataSets).length > 0
  const [first, second] = hasSeveral ? dataSetLines(state, region) : [postgresLabel(each), appLabel(each, narrow)]
  const dotsApart = Math.min(16, (width - 36) / Math.max(1, each.containers.length - 1))
  const isLeader = state.epoch?.holder === region
  return h(
    'g',
    {
      key: region,
      'data-region': region,
      'data-role': role,
      class: `site region ${role} ${each.fenced ? 'fenced' : ''}`,
      transform: `translate(${x - width / 2} ${y - height / 2})`,
    },
    h('rect', { width, height, rx: 12 }),
    h('text', { x: 16, y: 42, class: 'letter' }, region.toUpperCase()),
    h(
      'text',
      { x: 50, y: narrow ? 27 : 28, class: 'role' },
      each.fenced && role !== 'down' ? 'FENCED OFF' : role.toUpperCase(),
    ),
    h(
      'text',
      { x: 50, y: 44, class: 'small left' },
      hasSeveral ? '' : epochLabel(state, region, each, isLeader, narrow),
    ),
    h('text', { x: 16, y: 68, class: 'small left' }, first),
    h('text', { x: 16, y: 86, class: 'small left' }, second),
    h(
      'g',
      { transform: 'translate(16 98)' },
      ...each.containers.map((container, index) => containerDot(container, index * dotsApart)),
    ),
  )
}

/** Returns two label lines: the data sets for which the region is primary, and whether they accept writes. */
function dataSetLines(state: DashboardState, region: string): readonly [string, string] {
  const own = primaryFor(state, region)
  if (own.length === 0) return ['standby only', '']
  const writing = own.filter((name) => state.dataSets[name]?.takesWrites).length
  return [
    own.length === 1 ? `of ${own[0]}` : `of ${own.length} data sets`,
    writing === own.length ? 'accepts writes' : writing === 0 ? 'accepts no writes' : 'accepts some writes',
  ]
}

function epochLabel(
  state: DashboardState,
  region: string,
  each: RegionState,
  isLeader: boolean,
  narrow: boolean,
): string {
  if (each.controller.busy !== null) return `${each.controller.busy}…`
  if (state.epoch?.primary === region)
    return `epoch ${state.epoch.number}${isLeader ? (narrow ? ', lead' : ', leader') : ''}`
  if (isLeader) return 'epoch leader'
  return each.designedRole === 'primary' && each.role !== 'primary' ? 'home' : ''
}

function postgresLabel(each: RegionState): string {
  const { answers, state, lagBytes } = each.postgres
  if (isCold(each)) return 'backups only'
  if (!answers) return 'Postgres unreachable'
  if (state !== 'standby' || lagBytes === null) return `Postgres ${state}`
  return lagBytes < 16_384 ? 'Postgres in sync' : `Postgres lags ${formatBytes(lagBytes)}`
}

function appLabel(each: RegionState, narrow: boolean): string {
  const { writes, reads, permit } = each.app
  if (each.containers.some(({ state }) => state === 'dormant')) return 'app is dormant'
  if (reads === 'unknown') return 'app unreachable'
  const does =
    writes === 'ready'
      ? 'writes, reads'
      : reads === 'ready'
        ? 'reads'
        : reads === 'stale'
          ? 'stale reads'
          : 'serves nothing'
  if (narrow) return does
  return `${does} · ${permit === 'valid' ? 'permit' : 'no permit'}`
}

function containerDot(container: RegionState['containers'][number], x: number): ComponentChild {
  return h(
    'rect',
    { x, y: 0, width: 10, height: 10, rx: 2, class: `container ${container.state}` },
    h('title', {}, `${container.service}: ${container.state}`),
  )
}

function legend(): ComponentChild {
  const item = (name: string, text: string): ComponentChild =>
    h(
      'li',
      {},
      h(
        'svg',
        { viewBox: '0 0 30 10', class: 'sample', 'aria-hidden': 'true' },
        h('path', { d: 'M1 5H29', class: `link ${name}` }),
      ),
      text,
    )
  return h(
    'ul',
    { class: 'legend', 'aria-label': 'Legend' },
    item('reach up writes', 'writes go here'),
    item('reach up reads', 'reads go here'),
    item('between degraded', 'degraded'),
    item('between down', 'cut'),
  )
}

/** The witness is described below the map instead of on it, because it serves no clients. */
function witnessLine({ witness, epoch }: DashboardState): ComponentChild {
  if (witness === null) return null
  const { name, containers, controller } = witness
  const dead = containers.filter((each) => each.state !== 'running').map((each) => each.service)
  const doing = controller.busy ?? (epoch?.holder === name ? 'epoch leader' : `etcd ${controller.etcd}`)
  const text = dead.length > 0 ? `${dead.join(' and ')} down` : controller.answers ? doing : 'not responding'
  return h('p', { class: 'quiet' }, `Witness ${name.toUpperCase()} votes and holds no data: ${text}.`)
}

/** Lists cut and degraded links. The two directions of a link are merged if their state is the same. */
function unhealthyLinks(state: DashboardState): ComponentChild {
  const lines = new Map<string, string[]>()
  for (const [key, link] of Object.entries(state.links)) {
    if (link.condition === 'up') continue
    const [from, to] = ends(key)
    const back = state.links[`${to}>${from}`]
    if (back?.note === link.note && from > to) continue
    const text = link.note ?? link.condition
    const pair = back?.note === link.note ? `${from} ↔ ${to}` : `${from} → ${to}`
    lines.set(text, [...(lines.get(text) ?? []), pair])
  }
  return h(
    'ul',
    { class: 'links' },
    ...[...lines].map(([text, pairs]) => h('li', {}, h('strong', {}, text), ` ${pairs.join(', ')}`)),
  )
}

// The map: sites, links with their state and traffic, and where each area's writes and reads go.
import type { ComponentChild } from 'preact'
import {
  type Box,
  linkLine,
  type LinkLine,
  mapGeometry,
  type MapGeometry,
  type MapShape,
} from '../model/map-geometry.ts'
import type { RegionState } from '#schema/stack-state.ts'
import { formatBits, formatDelays } from '../model/format.ts'
import type { AreaState, DashboardState, LinkState } from '../model/state.ts'

/** Traffic below this rate is only heartbeats and health checks, so the link is shown as idle. */
const busyBitsPerSecond = 20_000

export function mapView(state: DashboardState, shape: MapShape): readonly ComponentChild[] {
  const remote = Object.entries(state.areas).filter(([area]) => !Object.hasOwn(state.regions, area))
  const names = remote.map(([area]) => area)
  const geometry = mapGeometry(shape, Object.keys(state.regions), names)
  const links = Object.entries(state.links)
  const picture = (
    <svg
      viewBox={`0 0 ${geometry.width} ${geometry.height}`}
      role="img"
      aria-label={describe(state)}
      class={`map ${shape}`}
    >
      <g>{links.map(([key, link]) => linkView(geometry, state, key, link))}</g>
      <g>{links.map(([key, link]) => linkMark(geometry, key, link))}</g>
      {shape === 'wide' && <g>{labels(geometry, state)}</g>}
      <g>{remote.map(([area, each]) => areaView(geometry.sites.get(area), area, each))}</g>
      <g>
        {Object.entries(state.regions).map(([region, each]) =>
          regionView(geometry.sites.get(region), state, region, each),
        )}
      </g>
    </svg>
  )
  return [
    <h2 id="map-title" class="quiet">
      Sites and links
    </h2>,
    picture,
    legend(remote.some(([, area]) => area.steering !== undefined)),
    state.mapNote == null ? null : <p class="quiet">{state.mapNote}</p>,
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
  const steering = Object.entries(state.areas).flatMap(([area, { steering: to }]) =>
    to === undefined ? [] : `${area} ${to.summary.replaceAll('→', 'to')}`,
  )
  const broken = Object.entries(state.links).filter(([, link]) => link.condition !== 'up')
  const links = broken.length === 0 ? 'every link is up' : `${broken.length} directed links are cut or degraded`
  return `Map: ${[...roles, ...steering, links].join('; ')}.`
}

function isDown(region: RegionState): boolean {
  return region.containers.length > 0 && region.containers.every((each) => each.state !== 'running')
}

function roleOf(state: DashboardState, region: string, each: RegionState): string {
  if (isDown(each)) return 'down'
  return Object.values(state.dataSets).some(({ primary }) => primary === region) ? 'primary' : each.role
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
  const writes = area?.steering?.writes.includes(to)
  const reads = area?.steering?.reads.includes(to)
  const classes = ['link', link.condition, isBetweenRegions(line) ? 'between' : 'reach']
  if (writes) classes.push('writes')
  else if (reads) classes.push('reads')
  const bits = link.bitsPerSecond ?? 0
  const isBusy = bits > busyBitsPerSecond && (link.condition === 'up' || link.condition === 'degraded')
  return (
    <g key={key} data-link={key} data-condition={link.condition}>
      <title>{`${from} to ${to}: ${link.note ?? 'up'}, ${link.delayMs} ms, ${formatBits(link.bitsPerSecond)}`}</title>
      <path d={line.path} class={classes.join(' ')} />
      {isBusy ? <path d={line.path} class={`flow ${bits > busyBitsPerSecond * 10 ? 'much' : ''}`} /> : null}
    </g>
  )
}

/** Marks a cut or fenced link with a cross. */
function linkMark(geometry: MapGeometry, key: string, link: LinkState): ComponentChild {
  const line = shownLine(geometry, key, link)
  if (line === null || (link.condition !== 'down' && link.condition !== 'fenced')) return null
  const { x, y } = line.middle
  const arm = isBetweenRegions(line) ? 8 : 5
  const d = `M${x - arm} ${y - arm}L${x + arm} ${y + arm}M${x + arm} ${y - arm}L${x - arm} ${y + arm}`
  return <path key={`x ${key}`} d={d} class="cross" />
}

/** Labels each link between regions with its delay and its total traffic in both directions. */
function labels(geometry: MapGeometry, state: DashboardState): readonly ComponentChild[] {
  const sites = [...geometry.sites.keys()]
  return Object.entries(state.links).map(([key, link]) => {
    const [from, to] = ends(key)
    const line = linkLine(geometry, from, to)
    if (line === null || !isBetweenRegions(line) || sites.indexOf(from) > sites.indexOf(to)) return null
    const back = state.links[`${to}>${from}`]
    if (link.condition === 'down' || link.condition === 'fenced') return null
    const [start, end] = line.ends
    // Place the label above a horizontal link, and beside any other.
    const side = start.y === end.y ? 0 : start.x < end.x ? -64 : 64
    const { x, y } = { x: line.middle.x + side, y: line.middle.y + (side === 0 ? -26 : 14) }
    return (
      <g key={`l ${key}`}>
        <text x={x} y={y} class="label">
          {formatDelays(link.delayMs, back?.delayMs ?? link.delayMs)}
        </text>
        <text x={x} y={y + 15} class="label">
          {formatBits(link.bitsPerSecond === null ? null : link.bitsPerSecond + (back?.bitsPerSecond ?? 0))}
        </text>
      </g>
    )
  })
}

function loadLabel({ load }: AreaState): { readonly bad: boolean; readonly rate: string } {
  if (load?.running !== true) return { bad: false, rate: 'no load' }
  return { bad: (load.successShare ?? 1) < 0.999, rate: `${load.perSecond.toFixed(0)}/s` }
}

/** Shrinks a label to fit `room`, assuming 0.6 em per character. Only text that is longer than any site name is truncated. */
function fitted(at: { x: number; y: number; class: string }, text: string, size: number, room: number): ComponentChild {
  const shown = text.length > 30 ? `${text.slice(0, 29)}…` : text
  const fontSize = Math.min(size, Math.floor((room / (0.6 * shown.length)) * 10) / 10)
  return (
    <text {...at} style={{ fontSize: `${fontSize}px` }}>
      {shown}
    </text>
  )
}

function areaView(box: Box | undefined, area: string, state: AreaState): ComponentChild {
  if (box === undefined) return null
  const { x, y, width, height } = box
  const { bad, rate } = loadLabel(state)
  return (
    <g key={area} class={`site area ${bad ? 'bad' : ''}`} transform={`translate(${x - width / 2} ${y - height / 2})`}>
      <rect width={width} height={height} rx={height / 2} />
      {fitted({ x: width / 2, y: 27, class: 'name' }, area, 17, width - 16)}
      <text x={width / 2} y={46} class="small">
        {rate}
      </text>
    </g>
  )
}

function regionView(box: Box | undefined, state: DashboardState, region: string, each: RegionState): ComponentChild {
  if (box === undefined) return null
  const { x, y, width, height } = box
  const role = roleOf(state, region, each)
  const [client] = Object.entries(state.areas).flatMap(([name, area]) => (name === region ? loadLabel(area) : []))
  // A one-letter name is drawn large beside the role, and a longer name above it.
  const isLetter = region.length === 1
  const captionX = isLetter ? 50 : 98
  const dotsApart = Math.min(16, (width - 36) / Math.max(1, each.containers.length - 1))
  return (
    <g
      key={region}
      data-region={region}
      data-role={role}
      class={`site region ${role} ${each.fenced === true ? 'fenced' : ''}`}
      transform={`translate(${x - width / 2} ${y - height / 2})`}
    >
      <rect width={width} height={height} rx={12} />
      {fitted({ x: 16, y: isLetter ? 40 : 25, class: 'letter' }, region, isLetter ? 36 : 18, width - 32)}
      <text x={isLetter ? 50 : 16} y={isLetter ? 28 : 45} class="role">
        {each.fenced === true && role !== 'down' ? 'FENCED' : role.toUpperCase()}
      </text>
      {fitted({ x: captionX, y: 45, class: 'small left' }, each.caption, 13, width - captionX)}
      {each.lines.map((line, index) =>
        fitted({ x: 16, y: 68 + 18 * index, class: 'small left' }, line, 13, width - 20),
      )}
      {client && <text x={16} y={86} class={`small left ${client.bad ? 'bad' : ''}`}>{`client: ${client.rate}`}</text>}
      <g transform="translate(16 98)">
        {each.containers.map((container, index) => containerDot(container, index * dotsApart))}
      </g>
    </g>
  )
}

function containerDot(container: RegionState['containers'][number], x: number): ComponentChild {
  return (
    <rect x={x} y={0} width={10} height={10} rx={2} class={`container ${container.state}`}>
      <title>{`${container.service}: ${container.state}`}</title>
    </rect>
  )
}

function legend(hasSteering: boolean): ComponentChild {
  const item = (name: string, text: string): ComponentChild => (
    <li>
      <svg viewBox="0 0 30 10" class="sample" aria-hidden="true">
        <path d="M1 5H29" class={`link ${name}`} />
      </svg>
      {text}
    </li>
  )
  return (
    <ul class="legend" aria-label="Legend">
      {hasSteering ? [item('reach up writes', 'writes go here'), item('reach up reads', 'reads go here')] : null}
      {item('between degraded', 'degraded')}
      {item('between down', 'cut')}
    </ul>
  )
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
  return (
    <ul class="links">
      {[...lines].map(([text, pairs]) => (
        <li>
          <strong>{text}</strong>
          {` ${pairs.join(', ')}`}
        </li>
      ))}
    </ul>
  )
}

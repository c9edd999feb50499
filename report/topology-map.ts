// Renders topology maps: region roles, WAL streams, cut links, and the region that served each client area's writes.
import { areasOf, type Layout, nearestRegion, regionsWith } from '#protocol/layout.ts'
import type { Region, Site } from '#protocol/sites.ts'
import { describeRecoveryLevel } from '#protocol/patterns/patterns.ts'
import { describeTopology } from '#runbook/describe-topology.ts'
import { escapeMarkup } from './escape.ts'
import type { WriteRegionByArea } from './load-stats.ts'
import type { ReportInput } from './report-input.ts'
import { topologySnapshots, type TopologySnapshot } from './topology-snapshots.ts'
import { primaryOf } from './series.ts'
import { patternOf } from './format.ts'

interface Place {
  readonly x: number
  readonly y: number
}
const half = { width: 60, height: 29 }
const columnSpacing = 128

interface MapGeometry {
  readonly layout: Layout
  readonly width: number
  readonly height: number
  readonly placeOf: (site: Site) => Place
}

/** Regions on an arc that is high enough for no box to lie on the line between two others; areas in a row below it. */
function mapGeometry(layout: Layout): MapGeometry {
  const { regions } = layout
  const areas = areasOf(layout)
  const width = 124 + columnSpacing * (Math.max(regions.length, areas.length) - 1)
  const riseY = 40 * (regions.length - 1)
  const places = new Map<Site, Place>()
  /** @param yOf maps the offset from the middle of the row (-1 to 1) to a y coordinate */
  const putRow = (sites: readonly Site[], yOf: (fromMiddle: number) => number): void => {
    const middle = (sites.length - 1) / 2
    for (const [index, site] of sites.entries()) {
      const y = yOf(middle === 0 ? 0 : (index - middle) / middle)
      places.set(site, { x: width / 2 + columnSpacing * (index - middle), y })
    }
  }
  putRow(regions, (fromMiddle) => Math.round(38 + riseY * fromMiddle ** 2))
  putRow(areas, () => riseY + 152)
  return { layout, width, height: riseY + 188, placeOf: (site) => places.get(site)! }
}

interface MapState extends TopologySnapshot {
  readonly ground: MapGeometry
  readonly primary: Region | null
  /** The region that acknowledged an area's last write by then. */
  readonly writesTo: WriteRegionByArea
}

/** The line from one box to another, from edge to edge. */
function between(from: Place, to: Place, gap: number): readonly [Place, Place] {
  const edge = (start: Place, end: Place): Place => {
    const dx = end.x - start.x
    const dy = end.y - start.y
    const scale = Math.min(
      dx === 0 ? Number.POSITIVE_INFINITY : (half.width + gap) / Math.abs(dx),
      dy === 0 ? Number.POSITIVE_INFINITY : (half.height + gap) / Math.abs(dy),
    )
    return { x: start.x + dx * scale, y: start.y + dy * scale }
  }
  return [edge(from, to), edge(to, from)]
}

function arrow(kind: 'wal' | 'writes', from: Place, to: Place): string {
  const [start, end] = between(from, to, 4)
  const angle = (Math.atan2(end.y - start.y, end.x - start.x) * 180) / Math.PI
  const line = `<path class="link ${kind}" d="M${start.x.toFixed(1)} ${start.y.toFixed(1)}L${end.x.toFixed(1)} ${end.y.toFixed(1)}"/>`
  return `${line}<path class="tip-${kind}" transform="translate(${end.x.toFixed(1)} ${end.y.toFixed(1)}) rotate(${angle.toFixed(1)})" d="M0 0L-8 -4V4Z"/>`
}

/** Returns all pairs of regions, neighbours first. */
function pairsOf({ regions }: Layout): readonly (readonly [Region, Region])[] {
  return regions.flatMap((_, apart) =>
    apart === 0 ? [] : regions.slice(apart).map((right, index) => [regions[index]!, right] as const),
  )
}

function regionLinks({ sample, ground: { layout, placeOf } }: MapState): readonly string[] {
  return pairsOf(layout).map(([left, right]) => {
    const [start, end] = between(placeOf(left), placeOf(right), 0)
    const line = `M${start.x.toFixed(1)} ${start.y.toFixed(1)}L${end.x.toFixed(1)} ${end.y.toFixed(1)}`
    const cut = [`${left}>${right}`, `${right}>${left}`].some((pair) => sample.cut?.some((each) => each === pair))
    if (cut) {
      const x = (start.x + end.x) / 2
      const y = (start.y + end.y) / 2
      return `<path class="link cut" d="${line}"/><path class="cross" d="M${x - 5} ${y - 5}l10 10M${x + 5} ${y - 5}l-10 10"/>`
    }
    const follower =
      sample.nodes[left]?.following === right ? left : sample.nodes[right]?.following === left ? right : null
    const source = follower === left ? right : left
    if (follower === null || sample.nodes[follower]?.streaming !== true) return `<path class="link" d="${line}"/>`
    return arrow('wal', placeOf(source), placeOf(follower))
  })
}

function roleOf(
  { sample, primary, ground }: MapState,
  region: Region,
): { readonly text: string; readonly kind: string } {
  if (!regionsWith(ground.layout, 'postgres').includes(region)) return { text: 'no replica', kind: '' }
  const node = sample.nodes[region]
  if (node === undefined) return { text: 'unreachable', kind: 'dead' }
  if (region === primary) return { text: `primary, epoch ${node.epoch ?? '?'}`, kind: 'primary' }
  if (node.state === 'standby') return { text: node.streaming ? 'standby' : 'standby, cut off', kind: '' }
  return { text: node.state === 'primary' ? 'stale primary' : node.state, kind: 'dead' }
}

function box({ x, y }: Place, name: string, role: string, kind: string): string {
  const textKind = kind === '' ? 'role' : `role ${kind}-text`
  return `<rect class="site ${kind}" x="${x - half.width}" y="${y - half.height}" width="${half.width * 2}" height="${half.height * 2}" rx="6"/><text x="${x}" y="${y - 4}" font-weight="600">${escapeMarkup(name)}</text><text class="${textKind}" x="${x}" y="${y + 14}">${escapeMarkup(role)}</text>`
}

function describe(snapshot: MapState): string {
  const { layout } = snapshot.ground
  const roles = layout.regions.map((region) => `${region} is ${roleOf(snapshot, region).text}`)
  const writes = areasOf(layout).flatMap((area) => {
    const region = snapshot.writesTo[area]
    return region === undefined ? [] : [`${area} to ${region}`]
  })
  const cut = snapshot.sample.cut ?? []
  return `${snapshot.title}: ${roles.join(', ')}; writes went from ${writes.join(', ') || 'nowhere'}${cut.length === 0 ? '' : `; cut links: ${cut.map((each) => each.replace('>', ' to ')).join(', ')}`}`
}

function map(snapshot: MapState): string {
  const { layout, width, height, placeOf } = snapshot.ground
  const writes = areasOf(layout).flatMap((area) => {
    const region = snapshot.writesTo[area]
    return region === undefined ? [] : [arrow('writes', placeOf(area), placeOf(region))]
  })
  const boxes = [
    ...layout.regions.map((region) => {
      const { text, kind } = roleOf(snapshot, region)
      return box(placeOf(region), `region ${region}`, text, kind)
    }),
    ...areasOf(layout).map((area) => box(placeOf(area), area, `clients near ${nearestRegion(layout, area)}`, '')),
  ]
  return `<figure><h3>${escapeMarkup(snapshot.title)}</h3><svg viewBox="0 0 ${width} ${height}" role="img" aria-label="${escapeMarkup(describe(snapshot))}">${[...regionLinks(snapshot), ...writes, ...boxes].join('')}</svg></figure>`
}

/** Empty if the drill has no samples. */
export function renderTopology({ journal, samples, load }: ReportInput): string {
  const ground = mapGeometry(journal.topology)
  const snapshots = topologySnapshots(journal, samples).map((snapshot, index): MapState => ({
    ...snapshot,
    ground,
    primary: primaryOf(snapshot.sample),
    writesTo: load.writesTo[index] ?? {},
  }))
  if (snapshots.length === 0) return ''
  const key = (shape: string, text: string): string =>
    `<li><svg viewBox="0 0 26 12" aria-hidden="true">${shape}</svg>${text}</li>`
  return `<p class="soft">${escapeMarkup(describeTopology(journal.topology))}</p>
<p class="soft">${escapeMarkup(describeRecoveryLevel({ ...journal.topology, pattern: patternOf(journal) }))}</p>
<ul class="legend">${key('<path class="link wal" d="M1 6H25"/>', 'WAL streams')}${key('<path class="link writes" d="M1 6H25"/>', 'where the last writes were acknowledged')}${key('<path class="link cut" d="M1 6H25"/><path class="cross" d="M9 2l8 8M17 2l-8 8"/>', 'link cut')}</ul>
<div class="maps">${snapshots.map(map).join('\n')}</div>`
}

// Renders topology maps: region roles, WAL streams, cut links, and the region that served each client area's writes.
import { areasOf, type Layout, nearestRegion, remoteAreasOf } from '#protocol/layout.ts'
import type { Region, Site } from '#protocol/sites.ts'
import { describeTopology } from '#harness/runbook/describe-topology.ts'
import { escapeMarkup } from './escape.ts'
import type { WriteRegionByArea } from './load-stats.ts'
import type { ReportInput } from './report-input.ts'
import { topologySnapshots, type TopologySnapshot } from './topology-snapshots.ts'
import { primaryOf, replicaRegions } from './series.ts'
import { legendItem } from './chart.ts'
import { type Box, fitText, mapGeometry, visibleSegment } from './map-geometry.ts'

interface MapState extends TopologySnapshot {
  readonly replicas: readonly Region[]
  readonly layout: Layout
  readonly width: number
  readonly height: number
  readonly placeOf: (site: Site) => Box
  readonly primary: Region | null
  /** The region that acknowledged an area's last write by then. */
  readonly writesTo: WriteRegionByArea
}

function arrow(kind: 'wal' | 'writes', from: Box, to: Box): string {
  const { start, end } = visibleSegment(from, to, 4)
  const angle = (Math.atan2(end.y - start.y, end.x - start.x) * 180) / Math.PI
  const line = `<path class="link ${kind}" d="M${start.x} ${start.y}L${end.x} ${end.y}"/>`
  return `${line}<path class="tip-${kind}" transform="translate(${end.x} ${end.y}) rotate(${angle.toFixed(1)})" d="M0 0L-8 -4V4Z"/>`
}

/** Returns all pairs of regions, neighbours first. */
function pairsOf({ regions }: Layout): readonly (readonly [Region, Region])[] {
  return regions.flatMap((_, apart) =>
    apart === 0 ? [] : regions.slice(apart).map((right, index) => [regions[index]!, right] as const),
  )
}

function regionLinks({ sample, layout, placeOf }: MapState): readonly string[] {
  return pairsOf(layout).map(([left, right]) => {
    const { start, middle, end } = visibleSegment(placeOf(left), placeOf(right))
    const line = `M${start.x} ${start.y}L${end.x} ${end.y}`
    const cut = [`${left}>${right}`, `${right}>${left}`].some((pair) => sample.cut?.some((each) => each === pair))
    if (cut) {
      const { x, y } = middle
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
  { sample, primary, replicas }: MapState,
  region: Region,
): { readonly text: string; readonly kind: string } {
  if (!replicas.includes(region)) return { text: 'no replica', kind: '' }
  const node = sample.nodes[region]
  if (node === undefined) return { text: 'unreachable', kind: 'dead' }
  // Without epochs, no claim to be primary outranks another.
  if (node.role === 'primary' && node.epochCommitted === undefined) return { text: 'primary', kind: 'primary' }
  if (region === primary) return { text: `primary, epoch ${node.epoch ?? '?'}`, kind: 'primary' }
  const state = node.state ?? node.role
  if (state === 'standby') return { text: node.streaming === false ? 'standby, cut off' : 'standby', kind: '' }
  return { text: state === 'primary' ? 'stale primary' : state, kind: 'dead' }
}

function box({ x, y, width, height }: Box, name: string, role: string, kind: string): string {
  const label = (attributes: string, text: string, size: number): string => {
    const { shown, fontSize } = fitText(text, size, width - 6)
    return `<text x="${x}" ${attributes} font-size="${fontSize}">${escapeMarkup(shown)}</text>`
  }
  const textKind = kind === '' ? 'role' : `role ${kind}-text`
  return `<rect class="site ${kind}" x="${x - width / 2}" y="${y - height / 2}" width="${width}" height="${height}" rx="6"/>${label(`y="${y - 4}" font-weight="600"`, name, 14)}${label(`y="${y + 14}" class="${textKind}"`, role, 12)}`
}

function describe(snapshot: MapState): string {
  const { layout } = snapshot
  const roles = layout.regions.map((region) => `${region} is ${roleOf(snapshot, region).text}`)
  const writes = areasOf(layout).flatMap((area) => {
    const region = snapshot.writesTo[area]
    return region === undefined ? [] : [`${area} to ${region}`]
  })
  const cut = snapshot.sample.cut ?? []
  return `${snapshot.title}: ${roles.join(', ')}${writes.length === 0 ? '' : `; writes went from ${writes.join(', ')}`}${cut.length === 0 ? '' : `; cut links: ${cut.map((each) => each.replace('>', ' to ')).join(', ')}`}`
}

function map(snapshot: MapState): string {
  const { layout, width, height, placeOf } = snapshot
  const writes = areasOf(layout).flatMap((area) => {
    const region = snapshot.writesTo[area]
    return region === undefined || placeOf(region) === placeOf(area)
      ? []
      : [arrow('writes', placeOf(area), placeOf(region))]
  })
  const boxes = [
    ...layout.regions.map((region) => {
      const { text, kind } = roleOf(snapshot, region)
      return box(placeOf(region), region.length > 2 ? region : `region ${region}`, text, kind)
    }),
    ...remoteAreasOf(layout).map((area) => box(placeOf(area), area, `clients near ${nearestRegion(layout, area)}`, '')),
  ]
  return `<figure><h3>${escapeMarkup(snapshot.title)}</h3><svg viewBox="0 0 ${width} ${height}" role="img" aria-label="${escapeMarkup(describe(snapshot))}">${[...regionLinks(snapshot), ...writes, ...boxes].join('')}</svg></figure>`
}

/** Empty if the drill has no samples. */
export function renderTopology(input: ReportInput): string {
  const { journal, samples, load } = input
  const layout = journal.topology
  const { width, height, sites } = mapGeometry('compact', layout.regions, remoteAreasOf(layout))
  const ground = { layout, width, height, replicas: replicaRegions(input), placeOf: (site: Site) => sites.get(site)! }
  const snapshots = topologySnapshots(journal, samples).map((snapshot, index): MapState => ({
    ...snapshot,
    ...ground,
    primary: primaryOf(snapshot.sample),
    writesTo: load.writesTo[index] ?? {},
  }))
  if (snapshots.length === 0) return ''
  const hasStreams = samples.some(({ nodes }) => Object.values(nodes).some((node) => node.streaming !== undefined))
  const legend = [
    hasStreams ? legendItem('<path class="link wal" d="M1 6H25"/>', 'WAL streams') : '',
    legendItem('<path class="link writes" d="M1 6H25"/>', 'where the last writes were acknowledged'),
    legendItem('<path class="link cut" d="M1 6H25"/><path class="cross" d="M9 2l8 8M17 2l-8 8"/>', 'link cut'),
  ]
  return `<p class="soft">${escapeMarkup(describeTopology(layout, journal.stack.summary))}</p>
<ul class="legend">${legend.join('')}</ul>
<div class="maps">${snapshots.map(map).join('\n')}</div>`
}

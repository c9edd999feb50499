// The lines and captions of the dashboard's picture.
import type { RegionOutline } from './region-layout.ts'
import type { DashboardState, LinkState, RegionView, ServiceState } from './state.ts'

export type Parts = Pick<DashboardState, 'regions' | 'services' | 'links'>

/** A line of the picture. It can stand for several links, of which it shows the most notable. */
export interface Line {
  readonly from: string
  readonly to: string
  readonly link: LinkState
  readonly hasLabel: boolean
}

const byNotability: readonly LinkState['condition'][] = ['down', 'degraded', 'active', 'idle']
/** The layout reserves space for a label of this size, because the real labels change all the time. */
const typicalLabel = '1000/s'

/** The regions to draw with a frame. A stack with a single region has none. */
export const framedRegions = ({ regions }: Parts): readonly RegionView[] => (regions.length > 1 ? regions : [])

/** Returns the ID of the framed region that contains this service, or the ID itself if it names such a region. */
function frameOf(parts: Parts, id: string): string | undefined {
  const name = parts.services.find((service) => service.id === id)?.region
  return framedRegions(parts).find((region) => region.id === id || region.name === name)?.id
}

/**
 * The line that represents a link, or null if the link is not drawn. A link from outside a region ends at its frame,
 * because separate lines to all members of a cluster would overlap.
 */
function lineOf(parts: Parts, link: LinkState): Line | null {
  const { from, to } = link
  const regions = framedRegions(parts)
  const isDrawn = (id: string): boolean => [...regions, ...parts.services].some((part) => part.id === id)
  if (from === to || !isDrawn(from) || !isDrawn(to)) return null
  const line = { from, to, link, hasLabel: true }
  if (regions.length === 0) return line
  const source = frameOf(parts, from)
  const target = frameOf(parts, to)
  if (source === undefined) return target === undefined ? null : { from, to: target, link, hasLabel: false }
  if (target === undefined) return { from: to, to: source, link, hasLabel: false }
  if (source === target) return source === from || target === to ? null : line
  return source === from && target === to ? line : null
}

export function linesOf(parts: Parts): readonly Line[] {
  const rank = ({ link }: Line): number => byNotability.indexOf(link.condition)
  const lines = parts.links.flatMap((link) => lineOf(parts, link) ?? []).sort((left, right) => rank(left) - rank(right))
  const byEnds = Map.groupBy(lines, ({ from, to }) => `${from} ${to}`)
  return [...byEnds.keys()].sort().map((ends) => byEnds.get(ends)![0]!)
}

/** The input for the picture's layout. It omits all that a fault or the load can change, so that nothing moves. */
export function outlineOf(parts: Parts): RegionOutline {
  // Keeps an area's load balancer next to its clients.
  const bySite = Map.groupBy(parts.services, ({ id }) => id.split('.').at(-1))
  return {
    nodes: [...bySite.values()].flat().map(({ id, label }) => ({ id, label, caption: '' })),
    edges: linesOf(parts).map(({ from, to }) => ({ from, to, label: typicalLabel })),
    regions: framedRegions(parts).map(({ id, name }) => ({
      id,
      members: parts.services.filter(({ region }) => region === name).map((service) => service.id),
    })),
  }
}

export const linkName = ({ id }: LinkState): string => id.replace('<->', '↔').replace('->', '→')

export const describeLink = ({ label, condition }: LinkState): string => label || condition

/** The caption of a service; empty if it simply runs. */
export function describeService({ state, role }: ServiceState): string {
  if (state === 'unknown') return ''
  return state === 'running' ? (role ?? '') : state.replace('-', ' ')
}

export function describeRegion({ role, failure, isDrained, caption }: RegionView): string {
  const texts = failure === 'cut off' ? [failure] : [role, caption]
  if (isDrained === true) texts.push('drained')
  return texts.filter((text) => text !== '' && text !== 'unknown').join(' · ')
}

// Whether the links of a topology fit its sites. A link that was forgotten would keep its usual delay and spoil every figure unseen, so
// links are stated in complete groups: all between the regions and the witness, and all of one client area.
import {
  areasOf,
  baseDelayMs,
  electorateOf,
  entriesOf,
  isRegion,
  isSite,
  type Layout,
  sitesOf,
} from '#protocol/layout.ts'
import { endsOf, linkName, statedDelayMs } from '#protocol/links.ts'
import type { Site } from '#protocol/sites.ts'
import type { Problem } from './problems.ts'

/** One way. A load balancer gives a check of its nearest region 300 ms to connect (services/glb). */
const reachMs = 100

/** What was expected in place of this name; null: it is right. */
function expectedOf(layout: Layout, link: string, earlier: readonly string[]): string | null {
  const ends = endsOf(link)
  const [one, other] = ends
  if (!ends.every((end) => isSite(layout, end))) return `expected sites of ${sitesOf(layout).join(', ')}`
  if (one === other) return 'expected two different sites'
  if (!ends.some((end) => isRegion(layout, end))) return 'expected a region at one end: clients talk to regions only'
  if (earlier.includes(linkName(other, one))) return 'expected each link once: it has one delay for both directions'
  return null
}

function wrongNames(layout: Layout): readonly Problem[] {
  return Object.keys(layout.links ?? {}).flatMap((link, index, all) => {
    const expected = expectedOf(layout, link, all.slice(0, index))
    return expected === null ? [] : [{ path: ['links', link], expected, found: JSON.stringify(link), atKey: true }]
  })
}

function missingLinks(layout: Layout): readonly Problem[] {
  const incomplete = (which: string, group: readonly (readonly [Site, Site])[]): readonly Problem[] => {
    const missing = group.filter((ends) => statedDelayMs(layout.links, ...ends) === undefined)
    if (missing.length === 0 || missing.length === group.length) return []
    const found = `no ${missing.map((ends) => linkName(...ends)).join(', ')}`
    return [{ path: ['links'], expected: `expected all links ${which}, or none of them`, found }]
  }
  const electors = electorateOf(layout)
  const between = electors.flatMap((one, index) => electors.slice(index + 1).map((other) => [one, other] as const))
  const toRegions = (area: Site) => layout.regions.map((region) => [area, region] as const)
  return [
    ...incomplete(`between ${electors.join(', ')}`, between),
    ...areasOf(layout).flatMap((area) => incomplete(`from ${area} to the regions`, toRegions(area))),
  ]
}

function wrongDistances(layout: Layout): readonly Problem[] {
  return entriesOf(layout.areas).flatMap(([area, nearest]): Problem[] => {
    const links = Object.entries(layout.links ?? {}).filter(([link]) => endsOf(link).includes(area))
    const [shortest] = links.toSorted(([, left], [, right]) => left - right)
    if (shortest === undefined) return []
    const [link, ms] = shortest
    const told = { path: ['links', link], found: `${ms}ms` }
    if (ms > reachMs) return [{ ...told, expected: `expected a region within ${reachMs}ms of ${area}` }]
    const nearestMs = baseDelayMs(layout, area, nearest)
    if (ms >= nearestMs) return []
    const expected = `expected "areas" to name the nearest region of ${area}: it names region ${nearest}, ${nearestMs}ms away`
    return [{ ...told, expected }]
  })
}

/** Paths are from the topology on. The sites themselves must be right. */
export function linkProblems(layout: Layout): readonly Problem[] {
  const found = [wrongNames, missingLinks, wrongDistances].map((check) => check(layout))
  // One mistake is told once: a wrong name also leaves a link missing.
  return found.find((each) => each.length > 0) ?? []
}

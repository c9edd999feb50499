// Checks a topology's links against its sites. A forgotten link would silently keep its default delay and distort the
// results, so links must be listed in complete groups: all between voting sites, and all of one client area.
import {
  areasOf,
  baseDelayMs,
  electorateOf,
  siteEntries,
  isRegion,
  isSite,
  type Layout,
  sitesOf,
} from '#protocol/layout.ts'
import { parseLinkName, linkName, configuredDelayMs } from '#protocol/links.ts'
import type { Site } from '#protocol/sites.ts'
import type { Problem } from './problems.ts'

/** Maximum one-way delay to an area's nearest region. Load balancer checks must connect in 300 ms (services/glb). */
const reachMs = 100

/** Returns the error message for an invalid link name, or null if it is valid. */
function nameError(layout: Layout, link: string, earlier: readonly string[]): string | null {
  const ends = parseLinkName(link)
  const [one, other] = ends
  if (!ends.every((end) => isSite(layout, end)))
    return `expected sites among ${sitesOf(layout).join(', ')}, found ${JSON.stringify(link)}`
  if (one === other) return 'this link connects a site to itself. Name two different sites.'
  if (!ends.some((end) => isRegion(layout, end)))
    return 'this link has no region, but clients connect only to regions. Put a region at one end.'
  if (earlier.includes(linkName(other, one)))
    return 'this link is listed twice. Remove one entry, because the delay applies to both directions.'
  return null
}

function wrongNames(layout: Layout): readonly Problem[] {
  return Object.keys(layout.links ?? {}).flatMap((link, index, all) => {
    const message = nameError(layout, link, all.slice(0, index))
    return message === null ? [] : [{ path: ['links', link], message, atKey: true }]
  })
}

function missingLinks(layout: Layout): readonly Problem[] {
  const incomplete = (which: string, group: readonly (readonly [Site, Site])[]): readonly Problem[] => {
    const missing = group.filter((ends) => configuredDelayMs(layout.links, ...ends) === undefined)
    if (missing.length === 0 || missing.length === group.length) return []
    const names = missing.map((ends) => linkName(...ends)).join(', ')
    return [{ path: ['links'], message: `the links ${which} are incomplete. Add ${names}, or list none of them.` }]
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
  return siteEntries(layout.areas).flatMap(([area, nearest]): Problem[] => {
    const links = Object.entries(layout.links ?? {}).filter(([link]) => parseLinkName(link).includes(area))
    const [shortest] = links.toSorted(([, left], [, right]) => left - right)
    if (shortest === undefined) return []
    const [link, ms] = shortest
    const path = ['links', link]
    if (ms > reachMs)
      return [{ path, message: `the nearest region is ${ms}ms from ${area}. Put a region within ${reachMs}ms.` }]
    const nearestMs = baseDelayMs(layout, area, nearest)
    if (ms >= nearestMs) return []
    const message = `this link takes ${ms}ms, but "areas" gives region ${nearest} (${nearestMs}ms) as the nearest to ${area}. Correct "areas" or the delays.`
    return [{ path, message }]
  })
}

/** Assumes that the sites are valid. Problem paths are relative to the topology. */
export function linkProblems(layout: Layout): readonly Problem[] {
  const found = [wrongNames, missingLinks, wrongDistances].map((check) => check(layout))
  // Report only the first failing check, because a misspelled link would also be reported as missing.
  return found.find((each) => each.length > 0) ?? []
}

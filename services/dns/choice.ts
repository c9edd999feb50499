// Which region a name stands for, decided from health alone. Pure: the DNS server and its tests run the same code.
import { baseDelayMs, entriesOf, type Layout, nearestRegion, otherRegions, valueOf } from '#protocol/layout.ts'
import type { ReadHealth } from '#protocol/readiness.ts'
import type { Region, Site } from '#protocol/sites.ts'

/** The latest readiness of one region. `writesSince` is when it became ready for writes (monotonic ms), null if it is not. */
export interface RegionHealth {
  readonly writesSince: number | null
  readonly reads: ReadHealth
}
export type Health = Readonly<Record<Region, RegionHealth>>

/** Regions as seen from a site: the nearest first; those that are equally far in their order. */
export function regionsByDistance(layout: Layout, site: Site): readonly Region[] {
  const nearest = nearestRegion(layout, site)
  const delayMs = (region: Region): number => baseDelayMs(layout, site, region)
  return [nearest, ...otherRegions(layout, nearest).toSorted((left, right) => delayMs(left) - delayMs(right))]
}

/**
 * The region for writes. Of several that call themselves ready (an old primary that was cut off does so a little longer) it is
 * the published one, else the one that became ready last. If none is ready it is the last known one (panic rule).
 */
export function chooseWriteRegion(last: Region, health: Health, published: Region | null): Region {
  if (published !== null && valueOf(health, published).writesSince !== null) return published
  let chosen = last
  let chosenSince = valueOf(health, last).writesSince ?? Number.NEGATIVE_INFINITY
  for (const [region, { writesSince: since }] of entriesOf(health)) {
    if (since === null || since <= chosenSince) continue
    chosen = region
    chosenSince = since
  }
  return chosen
}

/** Regions to read from: those that are fresh, else those that may be stale, else the last ones (panic rule). */
export function readableRegions(last: ReadonlySet<Region>, health: Health): ReadonlySet<Region> {
  for (const state of ['fresh', 'stale'] as const) {
    const found = entriesOf(health).filter(([, { reads }]) => reads === state)
    if (found.length > 0) return new Set(found.map(([region]) => region))
  }
  return last
}

/** The nearest of `readable` as seen from `site`. */
export function chooseReadRegion(layout: Layout, site: Site, readable: ReadonlySet<Region>): Region {
  return regionsByDistance(layout, site).find((region) => readable.has(region)) ?? nearestRegion(layout, site)
}

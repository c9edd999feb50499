// Pure functions that select the region to which a DNS name resolves, based on health.
import { baseDelayMs, siteEntries, type Layout, nearestRegion, otherRegions, valueForSite } from '#protocol/layout.ts'
import type { ReadHealth } from '#protocol/reference/readiness.ts'
import type { Region, Site } from '#protocol/sites.ts'

/** The latest readiness of one region. `writesSince` is when it became ready for writes (monotonic ms), null if it is not. */
export interface RegionHealth {
  readonly writesSince: number | null
  readonly reads: ReadHealth
}
export type Health = Readonly<Record<Region, RegionHealth>>

/** Sorts regions by delay from `site`, nearest first. Ties keep the layout's order. */
export function regionsByDistance(layout: Layout, site: Site): readonly Region[] {
  const nearest = nearestRegion(layout, site)
  const delayMs = (region: Region): number => baseDelayMs(layout, site, region)
  return [nearest, ...otherRegions(layout, nearest).toSorted((left, right) => delayMs(left) - delayMs(right))]
}

/**
 * Selects the region for writes. Several may report ready, because an isolated old primary does so briefly. Prefers the
 * one published by the controllers, then the one that became ready last. If none is ready, keeps `last` (fail open).
 */
export function chooseWriteRegion(last: Region, health: Health, published: Region | null): Region {
  if (published !== null && valueForSite(health, published).writesSince !== null) return published
  let chosen = last
  let chosenSince = valueForSite(health, last).writesSince ?? Number.NEGATIVE_INFINITY
  for (const [region, { writesSince: since }] of siteEntries(health)) {
    if (since === null || since <= chosenSince) continue
    chosen = region
    chosenSince = since
  }
  return chosen
}

/** Returns the fresh regions, or else the stale ones, or else `last` (fail open). */
export function readableRegions(last: ReadonlySet<Region>, health: Health): ReadonlySet<Region> {
  for (const state of ['fresh', 'stale'] as const) {
    const found = siteEntries(health).filter(([, { reads }]) => reads === state)
    if (found.length > 0) return new Set(found.map(([region]) => region))
  }
  return last
}

/** The nearest of `readable` as seen from `site`. */
export function chooseReadRegion(layout: Layout, site: Site, readable: ReadonlySet<Region>): Region {
  return regionsByDistance(layout, site).find((region) => readable.has(region)) ?? nearestRegion(layout, site)
}

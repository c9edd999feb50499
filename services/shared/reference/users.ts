// Assigns client areas to data sets.
import { areasOf, baseDelayMs, type Layout } from '#schema/topology/layout.ts'
import type { Area, Region } from '#schema/topology/sites.ts'
import { type PatternName, patterns } from './patterns/patterns.ts'

/**
 * The client areas that use the data set with this home.
 * @param homes the home regions of all data sets; the first wins if two are equally near
 */
export function areasUsing(
  world: Layout & { readonly pattern: PatternName },
  home: Region,
  homes: readonly Region[],
): readonly Area[] {
  const distance = (area: Area, region: Region): number =>
    world.areas[area] === region ? 0 : baseDelayMs(world, area, region)
  const homeOf = (area: Area): Region | undefined =>
    homes.toSorted((left, right) => distance(area, left) - distance(area, right))[0]
  return areasOf(world).filter((area) => patterns[world.pattern].usersHaveHomes !== true || homeOf(area) === home)
}

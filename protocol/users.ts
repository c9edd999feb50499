// Whose users the clients of an area are.
import { areasOf, type Layout, nearestRegion } from './layout.ts'
import { type PatternName, patterns } from './patterns/patterns.ts'
import type { Area, Region } from './sites.ts'

/** The client areas that use the data set with this home. */
export function areasUsing(world: Layout & { readonly pattern: PatternName }, home: Region): readonly Area[] {
  const { usersHaveHomes = false } = patterns[world.pattern]
  return areasOf(world).filter((area) => !usersHaveHomes || nearestRegion(world, area) === home)
}

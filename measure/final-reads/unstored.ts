// Projections of writes that Postgres does not have: what earlier drills lost with leave (`commit: async`, or disks whose loss an order
// accepted) stays in every Redis, since nobody takes it back. Known from before a drill, it is told from what that drill loses.
import type { Region } from '#protocol/sites.ts'
import { RegionRedis } from './redis.ts'
import { RegionPostgres } from './region-postgres.ts'
import type { EntityStores } from './entity.ts'

/**
 * Their ids, each found in one region at least.
 * @throws Error if a store does not answer
 */
export async function unstoredWrites(
  world: EntityStores,
  primary: Region,
  among: readonly Region[],
): Promise<ReadonlySet<string>> {
  await using postgres = new RegionPostgres(world, primary)
  const rows = await postgres.ask(`SELECT id::text AS id FROM ${world.entity.table}`)
  const stored = new Set(rows.map(({ id }) => String(id)))
  const unstored = new Set<string>()
  await Promise.all(
    among.map(async (region) => {
      await using redis = await RegionRedis.open(world, region)
      for await (const ids of redis.everyProjected()) for (const id of ids) if (!stored.has(id)) unstored.add(id)
    }),
  )
  return unstored
}

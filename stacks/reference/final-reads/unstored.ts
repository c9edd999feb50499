// Writes that Postgres lost in earlier drills (through `commit: async` or accepted data loss) remain in Redis forever.
// Listing these orphans before a drill prevents them from being attributed to it.
import type { Region } from '#protocol/sites.ts'
import { RegionRedis } from './redis.ts'
import { RegionPostgres } from './region-postgres.ts'
import type { EntityStores } from './entity.ts'

/**
 * Returns the IDs of writes that are in at least one Redis but not in Postgres.
 * @throws Error if a store does not respond
 */
export async function findOrphanedProjections(
  view: EntityStores,
  primary: Region,
  among: readonly Region[],
): Promise<ReadonlySet<string>> {
  await using postgres = new RegionPostgres(view, primary)
  const rows = await postgres.query(`SELECT id::text AS id FROM ${view.entity.table}`)
  const stored = new Set(rows.map(({ id }) => String(id)))
  const unstored = new Set<string>()
  await Promise.all(
    among.map(async (region) => {
      await using redis = await RegionRedis.open(view, region)
      for await (const ids of redis.everyProjected()) for (const id of ids) if (!stored.has(id)) unstored.add(id)
    }),
  )
  return unstored
}

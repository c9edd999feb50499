// Counts the orders that deleting a world would discard.
import { type DataSet, dataSetsOf, portsOf } from '#services/shared/reference/data-set.ts'
import { readinessCustomer } from '#services/shared/reference/own-customers.ts'
import type { Region } from '#schema/topology/sites.ts'
import { dataSetViews, type ReferenceWorld } from '../control/data-set-view.ts'
import { queryController } from '../control/view-world.ts'
import { usesOriginalDisks } from './lost-disks.ts'

const answersWithinMs = 5000
/** `exec` can be delayed for a long time while Docker starts another world's containers. */
const countsWithinMs = 60_000

/** Excludes the test writes of `up`. Returns null if the number is unknown. */
export async function countOrders(world: ReferenceWorld): Promise<number | null> {
  const { topology } = world
  const byRegion = topology.regions.map(async (region) => {
    const counts = await Promise.all(dataSetsOf(topology).map((dataSet) => countIn(world, region, dataSet)))
    return counts.includes(null) ? null : counts.reduce<number>((sum, count) => sum + (count ?? 0), 0)
  })
  const diskChecks = dataSetViews(world).map(async (view) => {
    const answers = topology.regions.map((region) => queryController(view, region, answersWithinMs).catch(() => []))
    return usesOriginalDisks(view.topology, (await Promise.all(answers)).flat())
  })
  // Backups may hold orders that were deleted.
  return maxOrderCount(await Promise.all(byRegion), (await Promise.all(diskChecks)).every(Boolean) && !topology.backups)
}

/**
 * Returns the highest count, because regions can differ. Returns null instead of 0 unless the world is certainly empty.
 * @param hasOriginalDisks if false, lost disks may have held orders that are still in Kafka and Redis
 */
export function maxOrderCount(counts: readonly (number | null)[], hasOriginalDisks: boolean): number | null {
  const max = Math.max(...counts.map((count) => count ?? 0))
  return max === 0 && (counts.includes(null) || !hasOriginalDisks) ? null : max
}

async function countIn(world: ReferenceWorld, site: Region, dataSet: DataSet): Promise<number | null> {
  const query = `SELECT count(*) FROM orders WHERE customer <> '${readinessCustomer}'`
  const port = String(portsOf(dataSet).postgres)
  const argv = ['psql', '-U', 'agent', '-h', '/var/run/postgresql', '-p', port, '-At', '-c', query, 'firedrill']
  const counted = await world.exec({ site, service: 'postgres' }, argv, countsWithinMs).catch(() => null)
  return counted !== null && /^\d+\n$/.test(counted.stdout) ? Number(counted.stdout) : null
}

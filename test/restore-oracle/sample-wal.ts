// Samples the WAL position of every node that acts as a primary, directly from Postgres.
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { Region } from '#schema/topology/sites.ts'
import { repeat } from '#util/repeat.ts'
import type { DataSetView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { RegionPostgres } from '#shipped-stacks/reference/final-reads/region-postgres.ts'
import type { WalSample } from './restore-oracle.ts'

const intervalMs = 300
const positionSql = `SELECT pg_current_wal_insert_lsn()::text AS lsn, extract(epoch FROM clock_timestamp()) * 1e6 AS us,
  (SELECT max(epoch) FROM firedrill.epoch) AS epoch WHERE NOT pg_is_in_recovery()`

/** Returns a list that grows until `stop` is aborted. Unreachable nodes are normal during a drill, and add nothing. */
export function sampleWal(view: DataSetView, stop: AbortSignal): readonly WalSample[] {
  const samples: WalSample[] = []
  const read = async (postgres: RegionPostgres): Promise<void> => {
    // Connect first, so that the bracket is narrow and standbys need no clock readings.
    if ((await postgres.query(positionSql)).length === 0) return
    const firstNs = await view.world.wan.clockNs()
    const rows = await postgres.query(positionSql)
    const lastNs = await view.world.wan.clockNs()
    for (const { lsn, us, epoch } of rows)
      samples.push({ firstNs, lastNs, lsn: lsnToBigInt(String(lsn)), wallUs: Number(us), epoch: Number(epoch) })
  }
  const poll = async (region: Region): Promise<void> => {
    await using postgres = new RegionPostgres(view, region)
    await repeat({ everyMs: intervalMs, immediate: true, signal: stop }, () => read(postgres)).ended
  }
  void Promise.allSettled(view.topology.regions.map(poll))
  return samples
}

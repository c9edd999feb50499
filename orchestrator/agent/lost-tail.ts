// Exports the transactions that a rewind will discard to a file, so that reports can refer to them.
import { mkdir, readdir, readFile } from 'node:fs/promises'
import type { Region } from '#schema/topology/sites.ts'
import { exportedTail, type ExportedTail } from '#services/shared/reference/agent.ts'
import type { Session } from '#services/shared/clients/postgres.ts'
import { oldestContiguousLsn, walRemovedSqlState } from './core/wal-files.ts'
import { writeDurably } from './durable-state.ts'
import type { Cluster } from './paths.ts'

const transactionsQuery = `SELECT xid::text FROM pg_get_wal_records_info($1::pg_lsn, $2::pg_lsn)
  WHERE resource_manager = 'Transaction' AND record_type LIKE 'COMMIT%'`

const walFilesQuery = 'SELECT name FROM pg_ls_waldir()'

/** Rows carry the id of the transaction that wrote them last. */
async function rowsWrittenBy(
  session: Session,
  table: string,
  ids: readonly string[],
): Promise<Record<string, unknown>[]> {
  const text = `SELECT to_jsonb(${table}) AS row FROM ${table} WHERE xmin::text = ANY ($1) ORDER BY created_at, id`
  return (await session.query(text, [ids])).rows.map((row) => row['row'] as Record<string, unknown>)
}

/** Ids of the transactions that committed between two LSNs; null: Postgres has removed some of that WAL. */
async function committed(session: Session, fromLsn: string, toLsn: string): Promise<string[] | null> {
  try {
    return (await session.query(transactionsQuery, [fromLsn, toLsn])).rows.map((row) => String(row['xid']))
  } catch (error) {
    if ((error as { code?: string }).code === walRemovedSqlState) return null
    throw error
  }
}

/** Fallback if the start of the divergent WAL has been removed: a partial export is better than never rejoining. */
async function committedInRemainingWal(session: Session, toLsn: string): Promise<string[]> {
  const files = (await session.query(walFilesQuery)).rows.map((row) => String(row['name']))
  return (await committed(session, oldestContiguousLsn(files, toLsn), toLsn)) ?? []
}

/**
 * Exports the number of transactions between two LSNs and this node's version of their orders and item writes.
 * @returns null if there are none
 */
export async function exportTail(
  session: Session,
  { exports }: Cluster,
  region: Region,
  epoch: number,
  fromLsn: string,
  toLsn: string,
): Promise<ExportedTail | null> {
  const all = await committed(session, fromLsn, toLsn)
  const ids = all ?? (await committedInRemainingWal(session, toLsn))
  if (all?.length === 0) return null
  const itemWrites = await rowsWrittenBy(session, 'item_writes', ids)
  const tail: ExportedTail = {
    name: `${region}-epoch-${epoch}-${fromLsn.replace('/', '_')}-${toLsn.replace('/', '_')}`,
    region,
    epoch,
    fromLsn,
    toLsn,
    whole: all !== null,
    transactions: ids.length,
    orders: await rowsWrittenBy(session, 'orders', ids),
    ...(itemWrites.length > 0 && { itemWrites }),
  }
  await mkdir(exports, { recursive: true })
  await writeDurably(`${exports}/${tail.name}.json`, JSON.stringify(tail, null, 2))
  return tail
}

export async function listTails({ exports }: Cluster): Promise<string[]> {
  const files = await readdir(exports).catch(() => [])
  return files
    .filter((file) => file.endsWith('.json'))
    .map((file) => file.slice(0, -'.json'.length))
    .sort()
}

/** Null if there is no such file. */
export async function readTail(cluster: Cluster, name: string): Promise<ExportedTail | null> {
  if (!(await listTails(cluster)).includes(name)) return null
  return exportedTail.parse(JSON.parse(await readFile(`${cluster.exports}/${name}.json`, 'utf8')))
}

// Copies lost rows from a restored instance to the primary, in one transaction.
import { type RowRestoreReply, type RowRestoreRequest, tableResult } from '#services/shared/reference/point-in-time.ts'
import { messageOf } from '#util/errors.ts'
import type { Session } from '#services/shared/clients/postgres.ts'
import {
  copySql,
  insertMissingSql,
  matchTable,
  requeueEventsSql,
  restoreColumnSql,
  tableDefinition,
  type TableDefinition,
  tablesSql,
} from './core/row-restore.ts'

type CopiedRows = Pick<RowRestoreReply, 'tables' | 'columns' | 'events' | 'errors'>
type Selection = Omit<RowRestoreRequest, 'target'>

/** Postgres must notice a closed connection during a statement, or a cancelled restore would keep its locks. */
const beginSql = `SET client_connection_check_interval = '200ms'; SET lock_timeout = '20s'; BEGIN;
  SELECT firedrill.begin_write();
  CREATE SCHEMA firedrill_restore; CREATE EXTENSION IF NOT EXISTS dblink SCHEMA firedrill_restore;
  SET search_path = public, firedrill_restore`

const conninfoSql = `SELECT format('port=%s user=%s dbname=%s', current_setting('port'), user, current_database()) AS conninfo`

const readTables = async (session: Session): Promise<readonly TableDefinition[]> =>
  tableDefinition.array().parse((await session.query(tablesSql)).rows)

/** Both servers must run on one host. @throws Error that states whether the primary may have changed */
export async function copyLostRows(source: Session, primary: Session, selection: Selection): Promise<CopiedRows> {
  const copied = await copyTables(source, primary, selection).catch((error: unknown) => {
    const reason = primary.isOpen ? messageOf(error) : 'the primary has stopped or moved; repeat the restore'
    throw new Error(`the restore was rolled back: ${reason}`, { cause: error })
  })
  const commit = await primary.query('COMMIT').catch(() => null)
  if (commit?.unconfirmed !== false)
    throw new Error('the commit was not confirmed; either all rows were restored or none, so repeat the restore')
  return copied
}

async function copyTables(
  source: Session,
  primary: Session,
  { tables, droppedColumns }: Selection,
): Promise<CopiedRows> {
  const earlier = await readTables(source)
  const names = earlier.map(({ name }) => name)
  const unknown = tables.find((name) => !names.includes(name))
  if (unknown !== undefined) throw new Error(`table ${unknown} did not exist at the target; use ${names.join(', ')}`)
  const conninfo = String((await source.query(conninfoSql)).rows[0]?.['conninfo'])
  const result: CopiedRows = { tables: [], columns: [], events: 0, errors: [] }
  await primary.query(beginSql)
  const current = new Map((await readTables(primary)).map((table) => [table.name, table]))
  // The outbox comes last, because only events of existing orders are queued.
  for (const table of earlier.toSorted((left, right) => +(left.name === 'outbox') - +(right.name === 'outbox'))) {
    if (tables.length > 0 && !tables.includes(table.name)) continue
    const { match, errors } = matchTable(table, current.get(table.name), droppedColumns)
    result.errors.push(...errors)
    if (match === null) continue
    await primary.query(copySql(match, conninfo))
    for (const column of match.dropped) {
      const name = `${table.name}.${column.name}`
      const differing = await primary.query(restoreColumnSql(match, column))
      if (differing.rows.length === 0) result.columns.push(name)
      else result.errors.push(`column ${name} was added again and has other values; rename it and repeat the restore`)
    }
    const isOutbox = table.name === 'outbox'
    const [row] = (await primary.query(isOutbox ? requeueEventsSql : insertMissingSql(match))).rows
    if (isOutbox) result.events = Number(row?.['events'])
    else result.tables.push(tableResult.parse({ table: table.name, ...row }))
  }
  await primary.query('DROP SCHEMA firedrill_restore CASCADE; SET CONSTRAINTS ALL IMMEDIATE')
  return result
}

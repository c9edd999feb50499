// Searches the tables of a MySQL server for a text.
import mysql from 'mysql2/promise'
import { columnSeparator, type FoundRows, type ListedTable, type RowSearch, type Select } from '../database.ts'

/** A table's name, which is qualified unless it is in the URL's database. */
const tableName = `CONCAT(IF(table_schema = DATABASE(), '', CONCAT(table_schema, '.')), table_name)`
const isAppSchema = `table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`

/** Returns the columns that meet the condition, by table. */
async function listColumns(select: Select, condition: string): Promise<ReadonlyMap<string, readonly string[]>> {
  const rows = await select(`SELECT CONCAT(${tableName}, '/', column_name) FROM information_schema.columns
    WHERE ${condition} AND ${isAppSchema}
      AND (table_schema, table_name) NOT IN (SELECT table_schema, table_name FROM information_schema.views)
    ORDER BY table_name, ordinal_position`)
  const groups = Map.groupBy(rows, (row) => row.split('/')[0]!)
  return new Map([...groups].map(([table, own]) => [table, own.map((row) => row.slice(table.length + 1))]))
}

/** Casts to binary, because columns with different collations cannot be concatenated. */
function concatenate(columns: readonly string[]): string {
  const list = columns.map((column) => `IFNULL(CAST(${mysql.escapeId(column, true)} AS BINARY), '')`)
  return `CONCAT_WS('${columnSeparator}', ${list.join()})`
}

/** Since MySQL 9.6, MD5 and SHA1 need a component that is not installed by default. */
const digestOf = (columns: readonly string[], digits: number): string =>
  `LEFT(SHA2(${concatenate(columns)}, 256), ${digits})`

/** By default, MySQL 8 caches the times of a table for a day. MariaDB skips the comment. */
const withoutCache = 'SET autocommit = 1 /*!80003 , information_schema_stats_expiry = 0 */;'

/** The server does not tell an insert from other changes, so the changes of a written table are unknown. */
export async function listTables(select: Select): Promise<readonly ListedTable[]> {
  const statuses = await select(`${withoutCache}
    SELECT CONCAT_WS('/', ${tableName}, update_time IS NULL, create_time) FROM information_schema.tables
    WHERE ${isAppSchema}`)
  const keys = await listColumns(select, `column_key = 'PRI'`)
  return [...(await listColumns(select, 'TRUE'))].map(([table, columns]): ListedTable => {
    const [, isUnwritten, createdAt] = statuses.find((status) => status.startsWith(`${table}/`))?.split('/') ?? []
    const key = keys.get(table)
    const id = digestOf(key ?? columns, 16)
    const text = `CONCAT_WS(' ', ${[id, ...columns.map((column) => digestOf([column], 8))].join()})`
    const query = `SELECT ${text} FROM ${mysql.escapeId(table)}`
    const order = key?.map((column) => `${mysql.escapeId(column, true)} DESC`).join() ?? 'NULL'
    return {
      table,
      createdAt,
      changes: isUnwritten === '1' ? { updated: 0, deleted: 0 } : undefined,
      digestQuery: (rows) =>
        typeof rows === 'number' ? `${query} LIMIT ${rows}` : `${query} WHERE ${id} IN (${mysql.escape([...rows])})`,
      newestQuery: (rows) => `${query} ORDER BY ${order} LIMIT ${rows}`,
    }
  })
}

export async function findRows({ select, prefixes, isWanted }: RowSearch): Promise<readonly FoundRows[]> {
  const found: FoundRows[] = []
  for (const [table, columns] of await listColumns(select, `data_type RLIKE 'char|text|json|blob|binary'`)) {
    if (!isWanted(table)) continue
    // In latin1, every byte is valid and LIKE is case-insensitive.
    const text = `CONVERT(${concatenate(columns)} USING latin1)`
    const condition = prefixes.map((prefix) => `${text} LIKE '%${prefix}%'`).join(' OR ')
    const texts = await select(`SELECT ${text} FROM ${mysql.escapeId(table)} WHERE ${condition}`, table)
    found.push({ table, columns, texts })
  }
  return found
}

// Searches the tables of a MySQL server for a text.
import mysql from 'mysql2/promise'
import { columnSeparator, type FoundRows, type RowSearch, type Select } from '../database.ts'

/** A table's name, which is qualified unless it is in the URL's database. */
const qualify = (schema: string, table: string): string =>
  `CONCAT(IF(${schema} = DATABASE(), '', CONCAT(${schema}, '.')), ${table})`
const tableName = qualify('table_schema', 'table_name')
const isAppSchema = `table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`

/** By default, MySQL 8 caches the statistics of a table for a day. MariaDB skips the comment. */
export const rowCountsQuery = `SET autocommit = 1 /*!80003 , information_schema_stats_expiry = 0 */;
  SELECT CONCAT(table_rows, ' ', ${tableName}) FROM information_schema.tables
  WHERE ${isAppSchema} AND table_rows IS NOT NULL`

interface ForeignKey {
  readonly parent: string
  readonly child: string
  /** Whether the row `child` refers to the row `app`. */
  readonly condition: string
}

async function listForeignKeys(select: Select): Promise<readonly ForeignKey[]> {
  const parentName = qualify('referenced_table_schema', 'referenced_table_name')
  const rows = await select(`
    SELECT CONCAT_WS('${columnSeparator}', ${parentName}, ${tableName}, constraint_name, column_name, referenced_column_name)
    FROM information_schema.key_column_usage WHERE referenced_table_name IS NOT NULL AND ${isAppSchema}`)
  const columns = rows.map((row) => {
    const [parent = '', child = '', constraint, own, referenced] = row.split(columnSeparator)
    const condition = `child.${mysql.escapeId(own, true)} = app.${mysql.escapeId(referenced, true)}`
    return { parent, child, constraint, condition }
  })
  return [...Map.groupBy(columns, ({ child, constraint }) => `${child}/${constraint}`).values()].map((own) => {
    const { parent, child } = own[0]!
    return { parent, child, condition: own.map(({ condition }) => condition).join(' AND ') }
  })
}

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

/** In latin1, every byte is valid and LIKE is case-insensitive. */
const textOf = (columns: readonly string[]): string => `CONVERT(${concatenate(columns)} USING latin1)`

export async function findRows({
  select,
  prefixes,
  isWanted,
  isChildWanted,
}: RowSearch): Promise<readonly FoundRows[]> {
  const foreignKeys = (await listForeignKeys(select)).filter(({ child }) => isChildWanted(child))
  const textColumns = await listColumns(select, `data_type RLIKE 'char|text|json|blob|binary'`)
  function hasPrefix(table: string): string {
    const columns = textColumns.get(table)
    if (columns === undefined) return 'FALSE'
    return prefixes.map((prefix) => `${textOf(columns)} LIKE '%${prefix}%'`).join(' OR ')
  }
  // The server requires an index for each foreign key, so this subquery is cheap.
  const countChildren = ({ child, condition }: ForeignKey): string =>
    `(SELECT COUNT(*) FROM ${mysql.escapeId(child)} child WHERE ${condition} AND NOT (${hasPrefix(child)}))`
  const found: FoundRows[] = []
  for (const [table, columns] of textColumns) {
    if (!isWanted(table)) continue
    const references = foreignKeys.filter(({ parent }) => parent === table)
    const text = `CONCAT_WS('${columnSeparator}', ${[...references.map(countChildren), textOf(columns)].join()})`
    const query = `SELECT ${text} FROM ${mysql.escapeId(table)} app WHERE ${hasPrefix(table)}`
    const rows = (await select(query, table)).map((row) => row.split(columnSeparator))
    const texts = rows.map((row) => row.slice(references.length).join(columnSeparator))
    const children = references.map(({ child }, index) => ({
      table: child,
      counts: rows.map((row) => Number(row[index])),
    }))
    found.push({ table, columns, texts, children })
  }
  return found
}

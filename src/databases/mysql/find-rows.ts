// Searches the tables of a MySQL server for a text.
import mysql from 'mysql2/promise'
import { columnSeparator, type FoundRows, type RowSearch, type Select } from '../database.ts'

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

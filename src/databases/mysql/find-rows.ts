// Searches the tables of a MySQL server for a text.
import mysql from 'mysql2/promise'
import { columnSeparator, type FoundRows, type RowSearch } from '../database.ts'

/** Lists the text and binary columns as TABLE/COLUMN. TABLE is qualified unless it is in the URL's database. */
const textColumns = `SELECT CONCAT(IF(table_schema = DATABASE(), '', CONCAT(table_schema, '.')), table_name, '/', column_name)
  FROM information_schema.columns
  WHERE data_type RLIKE 'char|text|json|blob|binary'
    AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
    AND (table_schema, table_name) NOT IN (SELECT table_schema, table_name FROM information_schema.views)
  ORDER BY table_name, ordinal_position`

export async function findRows({ select, prefixes, isWanted }: RowSearch): Promise<readonly FoundRows[]> {
  const found: FoundRows[] = []
  for (const [table, rows] of Map.groupBy(await select(textColumns), (row) => row.split('/')[0]!)) {
    if (!isWanted(table)) continue
    const columns = rows.map((row) => row.slice(table.length + 1))
    // Cast to binary, because columns with different collations cannot be concatenated. Then convert to latin1, in
    // which every byte is valid and LIKE is case-insensitive.
    const list = columns.map((column) => `IFNULL(CAST(${mysql.escapeId(column, true)} AS BINARY), '')`)
    const text = `CONVERT(CONCAT_WS('${columnSeparator}', ${list.join()}) USING latin1)`
    const condition = prefixes.map((prefix) => `${text} LIKE '%${prefix}%'`).join(' OR ')
    const texts = await select(`SELECT ${text} FROM ${mysql.escapeId(table)} WHERE ${condition}`, table)
    found.push({ table, columns, texts })
  }
  return found
}

// Searches the tables of a MySQL server for a text.
import mysql from 'mysql2/promise'
import type { Column } from '#schema/load/search.ts'
import type { Select } from '../database.ts'

/** The schema is empty if it is that of the URL. */
const textColumns = `SELECT CONCAT_WS('/', IF(table_schema = DATABASE(), '', table_schema), table_name, data_type, column_name)
  FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
  WHERE table_type <> 'VIEW' AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
  ORDER BY table_name, ordinal_position`

export async function findColumns(select: Select, marker: string): Promise<readonly Column[]> {
  const found: Column[] = []
  for (const row of await select(textColumns)) {
    const [schema, name = '', type = '', ...rest] = row.split('/')
    if (!/char|text|json|blob|binary/.test(type)) continue
    const table = mysql.escapeId(schema === '' ? name : `${schema}.${name}`)
    const column = mysql.escapeId(rest.join('/'), true)
    const matches = await select(`SELECT 1 FROM ${table} WHERE ${column} LIKE '%${marker}%' LIMIT 1`)
    // The client library would parse JSON, which MariaDB lists as longtext.
    const text = ['json', 'longtext'].includes(type) ? `CAST(${column} AS BINARY)` : column
    if (matches.length > 0) found.push({ table, query: `SELECT ${text} FROM ${table}` })
  }
  return found
}

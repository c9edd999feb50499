// Searches the tables of a Postgres database for a text.
import type { Column } from '#schema/load/search.ts'
import type { Select } from '../database.ts'

/** Each row has a table, and an expression for one of its columns as text. A partition is read through its parent. */
const textColumns = `SELECT json_build_array(class.oid::regclass::text, format(
    CASE WHEN typcategory = 'S' THEN '%I' WHEN typname = 'bytea' THEN 'encode(%I, ''escape'')' ELSE '%I::text' END, attname))::text
  FROM pg_class class JOIN pg_attribute ON attrelid = class.oid JOIN pg_type type ON type.oid = atttypid
  WHERE relkind IN ('r', 'p') AND NOT relispartition AND attnum > 0 AND NOT attisdropped
    AND relnamespace::regnamespace::text !~ '^(pg_|information_schema$)'
    AND has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(class.oid, 'SELECT')
    AND (typcategory IN ('S', 'A') OR typname IN ('json', 'jsonb', 'xml', 'hstore', 'bytea'))
  ORDER BY relname, attnum`

export const otherDatabasesQuery = `SELECT datname FROM pg_database
  WHERE datname <> current_database() AND datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT')`

export async function findColumns(select: Select, marker: string): Promise<readonly Column[]> {
  const found: Column[] = []
  for (const row of await select(textColumns)) {
    const [table, column] = JSON.parse(row) as [string, string]
    // LIKE rejects a case-insensitive collation.
    const matches = await select(`SELECT 1 FROM ${table} WHERE ${column} COLLATE "C" LIKE '%${marker}%' LIMIT 1`)
    if (matches.length > 0) found.push({ table, query: `SELECT ${column} FROM ${table}` })
  }
  return found
}

// Searches the tables of a Postgres database for a text.
import { columnSeparator, type FoundRows, type RowSearch } from '../database.ts'

/** Each row has a table, a list of its columns as text, and their names. A partition is read through its parent. */
const textColumns = `SELECT json_build_array(class.oid::regclass::text, string_agg(format(
    CASE typname WHEN 'bytea' THEN 'encode(%I, ''escape'')' ELSE '%I::text' END || ' COLLATE "C"', attname), ', '),
    array_agg(attname))::text
  FROM pg_class class JOIN pg_attribute ON attrelid = class.oid JOIN pg_type type ON type.oid = atttypid
  WHERE relkind IN ('r', 'p') AND class.oid NOT IN (SELECT inhrelid FROM pg_inherits) AND attnum > 0 AND NOT attisdropped
    AND relnamespace::regnamespace::text !~ '^(pg_|information_schema$)'
    AND has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(class.oid, 'SELECT')
    AND (typcategory IN ('S', 'A', 'C') OR typname IN ('json', 'jsonb', 'xml', 'hstore', 'bytea') OR typtype = 'd')
  GROUP BY class.oid ORDER BY class.oid`

export const otherDatabasesQuery = `SELECT datname FROM pg_database
  WHERE datname <> current_database() AND datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT')`

export async function findRows({ select, prefixes, isWanted }: RowSearch): Promise<readonly FoundRows[]> {
  const found: FoundRows[] = []
  const patterns = prefixes.map((prefix) => `%${prefix}%`).join()
  for (const row of await select(textColumns)) {
    const [quoted, list, columns] = JSON.parse(row) as [string, string, string[]]
    const table = quoted.replaceAll('"', '')
    if (!isWanted(table)) continue
    const text = `array_to_string(ARRAY[${list}], '${columnSeparator}', '')`
    const texts = await select(`SELECT ${text} FROM ${quoted} WHERE lower(${text}) LIKE ANY ('{${patterns}}')`, table)
    found.push({ table, columns, texts })
  }
  return found
}

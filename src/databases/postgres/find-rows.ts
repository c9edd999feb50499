// Searches the tables of a Postgres database for a text.
import { columnSeparator, type FindRows, type FoundRows, type RowSearch, type Select } from '../database.ts'
import { Wal } from './wal.ts'

/** Compiling a search does not pay off, and fails on a server that lacks the JIT library. */
const withoutJit = 'SET LOCAL jit = off;'

/** A partition is read through its parent. */
const isAppTable = `relkind IN ('r', 'p') AND class.oid NOT IN (SELECT inhrelid FROM pg_inherits)
  AND relnamespace::regnamespace::text !~ '^(pg_|information_schema$)'`

/** Each row has a table's OID, its name, a list of its columns as text, and their names. */
const textColumns = (condition: string): string => `${withoutJit}
  SELECT json_build_array(class.oid, class.oid::regclass::text, string_agg(format(
    CASE typname WHEN 'bytea' THEN 'encode(%I, ''escape'')' ELSE '%I::text' END || ' COLLATE "C"', attname), ', '),
    array_agg(attname))::text
  FROM pg_class class JOIN pg_attribute ON attrelid = class.oid JOIN pg_type type ON type.oid = atttypid
  WHERE ${condition} AND ${isAppTable} AND attnum > 0 AND NOT attisdropped
    AND has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(class.oid, 'SELECT')
    AND (typcategory IN ('S', 'A', 'C') OR typname IN ('json', 'jsonb', 'xml', 'hstore', 'bytea') OR typtype = 'd')
  GROUP BY class.oid ORDER BY class.oid`

/**
 * Lists each table's OID with its own file and those of its partitions, as `TABLE FILE`. The file is omitted if the
 * write-ahead log does not show its rows, as for an unlogged or a foreign table.
 */
const filesQuery = `${withoutJit} WITH RECURSIVE member (root, oid) AS (
    SELECT oid, oid FROM pg_class class WHERE ${isAppTable}
    UNION SELECT root, inhrelid FROM member JOIN pg_inherits ON inhparent = member.oid)
  SELECT concat_ws(' ', root, CASE WHEN relpersistence = 'p' AND relam = (SELECT oid FROM pg_am WHERE amname = 'heap')
    THEN (SELECT oid FROM pg_database WHERE datname = current_database()) || '/' || pg_relation_filenode(oid) END)
  FROM member JOIN pg_class USING (oid) WHERE relkind <> 'p' ORDER BY root, oid`

export const otherDatabasesQuery = `SELECT datname FROM pg_database
  WHERE datname <> current_database() AND datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT')`

/** By a table's OID, the pages to read, or `all`. */
type Scope = ReadonlyMap<string, readonly number[] | 'all'>

/** @param scope Default: all pages of all tables. */
export async function findRows(
  { select, prefixes, isWanted }: RowSearch,
  scope?: Scope,
): Promise<readonly FoundRows[]> {
  if (scope?.size === 0) return []
  const found: FoundRows[] = []
  const patterns = prefixes.map((prefix) => `%${prefix}%`).join()
  const isInScope = scope === undefined ? 'true' : `class.oid IN (${[...scope.keys()].join()})`
  for (const row of await select(textColumns(isInScope))) {
    const [oid, quoted, list, columns] = JSON.parse(row) as [string, string, string, string[]]
    const table = quoted.replaceAll('"', '')
    if (!isWanted(table)) continue
    const text = `array_to_string(ARRAY[${list}], '${columnSeparator}', '')`
    const query = `SELECT ${text} FROM ${quoted} app WHERE lower(${text}) LIKE ANY ('{${patterns}}')`
    const pages = scope?.get(oid) ?? 'all'
    const texts = await select(`${withoutJit} ${pages === 'all' ? query : limitToPages(query, pages)}`, table)
    found.push({ table, columns, texts })
  }
  return found
}

/** `OFFSET 0` keeps the planner from turning the subquery into a join, which would read the whole table. */
function limitToPages(query: string, pages: readonly number[]): string {
  const isInPage = `app.ctid BETWEEN format('(%s,0)', page.number)::tid AND format('(%s,65535)', page.number)::tid`
  return `SELECT found.* FROM unnest('{${pages.join()}}'::bigint[]) page (number), LATERAL (${query} AND ${isInPage} OFFSET 0) found`
}

/** Returns a search that reads only the pages that receive a row from now on, by an insert or an update. */
export async function trackRows(selectNow: Select): Promise<FindRows> {
  const walNow = await Wal.open(selectNow)
  // A later file is read in full, because a rewrite such as VACUUM FULL does not log its rows one by one.
  const files = (await selectNow(filesQuery)).flatMap((row) => row.split(' ')[1] ?? [])
  const pagesByFile = new Map(files.map((file) => [file, new Set<number>()]))
  let mark = await walNow.markEnd()

  /** Also returns the tables that it could not search. @throws if the log does not prove the result complete */
  async function searchNewPages(search: RowSearch) {
    const { select } = search
    // Take the snapshot before reading the log. Otherwise, an update could move a row to a page that is not listed yet.
    await select('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY')
    const wal = await Wal.open(select)
    // A concurrent search may move `mark`, so read it before the new end.
    const start = mark
    const end = await wal.markEnd()
    await wal.readPages(start, end, (file, page) => pagesByFile.get(file)?.add(page))
    mark = end

    const listed = await select(filesQuery)
    const changed = new Map<string, readonly number[]>()
    const untracked = new Map<string, 'all'>()
    for (const [oid, rows] of Map.groupBy(listed, (row) => row.split(' ')[0]!)) {
      const parts = rows.map((row) => pagesByFile.get(row.split(' ')[1] ?? ''))
      const pages = new Set(parts.flatMap((part) => [...(part ?? [])]))
      if (parts.includes(undefined)) untracked.set(oid, 'all')
      else if (pages.size > 0) changed.set(oid, [...pages])
    }
    const found = await findRows(search, changed)
    // A snapshot does not protect against a rewrite, which moves the rows to other pages.
    if (changed.size > 0 && (await select(filesQuery)).join() !== listed.join())
      throw new Error('a table was rewritten')
    return { found, untracked }
  }

  return async (search) => {
    // The full search needs no log, and reports any error that also affects it.
    const result = await searchNewPages(search).catch(() => undefined)
    await search.select('ROLLBACK')
    return result === undefined ? findRows(search) : [...result.found, ...(await findRows(search, result.untracked))]
  }
}

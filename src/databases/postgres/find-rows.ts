// Searches the tables of a Postgres database for a text.
import { escapeLiteral } from 'pg'
import {
  type ChildRows,
  columnSeparator,
  type FindRows,
  type FoundRows,
  type RowSearch,
  type Select,
} from '../database.ts'
import { Wal } from './wal.ts'

/** Compiling a search does not pay off, and fails on a server that lacks the JIT library. */
const withoutJit = 'SET LOCAL jit = off;'

/** A partition is read through its parent. */
const isAppTable = `relkind IN ('r', 'p') AND class.oid NOT IN (SELECT inhrelid FROM pg_inherits)
  AND relnamespace::regnamespace::text !~ '^(pg_|information_schema$)'`

const isReadable = `has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(class.oid, 'SELECT')`

/** Pairs each table with itself, and with each of its partitions. */
const withMembers = `WITH RECURSIVE member (root, oid) AS (
    SELECT oid, oid FROM pg_class class WHERE ${isAppTable}
    UNION SELECT root, inhrelid FROM member JOIN pg_inherits ON inhparent = member.oid)`

/** Each row has a table's OID, its name, a list of its columns as text, and their names. */
const textColumns = (condition: string): string => `${withoutJit}
  SELECT json_build_array(class.oid, class.oid::regclass::text, string_agg(format(
    CASE typname WHEN 'bytea' THEN 'encode(%I, ''escape'')' ELSE '%I::text' END || ' COLLATE "C"', attname), ', '),
    array_agg(attname))::text
  FROM pg_class class JOIN pg_attribute ON attrelid = class.oid JOIN pg_type type ON type.oid = atttypid
  WHERE ${condition} AND ${isAppTable} AND attnum > 0 AND NOT attisdropped AND ${isReadable}
    AND (typcategory IN ('S', 'A', 'C') OR typname IN ('json', 'jsonb', 'xml', 'hstore', 'bytea') OR typtype = 'd')
  GROUP BY class.oid ORDER BY class.oid`

/**
 * Lists each table's OID with its own file and those of its partitions, as `TABLE FILE`. The file is omitted if the
 * write-ahead log does not show its rows, as for an unlogged or a foreign table.
 */
const filesQuery = `${withoutJit} ${withMembers}
  SELECT concat_ws(' ', root, CASE WHEN relpersistence = 'p' AND relam = (SELECT oid FROM pg_am WHERE amname = 'heap')
    THEN (SELECT oid FROM pg_database WHERE datname = current_database()) || '/' || pg_relation_filenode(oid) END)
  FROM member JOIN pg_class USING (oid) WHERE relkind <> 'p' ORDER BY root, oid`

/** An analysis of a table would correct `n_live_tup`, although no row has changed. */
export const rowCountsQuery = `${withoutJit} ${withMembers}
  SELECT sum(pg_stat_get_tuples_inserted(oid) - pg_stat_get_tuples_deleted(oid))
    || ' ' || replace(root::regclass::text, '"', '')
  FROM member GROUP BY root`

/** All names are quoted. */
interface ForeignKey {
  readonly parentOid: string
  readonly childOid: string
  readonly child: string
  readonly columns: readonly Readonly<{ own: string; referenced: string; type: string }>[]
}

const foreignKeysQuery = `${withoutJit}
  SELECT json_build_object('parentOid', confrelid, 'childOid', conrelid, 'child', conrelid::regclass::text, 'columns', (
    SELECT json_agg(json_build_object('own', quote_ident(own.attname), 'referenced', quote_ident(referenced.attname),
      'type', format_type(referenced.atttypid, referenced.atttypmod)))
    FROM unnest(conkey, confkey) pair (own_number, referenced_number)
      JOIN pg_attribute own ON (own.attrelid, own.attnum) = (conrelid, own_number)
      JOIN pg_attribute referenced ON (referenced.attrelid, referenced.attnum) = (confrelid, referenced_number)))::text
  FROM pg_constraint JOIN pg_class class ON class.oid = conrelid WHERE contype = 'f' AND ${isAppTable} AND ${isReadable}`

export const otherDatabasesQuery = `SELECT datname FROM pg_database
  WHERE datname <> current_database() AND datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT')`

type Pages = readonly number[] | 'all'
/** By a table's OID, the pages to read. */
type Scope = ReadonlyMap<string, Pages>
/** A found row's text, and for each foreign key that refers to its table, the values of the referenced columns. */
type FoundRow = readonly [text: string, ...values: (string | null)[][]]

const unquote = (name: string): string => name.replaceAll('"', '')

function hasPrefix(text: string, prefixes: readonly string[]): string {
  return `lower(${text}) LIKE ANY ('{${prefixes.map((prefix) => `%${prefix}%`).join()}}')`
}

/**
 * @param scope Default: all pages of all tables.
 * @param childScope the same for the rows that refer to the found ones
 */
export async function findRows(search: RowSearch, scope?: Scope, childScope?: Scope): Promise<readonly FoundRows[]> {
  const { select, prefixes, isWanted, isChildWanted } = search
  if (scope?.size === 0) return []
  const foreignKeys = (await select(foreignKeysQuery))
    .map((row) => JSON.parse(row) as ForeignKey)
    .filter(({ child, childOid }) => isChildWanted(unquote(child)) && (childScope?.has(childOid) ?? true))
  const found: FoundRows[] = []
  const isInScope = scope === undefined ? 'true' : `class.oid IN (${[...scope.keys()].join()})`
  for (const listed of await select(textColumns(isInScope))) {
    const [oid, quoted, list, columns] = JSON.parse(listed) as [string, string, string, string[]]
    const table = unquote(quoted)
    if (!isWanted(table)) continue
    const references = foreignKeys.filter(({ parentOid }) => parentOid === oid)
    const text = `array_to_string(ARRAY[${list}], '${columnSeparator}', '')`
    const values = references.map(
      (key) => `to_json(ARRAY[${key.columns.map(({ referenced }) => `${referenced}::text`).join()}])`,
    )
    const query = `SELECT to_json(ARRAY[${[`to_json(${text})`, ...values].join()}])::text
      FROM ${quoted} app WHERE ${hasPrefix(text, prefixes)}`
    const replies = await select(`${withoutJit} ${limitToPages(query, scope?.get(oid))}`, table)
    const rows = replies.map((reply) => JSON.parse(reply) as FoundRow)
    const children = await Array.fromAsync(rows.length === 0 ? [] : references, (key, index) => {
      const parents = rows.map(([, ...referenced]) => referenced[index]!)
      return countChildren(search, key, parents, childScope?.get(key.childOid))
    })
    found.push({ table, columns, texts: rows.map(([own]) => own), children })
  }
  return found
}

/**
 * Uses one join for all parents, because Postgres needs no index on a foreign key.
 * @param parents for each found row, the values of the referenced columns
 */
async function countChildren(
  { select, prefixes }: RowSearch,
  { child, columns }: ForeignKey,
  parents: readonly (readonly (string | null)[])[],
  pages: Pages | undefined,
): Promise<ChildRows> {
  const records = parents.map((values, number) => ({
    number,
    ...Object.fromEntries(values.map((value, index) => [`value${index}`, value])),
  }))
  const definitions = columns.map(({ type }, index) => `value${index} ${type}`).join()
  const list = columns.map(({ own }) => `app.${own}`).join()
  const hasOwnKey = hasPrefix('ROW(app.*)::text COLLATE "C"', prefixes)
  const childRows = limitToPages(`SELECT ${list} FROM ${child} app WHERE NOT ${hasOwnKey}`, pages)
  const query = `${withoutJit} SELECT json_build_array(parent.number, count(*))::text
    FROM json_to_recordset(${escapeLiteral(JSON.stringify(records))}) parent (number int, ${definitions})
      JOIN (${childRows}) child ON ${columns.map(({ own }, index) => `child.${own} = parent.value${index}`).join(' AND ')}
    GROUP BY parent.number`
  const table = unquote(child)
  const counts = new Map((await select(query, table)).map((row) => JSON.parse(row) as [number, number]))
  return { table, counts: records.map(({ number }) => counts.get(number) ?? 0) }
}

/** `OFFSET 0` keeps the planner from turning the subquery into a join, which would read the whole table. */
function limitToPages(query: string, pages: Pages = 'all'): string {
  if (pages === 'all') return query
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
    // A row that refers to a new row is in a changed page too.
    const found = await findRows(search, changed, new Map<string, Pages>([...changed, ...untracked]))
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

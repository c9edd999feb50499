// Builds the SQL that copies lost rows from a restored instance to the primary, whose schema may have changed since.
import { z } from 'zod'
import { maxListedConflicts } from '#protocol/reference/point-in-time.ts'

/** Lists the user tables in order of creation, which usually puts referenced tables first. All names are quoted. */
export const tablesSql = `SELECT c.oid, c.oid::regclass::text AS name, json_agg(json_build_object(
    'number', attnum, 'name', quote_ident(attname), 'type', format_type(atttypid, atttypmod), 'isRequired', attnotnull,
    'isKey', EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p' AND attnum = ANY (conkey)),
    'default', (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE (adrelid, adnum) = (c.oid, attnum)),
    'sequence', quote_literal(pg_get_serial_sequence(c.oid::regclass::text, attname)),
    'grants', ARRAY(SELECT format('GRANT %s (%I) ON %s TO %s', privilege_type, attname, c.oid::regclass,
      coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC')) FROM aclexplode(attacl))
  ) ORDER BY attnum) AS columns
FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
WHERE relkind = 'r' AND relpersistence = 'p'
  AND relnamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema', 'firedrill')
GROUP BY c.oid ORDER BY c.oid`

const column = z.object({
  number: z.number(),
  name: z.string(),
  type: z.string(),
  isRequired: z.boolean(),
  isKey: z.boolean(),
  default: z.string().nullable(),
  /** The name of the column's sequence, as an SQL literal. */
  sequence: z.string().nullable(),
  grants: z.array(z.string()),
})
type Column = z.infer<typeof column>

export const tableDefinition = z.object({ oid: z.number(), name: z.string(), columns: z.array(column) })
export type TableDefinition = z.infer<typeof tableDefinition>

export interface TableMatch {
  readonly table: string
  /** Columns of the primary, each with its name in the restored instance. */
  readonly columns: readonly (Column & { readonly source: string })[]
  /** The dropped columns that are to be restored. They are in `columns` too. */
  readonly dropped: readonly Column[]
}

/** Pairs the columns of a table at the target with those on the primary. `match` is null if no row can be restored. */
export function matchTable(
  earlier: TableDefinition,
  current: TableDefinition | undefined,
  restoresDropped: boolean,
): { readonly match: TableMatch | null; readonly errors: readonly string[] } {
  const table = earlier.name
  if (current === undefined)
    return { match: null, errors: [`table ${table} no longer exists; create it and repeat the restore`] }
  // A renamed column keeps its number, and one that was dropped and added again does not.
  const identity = earlier.oid === current.oid ? 'number' : 'name'
  const find = (wanted: Column, by: 'number' | 'name'): Column | undefined =>
    current.columns.find((each) => each[by] === wanted[by])
  const dropped = earlier.columns.filter((each) => find(each, identity) === undefined)
  const columns = earlier.columns.flatMap((each) => {
    const added = restoresDropped ? { ...each, isKey: false, sequence: null } : undefined
    const found = find(each, identity) ?? find(each, 'name') ?? added
    return found === undefined ? [] : [{ ...found, source: each.name }]
  })
  const keys = columns.filter(({ isKey }) => isKey).length
  if (keys === 0 || keys < current.columns.filter(({ isKey }) => isKey).length)
    return { match: null, errors: [`table ${table} has no primary key that identifies the earlier rows; add one`] }
  if (restoresDropped) return { match: { table, columns, dropped }, errors: [] }
  const errors = dropped
    .filter((each) => find(each, 'name') === undefined)
    .map(({ name }) => `column ${table}.${name} was dropped; to restore it, add --dropped-columns`)
  return { match: { table, columns, dropped: [] }, errors }
}

const names = (columns: readonly Column[], prefix = ''): string => columns.map(({ name }) => prefix + name).join(', ')
const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`

/** Joins `alias` to the earlier row, `e`. */
function sameKey({ columns }: TableMatch, alias: string): string {
  const key = columns.filter(({ isKey }) => isKey)
  return `(${names(key, `${alias}.`)}) = (${names(key, 'e.')})`
}

/** Fills the temporary table `earlier`. Values are converted to the current types. @param source a libpq conninfo */
export function copySql({ table, columns }: TableMatch, source: string): string {
  const select = `SELECT ${columns.map((each) => each.source).join(', ')} FROM ONLY ${table}`
  return `DROP TABLE IF EXISTS pg_temp.earlier;
    CREATE TEMPORARY TABLE earlier ON COMMIT DROP AS SELECT * FROM dblink(${literal(source)}, ${literal(select)})
      AS copied (${columns.map(({ name, type }) => `${name} ${type}`).join(', ')});
    ANALYZE earlier`
}

/** Adds a dropped column and fills it. It stays nullable if rows were written without it. */
export function restoreColumnSql(match: TableMatch, { name, type, grants, ...definition }: Column): string {
  const alter = `ALTER TABLE ${match.table} ALTER COLUMN ${name}`
  const setNotNull = `BEGIN ${alter} SET NOT NULL; EXCEPTION WHEN not_null_violation THEN NULL; END`
  return [
    `ALTER TABLE ${match.table} ADD COLUMN IF NOT EXISTS ${name} ${type}`,
    `UPDATE ${match.table} t SET ${name} = e.${name} FROM earlier e WHERE ${sameKey(match, 't')} AND t.${name} IS NULL`,
    ...(definition.default === null ? [] : [`${alter} SET DEFAULT ${definition.default}`]),
    ...(definition.isRequired ? [`DO ${literal(setNotNull)}`] : []),
    ...grants,
  ].join(';\n')
}

/** A repeated request updates these columns, so a difference is no conflict. */
const retryColumns: ReadonlySet<string> = new Set(['orders.touched_at', 'attachments.epoch'])

/** An order of a user who lives elsewhere would be unreachable here, and a pending move could delete it. */
const movedOrdersSql = `WHEN e.id IN (SELECT id FROM firedrill.moved_orders) THEN 'moved'
  WHEN e.customer IN (SELECT customer FROM firedrill.homes WHERE state IN ('leaving', 'away'))
    THEN 'its user has moved to another data set without it; move the user back and repeat the restore'`

/** Inserts the missing rows of `earlier` and returns a `tableResult`. One statement does both, to use one snapshot. */
export function insertMissingSql(match: TableMatch): string {
  const { table, columns } = match
  // Compared as text, because some types have no equality operator.
  const differences = columns
    .filter(({ name }) => !retryColumns.has(`${table}.${name}`))
    .map(({ name }) => `CASE WHEN t.${name}::text IS DISTINCT FROM e.${name}::text THEN ${literal(name)} END`)
  // TRUNCATE ... RESTART IDENTITY would make later inserts collide with the restored rows.
  const advanceSequences = columns
    .filter(({ sequence }) => sequence !== null)
    .map(
      ({ name, sequence }) => `SELECT setval(${sequence}, max(${name})) FROM earlier
        HAVING max(${name}) > coalesce(pg_sequence_last_value(${sequence}), 0);`,
    )
  return `${advanceSequences.join('')}
  WITH compared AS MATERIALIZED (
    SELECT e.*, CASE WHEN ${sameKey(match, 't')}
      THEN coalesce('the current row differs in ' || nullif(array_to_string(ARRAY[${differences.join(', ')}], ', '), ''), 'present')
      ${table === 'orders' ? movedOrdersSql : ''} END AS restore_outcome
    FROM earlier e LEFT JOIN ${table} t ON ${sameKey(match, 't')}
  ), inserted AS (
    INSERT INTO ${table} (${names(columns)}) OVERRIDING SYSTEM VALUE
    SELECT ${names(columns)} FROM compared WHERE restore_outcome IS NULL ON CONFLICT DO NOTHING RETURNING *
  ), outcomes AS (
    SELECT e AS earlier_row, coalesce(restore_outcome,
      CASE WHEN ${sameKey(match, 'i')} THEN 'restored' ELSE 'another row has the same unique key' END) AS outcome
    FROM compared e LEFT JOIN inserted i ON ${sameKey(match, 'i')}
  ), conflicts AS (
    SELECT outcome AS reason, (to_jsonb(earlier_row) - 'restore_outcome')::text AS row
    FROM outcomes WHERE outcome NOT IN ('restored', 'present', 'moved')
  )
  SELECT count(*) FILTER (WHERE outcome = 'restored')::float AS restored,
    count(*) FILTER (WHERE outcome = 'present')::float AS present,
    count(*) FILTER (WHERE outcome = 'moved')::float AS moved,
    (SELECT count(*)::float FROM conflicts) AS conflicting,
    to_json(ARRAY(SELECT conflicts FROM conflicts ORDER BY conflicts.row LIMIT ${maxListedConflicts})) AS conflicts
  FROM outcomes`
}

/**
 * Queues the events that were undelivered at the target. They keep their IDs, so consumers ignore those that have been
 * delivered since. They get new sequence numbers, because the relay never returns to old ones.
 */
export const requeueEventsSql = `WITH queued AS (
  INSERT INTO outbox (event_id, order_id, type, payload, epoch)
  SELECT event_id, order_id, type, payload, epoch FROM earlier e
  WHERE order_id IN (SELECT id FROM orders) AND NOT EXISTS (SELECT FROM outbox WHERE event_id = e.event_id)
  ORDER BY seq RETURNING 1
) SELECT count(*)::float AS events FROM queued`

// Lists the contents of a Postgres server. Definitions come from pg_dump, and rows from COPY.
import { settleAllOrThrow } from '#util/all-done.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import {
  bySection,
  type Contents,
  headingMark,
  type ListContents,
  type ListedServer,
  readLines,
  type ServerProgram,
} from '../contents.ts'
import { defineGlobals, defineObjects, type Owner } from './definitions.ts'
import { ownHost, variables } from './replication.ts'

/** With these settings, a value has the same text on a server with other defaults, and no timeout ends a long scan. */
const settings = [
  'TimeZone=UTC',
  'DateStyle=ISO',
  'IntervalStyle=postgres',
  'extra_float_digits=3',
  'bytea_output=hex',
  'lc_monetary=C',
  'row_security=off',
  'statement_timeout=0',
  'lock_timeout=60s',
  'jit=off',
]

/**
 * Defines `app`, the relations outside the system's schemas, each with the root of its partitions or heirs. The server
 * creates no temporary view on a replica, so each query repeats this.
 */
const withRelations = `WITH RECURSIVE ancestry (oid, root, depth) AS (
    SELECT oid, oid, 0 FROM pg_class WHERE relnamespace::regnamespace::text !~ '^(pg_|information_schema$)'
    UNION ALL SELECT oid, inhparent, depth + 1 FROM ancestry JOIN pg_inherits ON inhrelid = root AND inhseqno = 1),
  app AS (
    SELECT DISTINCT ON (oid) oid, root, relkind, relispopulated, format('%s.%I', relnamespace::regnamespace, relname) AS id,
      relpersistence = 'u' AND pg_is_in_recovery() AS is_unreadable
    FROM ancestry JOIN pg_class USING (oid) ORDER BY oid, depth DESC)`

/** The SQL expression for a `Heading`. */
const headingOf = (...values: readonly string[]): string => `'${headingMark}' || json_build_array(${values.join()})`

type Heading =
  | readonly [kind: 'relation', id: string, ownerId: string, ownerName: string, ownerKind: string]
  | readonly [kind: 'table', id: string, name: string, origin: string | null]
  | readonly [kind: 'populated', id: string, name: string]
  | readonly [kind: 'sequence', id: string, tableId: string, table: string, column: string, isAhead: boolean]
  | readonly [kind: 'counter', id: string, name: string, position: string]
  | readonly [kind: 'disabled', schema: string, table: string, constraint: string, name: string]
  | readonly [kind: 'slot', name: string, plugin: string]
  | readonly [kind: 'time' | 'job', seconds: number | null]

/** An index belongs to its table, and so does a sequence that a column owns. */
const listRelations = `${withRelations}
  SELECT ${headingOf("'relation'", 'app.id', 'top.id', 'top.oid::regclass', 'top.relkind')}
  FROM app LEFT JOIN pg_index ON indexrelid = app.oid
    LEFT JOIN pg_depend ON app.relkind = 'S' AND (classid, objid) = ('pg_class'::regclass, app.oid)
      AND refclassid = classid AND deptype IN ('a', 'i')
    JOIN app holder ON holder.oid = coalesce(indrelid, refobjid, app.oid) JOIN app top ON top.oid = holder.root;
  ${withRelations} SELECT ${headingOf("'populated'", 'id', 'oid::regclass')} FROM app WHERE relkind = 'm' AND relispopulated;`

/** A restore refreshes a materialized view, which may have been stale. Only a physical copy has the same origin. */
const origin = `CASE app.relkind WHEN 'm' THEN (SELECT system_identifier FROM pg_control_system()) || '/' || app.oid END`

/**
 * Generates the statements that print each table. The columns are sorted, because a restore may reorder inherited ones.
 * As in a dump, the table of an extension has only the rows that the extension declares as the user's.
 */
const copyTables = (limit: string): string => String.raw`${withRelations}
  SELECT format('SELECT %L', ${headingOf("'table'", 'top.id', 'top.oid::regclass', origin)}),
    CASE WHEN app.relkind = 'p' OR app.is_unreadable OR NOT app.relispopulated THEN NULL
      WHEN app.relkind = 'r' AND concat(condition, '${limit}') = '' AND columns IS NOT NULL
        THEN format('COPY %s (%s) TO STDOUT', app.id, columns)
      ELSE format('COPY (SELECT %s FROM ONLY %s %s ${limit}) TO STDOUT', columns, app.id, condition) END
  FROM app JOIN app top ON top.oid = app.root
    LEFT JOIN (SELECT unnest(extconfig), unnest(extcondition) FROM pg_extension) config (oid, condition) ON config.oid = app.oid,
    LATERAL (SELECT string_agg(quote_ident(attname), ',' ORDER BY attname) FROM pg_attribute
      WHERE attrelid = app.oid AND attnum > 0 AND NOT attisdropped
        AND coalesce(to_jsonb(pg_attribute) ->> 'attgenerated', '') = '') list (columns)
  WHERE app.relkind IN ('r', 'p', 'm') AND (config.oid IS NOT NULL OR NOT EXISTS (
    SELECT FROM pg_depend WHERE (classid, objid, deptype) = ('pg_class'::regclass, app.oid, 'e'))) \gexec`

/** Each large object is one row. */
const copyLargeObjects = String.raw`
  SELECT format('SELECT %L', ${headingOf("'table'", "'pg_largeobject'", "'pg_largeobject'", 'NULL')}),
    $$COPY (SELECT oid, lomowner::regrole, ARRAY(SELECT unnest(coalesce(lomacl, acldefault('L', lomowner)))::text ORDER BY 1),
      (SELECT sha256(string_agg(int4send(pageno) || sha256(data), '' ORDER BY pageno)) FROM pg_largeobject WHERE loid = object.oid)
      FROM pg_largeobject_metadata object) TO STDOUT$$
  WHERE EXISTS (SELECT FROM pg_largeobject_metadata) \gexec`

/** Adds `filling`, the ascending sequences that fill an integer column, as its default or its identity. */
const withSequences = `${withRelations},
  filling AS (
    SELECT seqrelid, attrelid, attname
    FROM (SELECT refobjid, adrelid, adnum FROM pg_attrdef JOIN pg_depend ON (classid, objid) = (pg_attrdef.tableoid, oid)
        WHERE refclassid = 'pg_class'::regclass
      UNION SELECT objid, refobjid, refobjsubid FROM pg_depend
        WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype = 'i') used (seqrelid, attrelid, attnum)
      JOIN pg_sequence USING (seqrelid) JOIN pg_attribute USING (attrelid, attnum)
    WHERE atttypid = ANY ('{int2,int4,int8}'::regtype[]) AND seqincrement > 0 AND NOT seqcycle)`

/** Such a sequence only has to stay above its column, because a restore may set it to the highest ID. */
const checkSequences = String.raw`${withSequences}
  SELECT format($$SELECT ${headingOf("'sequence'", '%L', '%L', '%L', '%L', 'last_value::numeric + is_called::int > (SELECT coalesce(max(%I), 0) FROM %s)')} FROM %s$$,
    seqrelid::regclass, app.id, app.oid::regclass, attname, attname, app.id, seqrelid::regclass)
  FROM filling JOIN app ON app.oid = attrelid JOIN app sequence ON sequence.oid = seqrelid
  WHERE app.relkind IN ('r', 'p') AND app.oid = app.root AND NOT app.is_unreadable AND NOT sequence.is_unreadable \gexec`

/** Any other sequence, such as one for invoice numbers, must not go back. A promoted replica skips some values. */
const listCounters = String.raw`${withSequences}
  SELECT format($$SELECT ${headingOf("'counter'", '%L', '%L', '((last_value::numeric + is_called::int * %s) * %s)::text')} FROM %s$$,
    id, oid::regclass, seqincrement, sign(seqincrement::numeric), id)
  FROM app JOIN pg_sequence ON seqrelid = oid
  WHERE NOT seqcycle AND NOT is_unreadable AND oid NOT IN (SELECT seqrelid FROM filling) AND NOT EXISTS (
    SELECT FROM pg_depend WHERE (classid, objid, deptype) = ('pg_class'::regclass, app.oid, 'e')) \gexec`

/** A dump does not show that `DISABLE TRIGGER ALL` has switched off a foreign key. */
const listDisabledKeys = `
  SELECT ${headingOf("'disabled'", 'nspname', 'relname', 'conname', 'conrelid::regclass')}
  FROM pg_constraint JOIN pg_class ON pg_class.oid = conrelid JOIN pg_namespace ON pg_namespace.oid = relnamespace
  WHERE contype = 'f' AND EXISTS (
    SELECT FROM pg_trigger WHERE tgconstraint = pg_constraint.oid AND tgenabled IN ('D', 'R'));`

/** Neither a dump nor an ordinary replica has these slots, without which their consumers miss changes. */
const listSlots = `
  SELECT ${headingOf("'slot'", 'slot_name', 'plugin')} FROM pg_replication_slots
  WHERE database = current_database() AND NOT temporary;`

const printTime = `SELECT ${headingOf("'time'", 'extract(epoch FROM clock_timestamp())')};`
const printLastJob = String.raw`
  SELECT $$SELECT ${headingOf("'job'", 'extract(epoch FROM max(coalesce(end_time, start_time)))')} FROM cron.job_run_details$$
  WHERE to_regclass('cron.job_run_details') IS NOT NULL \gexec`

const listRows = ({ needsOneRow }: Contents): readonly string[] => [
  printTime,
  listRelations,
  copyTables(needsOneRow ? 'LIMIT 1' : ''),
  copyLargeObjects,
  checkSequences,
  listCounters,
  listDisabledKeys,
  listSlots,
  printLastJob,
  printTime,
]

/** Reading pg_authid fails first, and with the server's own words, for most accounts that are not superusers. */
const listDatabases = `SELECT FROM pg_authid LIMIT 0;
  SELECT json_build_array(current_setting('is_superuser') = 'on', ARRAY(SELECT datname FROM pg_database WHERE datallowconn))::jsonb;`

function programIn({ url }: ListedServer, database: string, ...argv: readonly string[]): ServerProgram {
  const session = {
    PGHOST: ownHost,
    PGDATABASE: database,
    PGOPTIONS: settings.map((setting) => `-c ${setting}`).join(' '),
    // This encoding disables the conversion, which fails on invalid text.
    PGCLIENTENCODING: 'SQL_ASCII',
  }
  // The shell reports a missing program on the standard error output, unlike Docker.
  return { argv: ['sh', '-c', '"$@"', 'sh', ...argv], variables: { ...variables(url), ...session } }
}

/** psql runs `\gexec` only from a file. A terse error has no detail, which might quote a row. */
function psql(server: ListedServer, database: string, script: string): ServerProgram {
  const command = 'printf "%s\\n" "$0" | psql -qAtX --set=ON_ERROR_STOP=1 --set=VERBOSITY=terse'
  return programIn(server, database, 'sh', '-c', command, script)
}

async function listDatabase(server: ListedServer, database: string, qualifier: string, contents: Contents) {
  const idOf = (relation: string): string => JSON.stringify([database, relation])
  const nameOf = (quoted: string): string => qualifier + quoted.replaceAll('"', '')
  const owners = new Map<string, Owner>()
  const onLine = bySection((text) => {
    const heading = JSON.parse(text) as Heading
    switch (heading[0]) {
      case 'relation': {
        const [, id, ownerId, ownerName, ownerKind] = heading
        const isTable = ownerKind === 'r' || ownerKind === 'p'
        owners.set(id, { name: nameOf(ownerName), tableId: isTable ? idOf(ownerId) : undefined })
        break
      }
      case 'table': {
        const [, id, name, tableOrigin] = heading
        contents.beginTable({ id: idOf(id), name: nameOf(name), unit: 'row', origin: tableOrigin ?? undefined })
        return contents.addRow
      }
      case 'populated': {
        const name = nameOf(heading[2])
        contents.define({ id: `${idOf(heading[1])} data`, label: `data of the materialized view ${name}`, name }, '')
        break
      }
      case 'sequence': {
        const [, id, tableId, table, column, isAhead] = heading
        const sequence = { label: `sequence ${nameOf(id)}`, name: nameOf(table), tableId: idOf(tableId) }
        contents.addSequence({ ...sequence, id: idOf(`${tableId} ${column}`) }, BigInt(isAhead))
        break
      }
      case 'counter': {
        const [, id, name, position] = heading
        const sequence = { id: idOf(id), label: `sequence ${nameOf(name)}`, name: nameOf(name), ...owners.get(id) }
        contents.addSequence(sequence, BigInt(position))
        break
      }
      case 'disabled': {
        const [, schema, table, constraint, name] = heading
        const id = JSON.stringify([database, schema, 'FK CONSTRAINT', `${table} ${constraint}`])
        contents.define({ id, label: `constraint ${constraint} on ${nameOf(name)}`, name: nameOf(name) }, 'disabled')
        break
      }
      case 'slot': {
        const [, name, plugin] = heading
        contents.define(
          { id: `${idOf(name)} slot`, label: `logical replication slot ${name}`, name: nameOf(name) },
          plugin,
        )
        break
      }
      case 'time':
        contents.addTime(1000 * Number(heading[1]))
        break
      case 'job':
        contents.addJobRun(1000 * Number(heading[1]))
    }
    return undefined
  })
  const dumpProgram = programIn(server, database, 'pg_dump', '--schema-only', '--create', '--lock-wait-timeout=60000')
  const dumping = readLines(server, dumpProgram)
  await settleAllOrThrow([dumping, server.stream(psql(server, database, listRows(contents).join('\n')), onLine)])
  defineObjects(await dumping, { name: database, qualifier, owners }, contents)
}

/** @throws EnvironmentError unless the account is a superuser, because pg_dump skips some objects for any other */
async function findDatabases(server: ListedServer, database: string): Promise<readonly string[]> {
  const advice = `The account ${variables(server.url).PGUSER} must be a superuser. Name one in the store's URL`
  const lines = await readLines(server, psql(server, database, listDatabases)).catch((error: unknown) => {
    if (!messageOf(error).includes('pg_authid')) throw error
    throw new EnvironmentError(`${messageOf(error)}. ${advice}`)
  })
  const [isSuperuser, databases] = JSON.parse(lines.join('')) as [boolean, string[]]
  if (!isSuperuser) throw new EnvironmentError(`pg_dump would omit subscriptions and user mappings. ${advice}`)
  return databases
}

export const listContents: ListContents = async (server, contents) => {
  const own = server.url.path || 'postgres'
  // A restore may have left out the URL's database, which is a difference and not an error.
  const databases = await findDatabases(server, own).catch(async (error: unknown) => {
    return findDatabases(server, 'template1').catch(() => Promise.reject(error as Error))
  })
  async function listEach(): Promise<void> {
    for (const database of databases)
      await listDatabase(server, database, database === own ? '' : `${database}.`, contents)
  }
  const globals = readLines(server, programIn(server, own, 'pg_dumpall', '--globals-only'))
  await settleAllOrThrow([globals, listEach()])
  defineGlobals(await globals, contents)
}

// Connections for `postgres:` URLs. Keys are rows of the table firedrill_set, and items are rows of firedrill_items.
import { Client, DatabaseError } from 'pg'
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import type { Peers } from '#protocol/driver.ts'
import type { Attempt } from './attempt.ts'
import type { DatabaseConnection } from './database.ts'
import { DriverError, type Result, type Row } from './driver.ts'
import type { Item, Items } from './items.ts'
import { missingGrant, ownershipMarks, rejectedLogin, requireOwnership } from './ownership.ts'
import { tlsOptions } from './tls.ts'

/** The receiver's status is null for a user without pg_read_all_stats. */
const statusQuery = `SELECT pg_is_in_recovery(), current_setting('transaction_read_only') = 'off',
  EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming')`
/** Without pg_read_all_stats, the state is null. If an address has several streams, the last one counts. */
const peersQuery = `SELECT host(inet_server_addr()), json_object_agg(host(client_addr),
    CASE WHEN sync_state IN ('sync', 'quorum') THEN 'synchronous' ELSE 'asynchronous' END ORDER BY sync_state)
  FROM pg_stat_replication WHERE client_addr IS NOT NULL AND state = 'streaming'`
/** Servers behind a local proxy all have the same address, or none. */
const nodeName = `coalesce(nullif(host(inet_server_addr()) || ':' || inet_server_port(), '127.0.0.1:5432'),
  to_char(pg_postmaster_start_time() AT TIME ZONE 'UTC', '"started "YYYY-MM-DD"T"HH24:MI:SS.MS"Z"'))`
const insert = `INSERT INTO firedrill_set VALUES ($1, $2) RETURNING ${nodeName}`
const publicationsQuery = `SELECT FROM pg_publication WHERE puballtables AND to_regclass('firedrill_set') IS NULL`
const tables = {
  firedrill_set: { columns: 'key text PRIMARY KEY, value integer', grants: 'SELECT, INSERT, DELETE' },
  firedrill_items: {
    columns: 'key text, id bigint, value bigint, previous bigint, PRIMARY KEY (key, id)',
    grants: 'SELECT, INSERT, UPDATE, DELETE',
  },
}
const markOf = (table: string): string => `obj_description(to_regclass('${table}'), 'pg_class')`
/** One transaction, which excludes the setup and teardown of other clients and also works through PgBouncer. */
const exclusively = (statements: readonly string[]): string =>
  `DO $$ BEGIN PERFORM pg_advisory_xact_lock(hashtext('firedrill_set')); ${statements.join(' ')} END $$`

/** CREATE TABLE IF NOT EXISTS would need the CREATE privilege even if the table exists. */
const createTables = Object.entries(tables).map(
  ([table, { columns }]) => `IF to_regclass('${table}') IS NULL THEN
    CREATE TABLE ${table} (${columns}); COMMENT ON TABLE ${table} IS '${ownershipMarks.temporary}'; END IF;`,
)

/** The DELETE tests the grants for the teardown. */
const claimTable = (table: string, prefix: string): string => `DELETE FROM ${table} WHERE key = '${prefix}';
  INSERT INTO ${table} VALUES ('${prefix}', 0);`

const releaseTable = (table: string, prefix: string): string => `
  IF ${markOf(table)} IN ('${ownershipMarks.temporary}', '${ownershipMarks.permanent}') THEN
    DELETE FROM ${table} WHERE key LIKE '${prefix}%';
    IF ${markOf(table)} = '${ownershipMarks.temporary}' AND NOT EXISTS (SELECT FROM ${table}) THEN
      DROP TABLE ${table};
    END IF;
  END IF;`

function grantFor(message: string): string {
  const [table, settings] = Object.entries(tables).find(([name]) => message.includes(name)) ?? []
  if (settings !== undefined) return `${settings.grants} ON ${table}`
  if (message.includes('database')) return 'CONNECT on the database'
  return message.includes('schema') ? 'USAGE and CREATE on the schema' : 'access to it'
}

/** Each is one statement, so it needs one round trip. `increase` locks rows in a fixed order to avoid deadlocks. */
const itemStatements = {
  read: `SELECT ${nodeName}, json_agg(ARRAY[id, value]) FROM firedrill_items WHERE key = $1`,
  put: `INSERT INTO firedrill_items AS item VALUES ($1, $2, $3)
    ON CONFLICT (key, id) DO UPDATE SET value = $3, previous = item.value RETURNING ${nodeName}, previous`,
  delete: `WITH deleted AS (DELETE FROM firedrill_items WHERE key = $1 AND id = $2) SELECT ${nodeName}`,
  increase: `INSERT INTO firedrill_items AS item SELECT $1, * FROM unnest($2::bigint[], $3::bigint[]) ORDER BY 2
    ON CONFLICT (key, id) DO UPDATE SET value = item.value + excluded.value RETURNING ${nodeName}`,
}

function itemsOf(run: (attempt: Attempt, text: string, values: unknown[]) => Promise<unknown[][]>, key: string): Items {
  const execute = async (attempt: Attempt, name: keyof Items, ...values: unknown[]) =>
    (await run(attempt, itemStatements[name], [key, ...values]))[0] as [node: string | null, result: unknown]
  return {
    read: (attempt) => execute(attempt, 'read').then(([node, items]) => ({ node, items: (items ?? []) as Item[] })),
    put: (attempt, item) =>
      execute(attempt, 'put', ...item).then(([node, old]) => ({ node, replaced: old === null ? [] : [Number(old)] })),
    delete: (attempt, id) => execute(attempt, 'delete', id).then(([node]) => ({ node })),
    async increase(attempt, amounts) {
      const columns = [amounts.map(([id]) => id), amounts.map(([, amount]) => amount)]
      return { node: (await execute(attempt, 'increase', ...columns))[0] }
    },
  }
}

/** SQLSTATE 28 is a rejected login, 42 an invalid or forbidden statement, 25006 a read-only server and 40001 a rollback. */
function rethrow(error: unknown): never {
  if (/^Error: SASL.*password/.test(String(error)))
    throw new DriverError('the URL has no password', { cause: 'credentials' })
  if (!(error instanceof DatabaseError)) throw error
  const { code = '', message } = error
  // PgBouncer reports every error as 08P01.
  if (code === '28P01' || /authentication failed|no such user/.test(message)) throw rejectedLogin(message)
  if (code === '42501' || code === '3F000') throw missingGrant(message, grantFor(message))
  if (code.startsWith('28')) throw new DriverError(message, { outcome: 'failed', cause: 'credentials' })
  if (/^(42601|42703)/.test(code)) throw new DriverError(message, { outcome: 'failed', cause: 'contract' })
  throw /^(42|25006|40001)/.test(code) ? new DriverError(message, { outcome: 'failed' }) : error
}

/** Whether the server may accept the connection with TLS instead of without it, or the reverse. */
function isWrongKind(error: unknown): boolean {
  return (error as DatabaseError).code === '28000' || /does not support SSL|SSL required|pg_hba/.test(String(error))
}

export function connectPostgres(url: DatabaseUrl, address: DatabaseHost): DatabaseConnection {
  const { options } = url.parameters
  const { mode = 'allow' } = url.tls
  const user = url.user || 'postgres'
  const login = { ...address, user, password: () => url.password, database: url.path || user, options }
  let client: Client
  let isClosed = false

  const close = (): void => {
    isClosed = true
    // client.end() would wait for an unreachable server.
    client.connection.stream.destroy()
  }
  async function open(usesTls: boolean): Promise<void> {
    // Pipelining lets operations share a connection while the pool grows, instead of waiting for a handshake.
    client = new Client({ ...login, pipeline: true, ssl: usesTls && tlsOptions(url.tls, address.host) })
    client.on('error', () => {})
    try {
      await client.connect()
      client.on('error', close)
    } catch (error) {
      client.connection.stream.destroy()
      if (isClosed || !isWrongKind(error) || mode !== (usesTls ? 'prefer' : 'allow')) rethrow(error)
      await open(!usesTls).catch((second: unknown) =>
        rethrow(isWrongKind(second) && error instanceof DatabaseError ? error : second),
      )
    }
  }
  const execute = (attempt: Attempt, text: string, values: unknown[] = []) =>
    attempt.send(() => client.query<unknown[]>({ text, values, rowMode: 'array' })).catch(rethrow)
  const run = async (...statement: Parameters<typeof execute>) => (await execute(...statement)).rows
  async function select(...statement: Parameters<typeof execute>): Promise<Row[]> {
    const { rows, fields } = await execute(...statement)
    return rows.map(([key, value]) => (fields[1]?.name === 'value' ? [String(key), String(value)] : [String(key)]))
  }
  async function acknowledge(...statement: Parameters<typeof execute>): Promise<Result> {
    const [[node] = []] = await run(...statement)
    return { outcome: 'ok', node: node as string | null }
  }

  return {
    open: () => open(mode !== 'disable' && mode !== 'allow'),
    async status(attempt) {
      const [[isStandby, isWritable, isStreaming] = []] = await run(attempt, statusQuery)
      const problem = isStandby && !isStreaming ? 'not streaming from the primary' : null
      return { role: isStandby ? 'standby' : 'primary', problem, acceptsWrites: isWritable === true }
    },
    async peers(attempt) {
      const [[address, standbys] = []] = await run(attempt, peersQuery)
      return { address, standbys } as Peers
    },
    async setup(attempt, prefix) {
      if (prefix === undefined) {
        await run(attempt, exclusively(createTables))
        return
      }
      for (const table of Object.keys(tables))
        for (const [mark] of await run(attempt, `SELECT ${markOf(table)} WHERE to_regclass('${table}') IS NOT NULL`))
          requireOwnership(`table ${table}`, mark)
      if ((await run(attempt, publicationsQuery)).length > 0)
        throw new DriverError(
          'a publication covers all tables, so a new table could stop logical replication; use another database, or create the tables on both sides (see docs/reference/drivers.md)',
          { cause: 'contract' },
        )
      const claims = Object.keys(tables).map((table) => claimTable(table, prefix))
      await run(attempt, exclusively([...createTables, ...claims]))
    },
    async teardown(attempt, prefix) {
      await run(attempt, exclusively(Object.keys(tables).map((table) => releaseTable(table, prefix))))
    },
    ping: (attempt) => acknowledge(attempt, `SELECT ${nodeName}`),
    add: (key, value, attempt) => acknowledge(attempt, insert, [key, value]),
    async find(keys, attempt) {
      try {
        return await select(attempt, 'SELECT key, value FROM firedrill_set WHERE key = ANY($1)', [keys])
      } catch (error) {
        if (!(error instanceof DriverError)) throw error
        // A table that this account can no longer see is unreadable, not lost.
        if ((await run(attempt, `SELECT FROM pg_class WHERE relname = 'firedrill_set'`)).length > 0) throw error
        return []
      }
    },
    items: (key) => itemsOf(run, key),
    query: (text, attempt) => select(attempt, text),
    isClosed: () => isClosed,
    close,
  }
}

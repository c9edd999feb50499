// Connections for `postgres:` URLs. Keys are rows of the table firedrill_set, and items are rows of firedrill_items.
import { Client, DatabaseError, escapeLiteral } from 'pg'
import type { DatabaseHost, DatabaseUrl } from '#schema/topology/database-url.ts'
import type { Peers } from '#schema/load/driver.ts'
import { rowPrivileges, type TableName, tableNames } from '#schema/load/tables.ts'
import { missingGrant, rejectedLogin } from '#drivers/access-errors.ts'
import type { Attempt } from '#drivers/attempt.ts'
import type { QueryConnection } from '#drivers/database.ts'
import { DriverError, MissingTable, type Result, type Row } from '#drivers/driver.ts'
import type { Item, Items } from '#drivers/items.ts'
import { tlsOptions } from '#drivers/tls.ts'
import type { UrlDriver } from '../database.ts'
import { findRows, otherDatabasesQuery, rowCountsQuery, trackRows } from './find-rows.ts'
import { postgresColumns, quoteIdentifier } from './tables.ts'

/** The receiver's status is null for a user without pg_read_all_stats. */
const statusQuery = `SELECT pg_is_in_recovery(), current_setting('transaction_read_only') = 'off',
  EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming')`
/**
 * Lists the streaming standbys by address. Without pg_read_all_stats, `state` is null and none is listed. If an address
 * has several streams, the last one in the order of `sync_state` is used.
 */
const peersQuery = `SELECT host(inet_server_addr()), json_object_agg(host(client_addr),
    CASE WHEN sync_state IN ('sync', 'quorum') THEN 'synchronous' ELSE 'asynchronous' END ORDER BY sync_state)
  FROM pg_stat_replication WHERE client_addr IS NOT NULL AND state = 'streaming'`
/**
 * An expression that names the server by its address, or else by its start time. Servers behind a local proxy all
 * report the same loopback address, or none.
 */
const nodeName = `coalesce(nullif(host(inet_server_addr()) || ':' || inet_server_port(), '127.0.0.1:5432'),
  to_char(pg_postmaster_start_time() AT TIME ZONE 'UTC', '"started "YYYY-MM-DD"T"HH24:MI:SS.MS"Z"'))`

/** The names and expressions that differ on an external system. */
export interface PostgresLayout {
  /** The quoted name of a table. */
  table(name: TableName): string
  /** A select list whose first column names the server. For a write, a second column may raise an error to abort it. */
  returning(kind: 'read' | 'write'): string
  /** Converts the first of those columns to the operation's `node`. */
  nodeOf(column: unknown): string | null
}

function worldLayout({ parameters: { schema } }: DatabaseUrl): PostgresLayout {
  return {
    table: (name) => (schema === undefined ? name : `${quoteIdentifier(schema)}.${name}`),
    returning: () => nodeName,
    nodeOf: (column) => column as string | null,
  }
}

/**
 * Wraps the statements in one transaction with an advisory lock, so that they cannot overlap with another client's
 * setup or teardown. A transaction-level lock also works through PgBouncer.
 */
export function exclusively(statements: readonly string[]): string {
  const block = `BEGIN PERFORM pg_advisory_xact_lock(hashtext('firedrill_set')); ${statements.join(' ')} END`
  return `DO ${escapeLiteral(block)}`
}

/** CREATE TABLE IF NOT EXISTS would need the CREATE privilege even if the table exists. */
export function ifMissing(table: string, statements: readonly string[]): string {
  return `IF to_regclass(${escapeLiteral(table)}) IS NULL THEN ${statements.join('; ')}; END IF;`
}

function grantFor(message: string): string {
  const table = tableNames.find((name) => message.includes(name))
  if (table !== undefined) return `${rowPrivileges[table].join(', ')} ON ${table}`
  if (message.includes('database')) return 'CONNECT on the database'
  return message.includes('schema') ? 'USAGE and CREATE on the schema' : 'access to it'
}

export type Run = (attempt: Attempt, text: string, values?: unknown[]) => Promise<unknown[][]>

/** Each is one statement, so it needs one round trip. `increase` locks rows in a fixed order to avoid deadlocks. */
function itemStatements(layout: PostgresLayout): Record<keyof Items, string> {
  const table = layout.table('firedrill_items')
  const written = layout.returning('write')
  return {
    read: `SELECT json_agg(ARRAY[id, value]), ${layout.returning('read')} FROM ${table} WHERE key = $1`,
    put: `INSERT INTO ${table} AS item VALUES ($1, $2, $3)
      ON CONFLICT (key, id) DO UPDATE SET value = $3, previous = item.value RETURNING previous, ${written}`,
    delete: `WITH deleted AS (DELETE FROM ${table} WHERE key = $1 AND id = $2) SELECT NULL, ${written}`,
    increase: `INSERT INTO ${table} AS item SELECT $1, * FROM unnest($2::bigint[], $3::bigint[]) ORDER BY 2
      ON CONFLICT (key, id) DO UPDATE SET value = item.value + excluded.value RETURNING NULL, ${written}`,
  }
}

function itemsOf(run: Run, layout: PostgresLayout, key: string): Items {
  async function execute(attempt: Attempt, name: keyof Items, ...values: unknown[]) {
    const [[result, server] = []] = await run(attempt, itemStatements(layout)[name], [key, ...values])
    return { result, node: layout.nodeOf(server) }
  }
  return {
    read: (attempt) => execute(attempt, 'read').then(({ node, result }) => ({ node, items: (result ?? []) as Item[] })),
    async put(attempt, item) {
      const { node, result: old } = await execute(attempt, 'put', ...item)
      return { node, replaced: old === null ? [] : [Number(old)] }
    },
    delete: (attempt, id) => execute(attempt, 'delete', id).then(({ node }) => ({ node })),
    async increase(attempt, amounts) {
      const columns = [amounts.map(([id]) => id), amounts.map(([, amount]) => amount)]
      return { node: (await execute(attempt, 'increase', ...columns)).node }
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
  if (code === '42P01') throw new MissingTable(message)
  if (code.startsWith('28')) throw new DriverError(message, { outcome: 'failed', cause: 'credentials' })
  if (/^(42601|42703)/.test(code)) throw new DriverError(message, { outcome: 'failed', cause: 'contract' })
  throw /^(42|25006|40001)/.test(code) ? new DriverError(message, { outcome: 'failed' }) : error
}

/** Whether the error suggests that a retry may succeed with TLS switched on if it was off, or off if it was on. */
function isWrongKind(error: unknown): boolean {
  return (error as DatabaseError).code === '28000' || /does not support SSL|SSL required|pg_hba/.test(String(error))
}

export function connectPostgres(
  url: DatabaseUrl,
  address: DatabaseHost,
  layout = worldLayout(url),
): QueryConnection & { readonly run: Run } {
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
    const ssl = usesTls && tlsOptions(url.tls, address.host)
    client = new Client({ ...login, application_name: 'firedrill', pipeline: true, ssl })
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
  /** Returns the result of the last statement. */
  async function execute(attempt: Attempt, text: string, values: unknown[] = []) {
    const results = await attempt.send(() => client.query<unknown[]>({ text, values, rowMode: 'array' })).catch(rethrow)
    return [results].flat().at(-1)!
  }
  const run = async (...statement: Parameters<typeof execute>) => (await execute(...statement)).rows
  async function select(...statement: Parameters<typeof execute>): Promise<Row[]> {
    const { rows, fields } = await execute(...statement)
    return rows.map(([key, value]) => (fields[1]?.name === 'value' ? [String(key), String(value)] : [String(key)]))
  }
  async function acknowledge(...statement: Parameters<typeof execute>): Promise<Result> {
    const [[server] = []] = await run(...statement)
    return { outcome: 'ok', node: layout.nodeOf(server) }
  }

  return {
    run,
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
    async setup(attempt) {
      const creations = tableNames.map((name) =>
        ifMissing(layout.table(name), [`CREATE TABLE ${layout.table(name)} (${postgresColumns[name]})`]),
      )
      await run(attempt, exclusively(creations))
    },
    ping: (attempt) => acknowledge(attempt, `SELECT ${layout.returning('read')}`),
    add(key, value, attempt) {
      const insert = `INSERT INTO ${layout.table('firedrill_set')} VALUES ($1, $2) RETURNING ${layout.returning('write')}`
      return acknowledge(attempt, insert, [key, value])
    },
    async find(keys, attempt) {
      try {
        const text = `SELECT key, value FROM ${layout.table('firedrill_set')} WHERE key = ANY($1)`
        return await select(attempt, text, [keys])
      } catch (error) {
        if (!(error instanceof DriverError)) throw error
        // Report the keys as lost only if the table is gone. If it exists but this account cannot read it, fail
        // instead.
        if ((await run(attempt, `SELECT FROM pg_class WHERE relname = 'firedrill_set'`)).length > 0) throw error
        return []
      }
    },
    items: (key) => itemsOf(run, layout, key),
    query: (text, attempt) => select(attempt, text),
    isClosed: () => isClosed,
    close,
  }
}

export const driver: UrlDriver = {
  connect: (url, address) => connectPostgres(url, address),
  findRows,
  trackRows,
  rowCountsQuery,
  otherDatabasesQuery,
}

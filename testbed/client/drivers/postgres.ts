// Connections for `postgres:` URLs. Keys are rows of the table firedrill_set, and items are rows of firedrill_items.
import { Client, DatabaseError } from 'pg'
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import type { Peers } from '#protocol/driver.ts'
import type { Attempt } from './attempt.ts'
import type { DatabaseConnection } from './database.ts'
import { DriverError, type Row } from './driver.ts'
import type { Item, Items } from './items.ts'

/** The receiver's status is null for a user without pg_read_all_stats. */
const statusQuery = `SELECT pg_is_in_recovery(), current_setting('transaction_read_only') = 'off',
  EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming')`
/** Without pg_read_all_stats, the state is null. If an address has several streams, the last one counts. */
const peersQuery = `SELECT host(inet_server_addr()), json_object_agg(host(client_addr),
    CASE WHEN sync_state IN ('sync', 'quorum') THEN 'synchronous' ELSE 'asynchronous' END ORDER BY sync_state)
  FROM pg_stat_replication WHERE client_addr IS NOT NULL AND state = 'streaming'`
const nodeName = `host(inet_server_addr()) || ':' || inet_server_port()`
const insert = `INSERT INTO firedrill_set VALUES ($1, $2) RETURNING ${nodeName}`
/** Concurrent CREATE TABLE IF NOT EXISTS statements can conflict. The block is one transaction, which holds the lock. */
const createTables = `DO $$ BEGIN PERFORM pg_advisory_xact_lock(hashtext('firedrill_set'));
  CREATE TABLE IF NOT EXISTS firedrill_set (key text PRIMARY KEY, value integer);
  CREATE TABLE IF NOT EXISTS firedrill_items (key text, id bigint, value bigint, previous bigint, PRIMARY KEY (key, id));
  END $$`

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
  if (/^(28|42501)/.test(code)) throw new DriverError(message, { outcome: 'failed', cause: 'credentials' })
  if (/^(42601|42703)/.test(code)) throw new DriverError(message, { outcome: 'failed', cause: 'contract' })
  throw /^(42|25006|40001)/.test(code) ? new DriverError(message, { outcome: 'failed' }) : error
}

export function connectPostgres(url: DatabaseUrl, address: DatabaseHost): DatabaseConnection {
  const { sslmode = 'prefer', options } = url.parameters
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
    client = new Client({ ...login, pipeline: true, ssl: usesTls && { rejectUnauthorized: false } })
    client.on('error', () => {})
    try {
      await client.connect()
      client.on('error', close)
    } catch (error) {
      client.connection.stream.destroy()
      // Trying TLS second saves a round trip. 28000 means that pg_hba.conf has no entry for this kind of connection.
      if (usesTls || isClosed || sslmode === 'disable' || (error as DatabaseError).code !== '28000') rethrow(error)
      await open(true).catch((second: unknown) => rethrow(second instanceof DriverError ? second : error))
    }
  }
  const execute = (attempt: Attempt, text: string, values: unknown[] = []) =>
    attempt.send(() => client.query<unknown[]>({ text, values, rowMode: 'array' })).catch(rethrow)
  const run = async (...statement: Parameters<typeof execute>) => (await execute(...statement)).rows
  async function select(...statement: Parameters<typeof execute>): Promise<Row[]> {
    const { rows, fields } = await execute(...statement)
    return rows.map(([key, value]) => (fields[1]?.name === 'value' ? [String(key), String(value)] : [String(key)]))
  }

  return {
    open: () => open(sslmode === 'require'),
    async status(attempt) {
      const [[isStandby, isWritable, isStreaming] = []] = await run(attempt, statusQuery)
      const problem = isStandby && !isStreaming ? 'not streaming from the primary' : null
      return { role: isStandby ? 'standby' : 'primary', problem, acceptsWrites: isWritable === true }
    },
    async peers(attempt) {
      const [[address, standbys] = []] = await run(attempt, peersQuery)
      return { address, standbys } as Peers
    },
    setup: async (attempt) => void (await run(attempt, createTables)),
    async add(key, value, attempt) {
      const [[node] = []] = await run(attempt, insert, [key, value])
      return { outcome: 'ok', node: node as string | null }
    },
    find: (keys, attempt) => select(attempt, 'SELECT key, value FROM firedrill_set WHERE key = ANY($1)', [keys]),
    items: (key) => itemsOf(run, key),
    query: (text, attempt) => select(attempt, text),
    isClosed: () => isClosed,
    close,
  }
}

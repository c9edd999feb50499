// Connections for `mysql:` and `mariadb:` URLs. Keys are rows of firedrill_set, and items are rows of firedrill_items.
import { once } from 'node:events'
import { Socket } from 'node:net'
import { createConnection } from 'mysql2'
import mysql from 'mysql2/promise'
import type { DatabaseHost, DatabaseUrl } from '#schema/topology/database-url.ts'
import { tableNames } from '#schema/load/tables.ts'
import { requiresTls } from '#schema/topology/tls-settings.ts'
import { ConditionVariable } from '#util/condition-variable.ts'
import { missingGrant, rejectedLogin } from '#drivers/access-errors.ts'
import { Attempt, connectTimeoutMs } from '#drivers/attempt.ts'
import type { QueryConnection } from '#drivers/database.ts'
import { DriverError, MissingTable, type Result, type Row } from '#drivers/driver.ts'
import type { Item, Items } from '#drivers/items.ts'
import type { UrlDriver } from '../database.ts'
import { findRows, rowCountsQuery } from './find-rows.ts'
import { mysqlColumns } from './tables.ts'

interface Reply {
  readonly node: string
  /** The result of the last statement, if it is a query. */
  readonly rows: unknown[][]
  readonly columns: readonly string[]
  /** The result of the last statement, if it is a write. */
  readonly change: mysql.ResultSetHeader
  /** The rows of each statement, by column name. */
  records(): readonly Record<string, unknown>[][]
}
type Batch = [results: [[[node: string]], ...unknown[]], fields: (mysql.FieldPacket[] | undefined)[]]
type Execute = (attempt: Attempt, statement: string) => Promise<Reply>
type Statements = Readonly<Record<'run' | 'write', Execute>>

export interface MysqlConnection extends QueryConnection, Statements {
  /** The result of `startSession`, once the connection is open. */
  readonly variables: ReadonlyMap<string, string>
}

const clientOptions = {
  multipleStatements: true,
  rowsAsArray: true,
  supportBigNumbers: true,
  trace: false,
  flags: ['-FOUND_ROWS', '-LOCAL_FILES'],
}
/**
 * Initializes a session. It overrides sql_select_limit, because a global limit would truncate the final read. It also
 * reads the variables that identify Galera and Group Replication, whose members have no replica status.
 */
const startSession = `SET autocommit = 1, sql_select_limit = 18446744073709551615; SHOW VARIABLES
  WHERE Variable_name IN ('version', 'server_uuid', 'server_uid', 'wsrep_on', 'group_replication_group_name',
    'group_replication_single_primary_mode') AND Value NOT IN ('', 'OFF')`
/** Aurora's readers set only innodb_read_only. Since MariaDB 12, read_only is an enumeration. */
export const isReadOnly = `(CONCAT(@@read_only) NOT IN ('0', 'OFF') OR @@innodb_read_only)`
/**
 * Keeps an administrator, to whom read_only does not apply, from writing to a read-only server. There, this subquery
 * returns two rows, which is an error that aborts the rest of the batch.
 */
const writeGuard = `(SELECT 1 UNION SELECT 2 FROM DUAL WHERE ${isReadOnly})`
const readOnlyCodes = /^ER_(OPTION_PREVENTS_STATEMENT|CANT_EXECUTE_IN_READ_ONLY_TRANSACTION|READ_ONLY_MODE)$/

/** A statement had no effect, because the server is read-only. */
export class ReadOnlyServer extends DriverError {
  constructor(message: string) {
    super(message, { outcome: 'failed' })
  }
}

/**
 * Classifies a server error. A deadlock error leaves the write's outcome unknown, because Galera also reports it for a
 * commit that a network partition interrupted.
 */
function rethrow(error: mysql.QueryError): never {
  const { code, message } = error
  if (readOnlyCodes.test(code)) throw new ReadOnlyServer(message)
  switch (code) {
    case 'ER_SUBQUERY_NO_1_ROW':
      throw new ReadOnlyServer('the server is read-only')
    case 'ER_NO_SUCH_TABLE':
      throw new MissingTable(message)
    case 'ER_ACCESS_DENIED_ERROR':
    case 'ER_ACCESS_DENIED_NO_PASSWORD_ERROR':
      throw rejectedLogin(`${message}, or the account requires a client certificate`)
    case 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED':
      throw new DriverError('this login needs TLS, or allowPublicKeyRetrieval=true in the URL', {
        cause: 'credentials',
      })
    case 'ER_DBACCESS_DENIED_ERROR':
      throw missingGrant(message, 'SELECT, INSERT, UPDATE, DELETE and CREATE on that database')
    case 'ER_TABLEACCESS_DENIED_ERROR':
      throw missingGrant(message, `${message.split(' command', 1)[0]} on that table`)
    case 'ER_NO_DB_ERROR':
      throw new DriverError('the URL has no database; write mysql://HOST/DATABASE', { cause: 'contract' })
    case 'ER_SPECIFIC_ACCESS_DENIED_ERROR':
    case 'ER_PARSE_ERROR':
    case 'ER_BAD_FIELD_ERROR':
      throw new DriverError(message, { outcome: 'failed', cause: 'contract' })
    default:
      throw error
  }
}

const rowsOf = (result: unknown): unknown[][] => (Array.isArray(result) ? result : [])
const acknowledge = ({ node }: Reply): Result => ({ outcome: 'ok', node })

export function ignoreMissingTable(error: unknown): undefined {
  if (!(error instanceof MissingTable)) throw error
}

function itemsOf({ run, write }: Statements, key: string): Items {
  const ofKey = `firedrill_items WHERE \`key\` = ${mysql.escape(key)}`
  /** The fixed order of the rows avoids deadlocks. */
  const upsert = (items: readonly Item[]): string => `INSERT INTO firedrill_items (\`key\`, id, value)
    VALUES ${mysql.escape(items.toSorted(([one], [other]) => one - other).map((item) => [key, ...item]))} ON DUPLICATE KEY UPDATE`
  return {
    async read(attempt) {
      const { node, rows } = await run(attempt, `SELECT id, value FROM ${ofKey}`)
      return { node, items: rows.map(([id, value]) => [Number(id), Number(value)]) }
    },
    async put(attempt, item) {
      // MySQL has no RETURNING, but its reply has the argument of LAST_INSERT_ID. Only an insert affects exactly one row.
      const { node, change } = await write(
        attempt,
        `${upsert([item])} previous = LAST_INSERT_ID(value), value = ${item[1]}`,
      )
      return { node, replaced: change.affectedRows === 1 ? [] : [change.insertId] }
    },
    delete: (attempt, id) => write(attempt, `DELETE FROM ${ofKey} AND id = ${id}`).then(({ node }) => ({ node })),
    increase: (attempt, amounts) =>
      write(attempt, `${upsert(amounts)} value = value + VALUES(value)`).then(({ node }) => ({ node })),
  }
}

/**
 * Whether the server supports TLS. This inspects the server's greeting instead of attempting TLS, because aborted
 * handshakes count toward max_connect_errors, after which the server blocks the host.
 */
async function offersTls(socket: Socket): Promise<boolean> {
  await once(socket, 'readable')
  const greeting = socket.read() as Buffer | null
  if (greeting === null) throw new Error('the server closed the connection')
  socket.unshift(greeting)
  // In Protocol::HandshakeV10, this is the flag CLIENT_SSL, 15 bytes after the end of the server's version.
  const flags = greeting[greeting.indexOf(0, 4) + 15]
  return flags === undefined || (flags & 0x08) !== 0
}

/** @param nodeName an expression that names the server */
export function connectMysql(
  url: DatabaseUrl,
  address: DatabaseHost,
  nodeName = `CONCAT(@@hostname, ':', @@port)`,
): MysqlConnection {
  const { mode = 'prefer', ...files } = url.tls
  const ssl = { ...files, rejectUnauthorized: mode.startsWith('verify'), verifyIdentity: mode === 'verify-full' }
  const login = { ...address, user: url.user || 'root', password: url.password, database: url.path }
  const socket = new Socket().setNoDelay().on('error', () => {})
  const idle = new ConditionVariable()
  let client: mysql.Connection
  let isBusy = false
  const variables = new Map<string, string>()
  let showsReplication = true

  function close(): void {
    const isIdle = variables.size > 0 && !isBusy && !socket.destroyed
    // Without COM_QUIT, MariaDB logs an aborted connection, which would count as a new error of that service.
    if (isIdle) void client.end()
    socket.destroy(new Error('the connection was closed'))
  }
  function release(): void {
    isBusy = false
    idle.wake()
  }
  /** Returns the last result. A connection runs one batch at a time, and a batch that waits has not been sent. */
  async function execute(first: string, attempt: Attempt, statements: string): Promise<Reply> {
    const mayProceed = (): boolean => !isBusy || attempt.remainingMs === 0
    while (!mayProceed()) await idle.until(mayProceed, attempt.remainingMs)
    if (socket.destroyed) throw new Error('the connection was closed')
    if (isBusy) throw new Error('timeout')
    isBusy = true
    let reply: Promise<unknown> = Promise.resolve()
    const batch = attempt.send(() => (reply = client.query(`${first}; ${statements}`).catch(rethrow)))
    const [results, fields] = (await batch.finally(() => void reply.then(release, release))) as unknown as Batch
    const [[[node]]] = results
    const last = results.at(-1)
    const columns = fields.at(-1)?.map(({ name }) => name) ?? []
    const recordsOf = (index: number): Record<string, unknown>[] =>
      rowsOf(results[index]).map((row) => Object.fromEntries(fields[index]!.map(({ name }, at) => [name, row[at]])))
    const records = () => [...results.keys()].slice(1).map(recordsOf)
    return { node, columns, records, rows: rowsOf(last), change: last as mysql.ResultSetHeader }
  }
  const run = execute.bind(null, `SELECT ${nodeName}`)
  const write: Execute = (attempt, statements) =>
    execute(`SELECT ${nodeName}, ${writeGuard}`, attempt, statements).catch((error: unknown) => {
      // Reconnect, because a proxy or a DNS name directs only new connections to the new primary.
      if (error instanceof ReadOnlyServer) close()
      throw error
    })
  async function query(text: string, attempt: Attempt): Promise<Row[]> {
    const { rows, columns } = await run(attempt, text)
    return rows.map(([key, value]) => (columns[1] === 'value' ? [String(key), String(value)] : [String(key)]))
  }
  /** Whether the replication threads are running. Also true if the account or the server cannot show their status. */
  async function isReplicating(attempt: Attempt): Promise<boolean> {
    try {
      if (!showsReplication) return true
      const { rows, columns } = await run(attempt, 'SHOW REPLICA STATUS')
      return rows.some((row) => columns.every((name, at) => !name.endsWith('_Running') || row[at] === 'Yes'))
    } catch (error) {
      if (!(error instanceof DriverError)) throw error
      showsReplication = false
      return true
    }
  }

  return {
    run,
    write,
    variables,
    async open() {
      // mysql2 does not pass an IP address on to Node, which would then verify the certificate for "localhost".
      const stream = Object.assign(socket.connect(address), { _host: address.host })
      const options: mysql.ConnectionOptions = { ...login, ...clientOptions, stream }
      options.allowPublicKeyRetrieval = url.parameters['allowPublicKeyRetrieval'] === 'true'
      if (requiresTls(url.tls) || (mode !== 'disable' && (await offersTls(socket)))) options.ssl = ssl
      // The promise API's own factory has no listener for the errors that follow a failed handshake.
      const connection = createConnection(options).on('error', close)
      await once(connection, 'connect').catch(rethrow)
      client = connection.promise()
      const { rows } = await run(new Attempt(connectTimeoutMs), startSession)
      for (const [name, value] of rows) variables.set(String(name), String(value))
      showsReplication = !variables.has('wsrep_on') && !variables.has('group_replication_group_name')
    },
    async status(attempt) {
      if (variables.has('wsrep_on') && (await run(attempt, `SHOW STATUS LIKE 'wsrep_ready'`)).rows[0]?.[1] !== 'ON')
        return { role: 'standby', problem: "not in Galera's primary component", acceptsWrites: false }
      const { rows } = await run(attempt, `SELECT ${isReadOnly}`)
      if (rows[0]?.[0] === 0) return { role: 'primary', problem: null, acceptsWrites: true }
      const problem = (await isReplicating(attempt)) ? null : 'not replicating from the primary'
      return { role: 'standby', problem, acceptsWrites: false }
    },
    async setup(attempt) {
      const creations = tableNames.map((name) => `CREATE TABLE IF NOT EXISTS ${name} (${mysqlColumns[name]})`)
      await write(attempt, creations.join('; '))
    },
    ping: (attempt) => run(attempt, 'DO 0').then(acknowledge),
    add: (key, value, attempt) =>
      write(attempt, `INSERT INTO firedrill_set VALUES (${mysql.escape([key, value])})`).then(acknowledge),
    async find(keys, attempt) {
      const text = `SELECT \`key\`, value FROM firedrill_set WHERE \`key\` IN (${mysql.escape([...keys]) || 'NULL'})`
      return (await query(text, attempt).catch(ignoreMissingTable)) ?? []
    },
    items: (key) => itemsOf({ run, write }, key),
    isClosed: () => socket.destroyed,
    query,
    close,
  }
}

export const driver: UrlDriver = { connect: (url, address) => connectMysql(url, address), findRows, rowCountsQuery }

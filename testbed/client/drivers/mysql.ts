// Connections for `mysql:` and `mariadb:` URLs. The tables are those of postgres.ts.
import { once } from 'node:events'
import { Socket } from 'node:net'
import { createConnection } from 'mysql2'
import mysql from 'mysql2/promise'
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import { requiresTls } from '#protocol/tls-settings.ts'
import { ConditionVariable } from '#runtime/condition-variable.ts'
import { Attempt, connectTimeoutMs } from './attempt.ts'
import type { DatabaseConnection } from './database.ts'
import { DriverError, type Result, type Row } from './driver.ts'
import type { Item, Items } from './items.ts'
import { missingGrant, ownershipMarks, rejectedLogin, requireOwnership } from './ownership.ts'

/** `rows` and `columns` are the result of a query, and `change` is that of a write. */
type Reply = Readonly<{ node: string; rows: unknown[][]; columns: readonly string[]; change: mysql.ResultSetHeader }>
type Batch = [results: [[[node: string]], ...unknown[]], fields: (mysql.FieldPacket[] | undefined)[]]
type Execute = (attempt: Attempt, statement: string) => Promise<Reply>
type Statements = Readonly<Record<'run' | 'write', Execute>>

const clientOptions = {
  multipleStatements: true,
  rowsAsArray: true,
  supportBigNumbers: true,
  trace: false,
  flags: ['-FOUND_ROWS', '-LOCAL_FILES'],
}
/** Also detects Galera and Group Replication, whose members have no replica status. */
const startSession = `SET autocommit = 1; SHOW VARIABLES
  WHERE Variable_name IN ('wsrep_on', 'group_replication_group_name') AND Value NOT IN ('', 'OFF')`
const tables = {
  firedrill_set: '`key` varbinary(255) PRIMARY KEY, value integer',
  firedrill_items: '`key` varbinary(255), id bigint DEFAULT 0, value bigint, previous bigint, PRIMARY KEY (`key`, id)',
}
/** Aurora's readers set only innodb_read_only. Since MariaDB 12, read_only is an enumeration. */
const isReadOnly = `(CONCAT(@@read_only) NOT IN ('0', 'OFF') OR @@innodb_read_only)`
const selectNode = `SELECT CONCAT(@@hostname, ':', @@port)`
/** read_only does not apply to an administrator. On a read-only server, this subquery fails and aborts its batch. */
const writeGuard = `${selectNode}, (SELECT 1 UNION SELECT 2 FROM DUAL WHERE ${isReadOnly})`
const readOnlyCodes = /^ER_(OPTION_PREVENTS_STATEMENT|CANT_EXECUTE_IN_READ_ONLY_TRANSACTION|READ_ONLY_MODE)$/

/** An error that proves that a statement had no effect. */
export class Refusal extends DriverError {
  readonly kind: 'read-only' | 'no-table'

  constructor(kind: Refusal['kind'], message: string) {
    super(message, { outcome: 'failed' })
    this.kind = kind
  }
}

/** A deadlock stays unknown, because Galera also reports it for a commit that a partition interrupted. */
function rethrow(error: mysql.QueryError): never {
  const { code, message } = error
  if (readOnlyCodes.test(code)) throw new Refusal('read-only', message)
  switch (code) {
    case 'ER_SUBQUERY_NO_1_ROW':
      throw new Refusal('read-only', 'the server is read-only')
    case 'ER_NO_SUCH_TABLE':
      throw new Refusal('no-table', message)
    case 'ER_ACCESS_DENIED_ERROR':
    case 'ER_ACCESS_DENIED_NO_PASSWORD_ERROR':
      throw rejectedLogin(`${message}, or the account requires a client certificate`)
    case 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED':
      throw new DriverError('this login needs TLS, or allowPublicKeyRetrieval=true in the URL', {
        cause: 'credentials',
      })
    case 'ER_DBACCESS_DENIED_ERROR':
      throw missingGrant(message, 'SELECT, INSERT, UPDATE, DELETE, CREATE and DROP on that database')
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

const acknowledge = ({ node }: Reply): Result => ({ outcome: 'ok', node })

function ignoreMissingTable(error: unknown): undefined {
  if (!(error instanceof Refusal && error.kind === 'no-table')) throw error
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

function manageTables({ run, write }: Statements, close: () => void): Pick<DatabaseConnection, 'setup' | 'teardown'> {
  /** Excludes other runs, and passes the comment of each table that exists. */
  async function withMarks(attempt: Attempt, work: (marks: ReadonlyMap<string, unknown>) => Promise<void>) {
    try {
      // Some versions of Galera refuse named locks.
      await run(attempt, `DO GET_LOCK('firedrill', 3600)`).catch(() => {})
      const marks = new Map<string, unknown>()
      for (const table of Object.keys(tables)) {
        // information_schema alone would hide a table that the account may not read.
        const query = `SELECT 1 FROM ${table} LIMIT 0;
          SELECT table_comment FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = '${table}'`
        const reply = await run(attempt, query).catch(ignoreMissingTable)
        if (reply !== undefined) marks.set(table, reply.rows[0]?.[0])
      }
      await work(marks)
    } finally {
      await run(attempt, `DO RELEASE_LOCK('firedrill')`).catch(close)
    }
  }
  const creations = Object.entries(tables).map(
    ([table, columns]) =>
      [table, `CREATE TABLE IF NOT EXISTS ${table} (${columns}) COMMENT '${ownershipMarks.temporary}'`] as const,
  )
  return {
    async setup(attempt, prefix) {
      if (prefix === undefined) return void (await write(attempt, creations.map(([, create]) => create).join('; ')))
      return withMarks(attempt, async (marks) => {
        for (const [table, mark] of marks) requireOwnership(`table ${table}`, mark)
        for (const [table, create] of creations) {
          // REPLACE and DROP VIEW test the grants for the teardown, before there is anything to remove.
          const claim = `REPLACE INTO ${table} (\`key\`) VALUES ('${prefix}')`
          await write(attempt, claim).catch(ignoreMissingTable)
          if (!marks.has(table)) await write(attempt, `DROP VIEW IF EXISTS ${table}; ${create}; ${claim}`)
        }
      })
    },
    teardown: (attempt, prefix) =>
      withMarks(attempt, async (marks) => {
        for (const [table, mark] of marks) {
          if (mark !== ownershipMarks.temporary && mark !== ownershipMarks.permanent) continue
          const { rows } = await write(
            attempt,
            `DELETE FROM ${table} WHERE \`key\` LIKE '${prefix}%'; SELECT 1 FROM ${table} LIMIT 1`,
          )
          if (mark === ownershipMarks.temporary && rows.length === 0) await write(attempt, `DROP TABLE ${table}`)
        }
      }),
  }
}

/** Inspects the greeting instead of trying TLS, because a server counts each aborted handshake against the host. */
async function offersTls(socket: Socket): Promise<boolean> {
  await once(socket, 'readable')
  const greeting = socket.read() as Buffer | null
  if (greeting === null) throw new Error('the server closed the connection')
  socket.unshift(greeting)
  // In Protocol::HandshakeV10, this is the flag CLIENT_SSL, 15 bytes after the end of the server's version.
  const flags = greeting[greeting.indexOf(0, 4) + 15]
  return flags === undefined || (flags & 0x08) !== 0
}

export function connectMysql(url: DatabaseUrl, address: DatabaseHost): DatabaseConnection {
  const { mode = 'prefer', ...files } = url.tls
  const ssl = { ...files, rejectUnauthorized: mode.startsWith('verify'), verifyIdentity: mode === 'verify-full' }
  const login = { ...address, user: url.user || 'root', password: url.password, database: url.path }
  const socket = new Socket().setNoDelay().on('error', () => {})
  const close = (): void => void socket.destroy(new Error('the connection was closed'))
  const idle = new ConditionVariable()
  let client: mysql.Connection
  let isBusy = false
  let isGalera = false
  let showsReplication = true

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
    return { node, columns, rows: Array.isArray(last) ? last : [], change: last as mysql.ResultSetHeader }
  }
  const run = execute.bind(null, selectNode)
  const write: Execute = (attempt, statements) =>
    execute(writeGuard, attempt, statements).catch((error: unknown) => {
      // A proxy or a DNS name leads only new connections to the new primary.
      if (error instanceof Refusal && error.kind === 'read-only') close()
      throw error
    })
  async function query(text: string, attempt: Attempt): Promise<Row[]> {
    const { rows, columns } = await run(attempt, text)
    return rows.map(([key, value]) => (columns[1] === 'value' ? [String(key), String(value)] : [String(key)]))
  }
  /** True if the account or the server cannot show it. */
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
      const clusters = await query(startSession, new Attempt(connectTimeoutMs))
      isGalera = clusters.some(([name]) => name === 'wsrep_on')
      showsReplication = clusters.length === 0
    },
    async status(attempt) {
      if (isGalera && (await run(attempt, `SHOW STATUS LIKE 'wsrep_ready'`)).rows[0]?.[1] !== 'ON')
        return { role: 'standby', problem: "not in Galera's primary component", acceptsWrites: false }
      const { rows } = await run(attempt, `SELECT ${isReadOnly}`)
      if (rows[0]?.[0] === 0) return { role: 'primary', problem: null, acceptsWrites: true }
      const problem = (await isReplicating(attempt)) ? null : 'not replicating from the primary'
      return { role: 'standby', problem, acceptsWrites: false }
    },
    ...manageTables({ run, write }, close),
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

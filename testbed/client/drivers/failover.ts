// The statements with which each product emulates a failover (contributing/fault-injection.md#emulated-database-failover).
import { type AdminAction, type ManagedProduct, relayCommand } from '#protocol/database-failover.ts'
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import type { Attempt } from './attempt.ts'
import type { DatabaseConnection } from './database.ts'

export interface Session extends Record<AdminAction, (attempt: Attempt) => Promise<unknown>> {
  readonly link: DatabaseConnection
  /** Changes none of the app's data. */
  canWrite(attempt: Attempt): Promise<boolean>
}

const setting = 'default_transaction_read_only'
const reload = 'SELECT pg_reload_conf()'

/** A role's setting overrides the server's, but only in new sessions. */
async function postgresSession(url: DatabaseUrl, address: DatabaseHost): Promise<Session> {
  const link = (await import('./postgres.ts')).connectPostgres(url, address)
  const canWrite = async (attempt: Attempt): Promise<boolean> => (await link.status(attempt)).acceptsWrites
  async function run(attempt: Attempt, ...statements: string[]): Promise<void> {
    for (const statement of statements) await link.query(statement, attempt)
  }
  return {
    link,
    canWrite,
    check: (attempt) => run(attempt, reload),
    // The port is null in the sessions that this user may not end.
    disconnect: (attempt) =>
      run(
        attempt,
        'SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE client_port > 0 AND pid <> pg_backend_pid()',
      ),
    async demote(attempt) {
      await run(attempt, `ALTER SYSTEM SET ${setting} = on`, reload)
      // The reload is asynchronous.
      while (await canWrite(attempt)) await run(attempt, 'SELECT pg_sleep(0.01)')
    },
    promote: (attempt) => run(attempt, `SET ${setting} = off`, `ALTER ROLE ALL SET ${setting} = off`),
    restore: (attempt) =>
      run(attempt, `SET ${setting} = off`, `ALTER SYSTEM RESET ${setting}`, reload, `ALTER ROLE ALL RESET ${setting}`),
  }
}

const quoted = (name: string): string => `CONCAT('\`', REPLACE(${name}, '\`', '\`\`'), '\`')`
const listTables = `SELECT ${quoted('table_schema')}, ${quoted('table_name')} AS value FROM information_schema.tables
  WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND table_schema NOT IN ('mysql', 'sys', 'performance_schema')`
const listTriggers = `SELECT CONCAT(${quoted('trigger_schema')}, '.', trigger_name) FROM information_schema.triggers
  WHERE trigger_name LIKE 'firedrill_failover_%'`
const listSessions = `SELECT id FROM information_schema.processlist WHERE host LIKE '%:%' AND id <> CONNECTION_ID()`
const signalReadOnly = `SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1290,
  MESSAGE_TEXT = 'The MySQL server is running with the --read-only option so it cannot execute this statement'`

/** MySQL cannot make another session read-only, so triggers refuse the writes of all sessions with a lower ID. */
async function mysqlSession(url: DatabaseUrl, address: DatabaseHost): Promise<Session> {
  const { connectMysql, ReadOnlyServer } = await import('./mysql.ts')
  const link = connectMysql(url, address)
  /** Needs an administrator. A transaction that has used a table blocks changes to its triggers. */
  const alter = (attempt: Attempt, text: string) =>
    link.query(`SET sql_log_bin = 0, lock_wait_timeout = 3; ${text}`, attempt)
  async function disconnect(attempt: Attempt): Promise<void> {
    // A session may have ended, or belong to a user whom this one may not disconnect.
    for (const [id] of await link.query(listSessions, attempt)) await link.query(`KILL ${id}`, attempt).catch(() => {})
  }
  async function dropTriggers(attempt: Attempt): Promise<void> {
    for (const [name] of await link.query(listTriggers, attempt)) await alter(attempt, `DROP TRIGGER IF EXISTS ${name}`)
    await alter(attempt, 'DROP DATABASE IF EXISTS firedrill_failover')
  }
  return {
    link,
    async canWrite(attempt) {
      const result = await link
        .query('REPLACE firedrill_failover.canary VALUES (0)', attempt)
        .catch((error: unknown) => error)
      return !(result instanceof ReadOnlyServer) && (await link.status(attempt)).acceptsWrites
    },
    check: (attempt) => alter(attempt, 'DO 0'),
    disconnect,
    async demote(attempt) {
      await alter(
        attempt,
        'CREATE DATABASE firedrill_failover; CREATE TABLE firedrill_failover.canary (id int PRIMARY KEY)',
      )
      const [[ownId] = []] = await link.query('SELECT CONNECTION_ID()', attempt)
      for (const [index, [schema, table]] of (await link.query(listTables, attempt)).entries()) {
        const triggers = ['INSERT', 'UPDATE', 'DELETE'].map(
          (
            event,
          ) => `CREATE TRIGGER ${schema}.firedrill_failover_${index}_${event} BEFORE ${event} ON ${schema}.${table}
            FOR EACH ROW IF CONNECTION_ID() < ${ownId} THEN ${signalReadOnly}; END IF`,
        )
        await alter(attempt, triggers.join('; '))
      }
    },
    promote: async () => {},
    async restore(attempt) {
      try {
        await dropTriggers(attempt)
      } catch {
        // An app may never roll back the transaction of a refused write.
        await disconnect(attempt)
        await dropTriggers(attempt)
      }
    },
  }
}

async function redisSession(url: DatabaseUrl, address: DatabaseHost): Promise<Session> {
  const link = (await import('./redis.ts')).connectRedis(url, address)
  const listWrites = (attempt: Attempt) => link.call<string[]>(attempt, 'ACL', 'CAT', 'write')
  return {
    link,
    canWrite: (attempt) =>
      link.call(attempt, 'DEL', 'firedrill:canary').then(
        () => true,
        (error: Error) => (error.message.startsWith('READONLY') ? false : Promise.reject(error)),
      ),
    check: listWrites,
    disconnect: (attempt) =>
      Promise.all(['normal', 'pubsub'].map((type) => link.call(attempt, 'CLIENT', 'KILL', 'TYPE', type))),
    demote: async (attempt) => link.call(attempt, relayCommand, ...(await listWrites(attempt))),
    promote: async () => {},
    restore: (attempt) => link.call(attempt, relayCommand),
  }
}

const sessions = { postgres: postgresSession, mysql: mysqlSession, redis: redisSession }

/** @throws if the connection is not established before the deadline */
export async function openSession(url: DatabaseUrl, address: DatabaseHost, attempt: Attempt): Promise<Session> {
  const session = await sessions[url.scheme as ManagedProduct](url, address)
  try {
    await attempt.send(async () => session.link.open?.())
    return session
  } catch (error) {
    session.link.close()
    throw error
  }
}

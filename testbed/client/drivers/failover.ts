// The statements with which each product emulates a failover (docs/decisions/029).
import { type AdminAction, relayCommand } from '#protocol/database-failover.ts'
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import type { Attempt } from './attempt.ts'
import type { DatabaseConnection } from './database.ts'

export interface Session extends Record<AdminAction, (attempt: Attempt) => Promise<unknown>> {
  readonly link: DatabaseConnection
  /** Changes no data. */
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

/** @throws if the connection is not established before the deadline */
export async function openSession(url: DatabaseUrl, address: DatabaseHost, attempt: Attempt): Promise<Session> {
  const session = await (url.scheme === 'postgres' ? postgresSession : redisSession)(url, address)
  try {
    await attempt.send(async () => session.link.open?.())
    return session
  } catch (error) {
    session.link.close()
    throw error
  }
}

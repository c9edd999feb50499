// The statements that emulate a failover (contributing/fault-injection.md#emulated-database-failover).
import type { DatabaseHost, DatabaseUrl } from '#schema/database-url.ts'
import type { Attempt } from '#containers/client/drivers/attempt.ts'
import type { FailoverSession } from '../database.ts'
import { connectPostgres } from './driver.ts'

const setting = 'default_transaction_read_only'
const reload = 'SELECT pg_reload_conf()'

/** A role's setting overrides the server's, but only in new sessions. */
export function connectSession(url: DatabaseUrl, address: DatabaseHost): FailoverSession {
  const link = connectPostgres(url, address)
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

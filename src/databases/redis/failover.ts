// The statements that emulate a failover (contributing/fault-injection.md#emulated-database-failover).
import type { DatabaseHost, DatabaseUrl } from '#schema/database-url.ts'
import type { Attempt } from '#containers/client/drivers/attempt.ts'
import type { FailoverSession } from '../database.ts'
import { connectRedis } from './connection.ts'
import { relayCommand } from './relay.ts'

export function connectSession(url: DatabaseUrl, address: DatabaseHost): FailoverSession {
  const link = connectRedis(url, address)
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

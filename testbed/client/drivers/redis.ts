// Connections for `redis:` and `redis+sentinel:` URLs. Keys are strings with the prefix `firedrill:`.
import { Redis } from 'ioredis'
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import type { Attempt } from './attempt.ts'
import type { DatabaseConnection } from './database.ts'
import { DriverError } from './driver.ts'

interface RedisConnection extends DatabaseConnection {
  call<Reply>(attempt: Attempt, ...command: string[]): Promise<Reply>
}

/** Redis sends these errors instead of executing a command. */
function rethrow(error: Error): never {
  const { message } = error
  if (/^(NOAUTH|NOPERM) /.test(message)) throw new DriverError(message, { outcome: 'failed', cause: 'credentials' })
  const isRefused = /^(READONLY|NOREPLICAS|MASTERDOWN|LOADING|BUSY|OOM|MISCONF|MOVED) /.test(message)
  throw isRefused ? new DriverError(message, { outcome: 'failed' }) : error
}

export function connectRedis(url: DatabaseUrl, address: DatabaseHost): RedisConnection {
  const redis = new Redis({
    ...address,
    protocol: 2,
    lazyConnect: true,
    enableOfflineQueue: false,
    enableReadyCheck: false,
    disableClientInfo: true,
    retryStrategy: null,
    disconnectTimeout: 0,
  })
  // connect() rejects with "Connection is closed" for every cause.
  let socketError: Error | undefined
  redis.on('error', (error: Error) => (socketError = error))
  const call = <Reply>(attempt: Attempt, name = '', ...rest: string[]): Promise<Reply> =>
    attempt.send(() => redis.call(name, rest) as Promise<Reply>).catch(rethrow)

  return {
    call,
    async open() {
      await redis.connect().catch((error: Error) => rethrow(socketError ?? error))
      // Sentinels often need no password. If the login matters and fails, the next command reports NOAUTH.
      if (url.password !== '') redis.call('AUTH', [url.user, url.password].filter(Boolean)).catch(() => {})
      if (url.scheme === 'redis' && url.path !== '') await redis.select(url.path).catch(rethrow)
    },
    async status(attempt) {
      const info = await call<string>(attempt, 'INFO', 'replication')
      const isPrimary = info.includes('role:master')
      const problem = isPrimary || info.includes('master_link_status:up') ? null : 'the link to the primary is down'
      const replicas = Number(/connected_slaves:(\d+)/.exec(info)?.[1] ?? 0)
      return { role: isPrimary ? 'primary' : 'standby', problem, replicas, acceptsWrites: isPrimary }
    },
    async add(key, value, attempt) {
      await call(attempt, 'SET', `firedrill:${key}`, String(value))
      // A host of a redis: URL may be a proxy, so it does not identify the server.
      return { outcome: 'ok', node: url.scheme === 'redis' ? null : `${address.host}:${address.port}` }
    },
    async find(keys, attempt) {
      const values = await call<unknown[]>(attempt, 'MGET', ...keys.map((key) => `firedrill:${key}`))
      return keys.filter((_, index) => values[index] !== null)
    },
    query: (text, attempt) => call(attempt, ...text.trim().split(/\s+/)),
    isClosed: () => redis.status !== 'ready',
    close: () => redis.disconnect(),
  }
}

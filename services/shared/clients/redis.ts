// A Redis client whose commands fail immediately while disconnected instead of being queued.
import { Redis } from 'ioredis'

export type RedisPort = Pick<Redis, 'get' | 'hgetall' | 'hset' | 'scard' | 'eval' | 'info' | 'ping' | 'disconnect'>

/**
 * @param authority `redis.a:6379`
 * @param database the database number; each data set has its own
 * @param commandTimeoutMs a command that times out may still take effect
 */
export function connectRedis(authority: string, database: number, commandTimeoutMs: number): Redis {
  const [host = '', port = ''] = authority.split(':')
  const redis = new Redis({
    host,
    port: Number(port),
    db: database,
    commandTimeout: commandTimeoutMs,
    connectTimeout: 1000,
    enableOfflineQueue: false,
    maxRetriesPerRequest: 0,
    retryStrategy: (times) => Math.min(100 * times, 1000),
  })
  // Commands reject with their own errors. This listener only prevents an unhandled error event.
  redis.on('error', () => undefined)
  return redis
}

// The port to a region's Redis. Commands fail fast: nothing waits in a queue for a Redis that isn't there.
import { createHash } from 'node:crypto'
import { Redis } from 'ioredis'
import { messageOf } from './message-of.ts'

export type RedisPort = Pick<
  Redis,
  'get' | 'hgetall' | 'hset' | 'scard' | 'eval' | 'evalsha' | 'info' | 'ping' | 'disconnect'
>

/**
 * @param authority `redis.a:6379`
 * @param database its number: each data set has one
 * @param commandTimeoutMs a command that takes longer is rejected; it may still be done
 */
export function connectRedis(authority: string, database: number, commandTimeoutMs: number): RedisPort {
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
  // Each command's own rejection says it; without a listener the process would end.
  redis.on('error', () => undefined)
  return redis
}

/**
 * Returns a function that runs a Lua script with EVALSHA, and sends the source only if the server has not cached it
 * (https://redis.io/docs/latest/commands/evalsha/). The function rejects with any other error from Redis.
 */
export function luaScript(
  source: string,
): (redis: RedisPort, keys: readonly string[], args: readonly string[]) => Promise<unknown> {
  const digest = createHash('sha1').update(source).digest('hex')
  return async (redis, keys, args) => {
    try {
      return await redis.evalsha(digest, keys.length, ...keys, ...args)
    } catch (error) {
      if (!messageOf(error).startsWith('NOSCRIPT')) throw error
      return await redis.eval(source, keys.length, ...keys, ...args)
    }
  }
}

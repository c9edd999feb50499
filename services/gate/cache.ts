// Caches the app's read responses in the region's Redis. An entry is valid for its max-age and only within one epoch.
import { z } from 'zod'
import { redisKeys } from '#services/shared/reference/order.ts'
import type { RedisPort } from '#services/shared/clients/redis.ts'
import type { ReadResponse } from './region-app.ts'

// Rejects entries from an epoch lower than the highest one that has written to the cache.
const putScript = `
local highest = tonumber(redis.call('GET', KEYS[2]) or '0')
local epoch = tonumber(ARGV[1])
if epoch < highest then return 0 end
if epoch > highest then redis.call('SET', KEYS[2], ARGV[1]) end
redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
return 1`

/** Limits for responses kept in memory until their second read. Larger responses go straight to Redis. */
const maxStagedEntries = 4000
const maxStagedBytes = 1024
/** Maximum number of paths tracked as stored in Redis. */
const maxStoredPaths = 20_000

/** `body` is Latin-1, so that each character represents one byte. */
const entry = z.object({ epoch: z.number(), type: z.string(), body: z.string() })

interface CachedResponse extends z.infer<typeof entry> {
  /** Expiry time on the `performance.now` clock. */
  readonly untilMs: number
}

export class Cache {
  readonly #redis: RedisPort
  readonly #staged = new BoundedMap<CachedResponse>(maxStagedEntries)
  /** Paths stored in Redis. This gate is the only writer, so other paths can skip the Redis round trip. */
  readonly #stored = new BoundedMap<true>(maxStoredPaths)

  constructor(redis: RedisPort) {
    this.#redis = redis
  }

  /** An entry from another epoch is a miss, because with `commit: async` a failover may have lost its data. */
  async get(path: string, epoch: number): Promise<ReadResponse | null> {
    const staged = this.#staged.get(path)
    this.#staged.delete(path)
    if (staged?.epoch === epoch && performance.now() < staged.untilMs) {
      void this.#keep(path, staged)
      return { status: 200, type: staged.type, body: Buffer.from(staged.body, 'latin1'), maxAgeS: 0 }
    }
    if (!this.#stored.has(path)) return null
    try {
      const text = await this.#redis.get(redisKeys.page(path))
      if (text === null) return null
      const { epoch: cachedEpoch, type, body } = entry.parse(JSON.parse(text))
      return cachedEpoch === epoch ? { status: 200, type, body: Buffer.from(body, 'latin1'), maxAgeS: 0 } : null
    } catch {
      return null
    }
  }

  /** Small responses are written to Redis only on their second read, because most are never read again. */
  async put(path: string, { body, maxAgeS, type }: ReadResponse, epoch: number): Promise<void> {
    const answer = { epoch, type, body: body.toString('latin1'), untilMs: performance.now() + maxAgeS * 1000 }
    if (body.length > maxStagedBytes || this.#stored.has(path)) await this.#keep(path, answer)
    else this.#staged.set(path, answer)
  }

  async #keep(path: string, { body, epoch, type, untilMs }: CachedResponse): Promise<void> {
    this.#stored.set(path, true)
    const leftMs = Math.ceil(untilMs - performance.now())
    const text = JSON.stringify({ epoch, type, body } satisfies z.infer<typeof entry>)
    await this.#redis
      .eval(putScript, 2, redisKeys.page(path), redisKeys.cacheEpoch, String(epoch), text, String(leftMs))
      .catch(() => undefined)
  }
}

/** A map that evicts its least recently set key when it is full. */
class BoundedMap<Value> extends Map<string, Value> {
  readonly #maxSize: number

  constructor(maxSize: number) {
    super()
    this.#maxSize = maxSize
  }

  override set(path: string, value: Value): this {
    this.delete(path)
    super.set(path, value)
    if (this.size > this.#maxSize) this.delete(this.keys().next().value ?? '')
    return this
  }
}

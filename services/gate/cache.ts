// What the region's app has answered to reads, kept in the region's Redis for as long as the app allows, and under one epoch only.
import { z } from 'zod'
import { redisKeys } from '#protocol/order.ts'
import type { RedisPort } from '#runtime/redis.ts'
import type { Page } from './region-app.ts'

// An entry is written under an epoch; the cache takes none of a lower epoch than the highest that wrote to it.
const putScript = `
local highest = tonumber(redis.call('GET', KEYS[2]) or '0')
local epoch = tonumber(ARGV[1])
if epoch < highest then return 0 end
if epoch > highest then redis.call('SET', KEYS[2], ARGV[1]) end
redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
return 1`

/** Answers that were read once lately wait in memory: so many, of so many bytes each. A longer one goes to Redis at once. */
const mostSeen = 4000
const longestSeen = 1024
/** Paths whose answers are in Redis. */
const mostKept = 20_000

/** One character of the body is one byte. */
const entry = z.object({ epoch: z.number(), type: z.string(), body: z.string() })

interface Answer extends z.infer<typeof entry> {
  /** By `performance.now`. */
  readonly untilMs: number
}

export class Cache {
  readonly #redis: RedisPort
  readonly #seen = new Lately<Answer>(mostSeen)
  /** What this gate has put there: nobody else does, and asking Redis for what it can't have would make every first read longer. */
  readonly #kept = new Lately<true>(mostKept)

  constructor(redis: RedisPort) {
    this.#redis = redis
  }

  /** Entries of another epoch are misses: what an earlier epoch acknowledged in `commit: async` may be gone. */
  async get(path: string, epoch: number): Promise<Page | null> {
    const seen = this.#seen.get(path)
    this.#seen.delete(path)
    if (seen?.epoch === epoch && performance.now() < seen.untilMs) {
      void this.#keep(path, seen)
      return { status: 200, type: seen.type, body: Buffer.from(seen.body, 'latin1'), maxAgeS: 0 }
    }
    if (!this.#kept.has(path)) return null
    try {
      const text = await this.#redis.get(redisKeys.page(path))
      if (text === null) return null
      const { epoch: cachedEpoch, type, body } = entry.parse(JSON.parse(text))
      return cachedEpoch === epoch ? { status: 200, type, body: Buffer.from(body, 'latin1'), maxAgeS: 0 } : null
    } catch {
      return null
    }
  }

  /** It goes to Redis with its second read: what is read only once is not worth a write there. */
  async put(path: string, { body, maxAgeS, type }: Page, epoch: number): Promise<void> {
    const answer = { epoch, type, body: body.toString('latin1'), untilMs: performance.now() + maxAgeS * 1000 }
    if (body.length > longestSeen || this.#kept.has(path)) await this.#keep(path, answer)
    else this.#seen.set(path, answer)
  }

  async #keep(path: string, { body, epoch, type, untilMs }: Answer): Promise<void> {
    this.#kept.set(path, true)
    const leftMs = Math.ceil(untilMs - performance.now())
    const text = JSON.stringify({ epoch, type, body } satisfies z.infer<typeof entry>)
    await this.#redis
      .eval(putScript, 2, redisKeys.page(path), redisKeys.cacheEpoch, String(epoch), text, String(leftMs))
      .catch(() => undefined)
  }
}

/** The last so many different paths. */
class Lately<Value> extends Map<string, Value> {
  readonly #most: number

  constructor(most: number) {
    super()
    this.#most = most
  }

  override set(path: string, value: Value): this {
    this.delete(path)
    super.set(path, value)
    if (this.size > this.#most) this.delete(this.keys().next().value ?? '')
    return this
  }
}

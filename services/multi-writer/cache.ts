// A region's read cache in Redis. A failure of Redis or of the home region is a miss, never an error.
import { randomUUID } from 'node:crypto'
import { type ReadReply, readReply } from '#services/shared/multi-writer/api.ts'
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'
import { type ReadType, readTypes } from '#schema/load/workload.ts'
import { monotonicMs } from '#util/clock.ts'
import { parseJson } from '#util/parse-json.ts'

const retryAfterMs = 1000

export type Reader = (key: string, type: ReadType) => Promise<ReadReply>

export interface CacheOptions {
  readonly topology: Pick<MultiWriterTopology, 'cache' | 'cache-ttl' | 'home'>
  readonly region: string
  /** One connection, so that commands take effect in the order of the calls. */
  readonly redis: {
    get(name: string): Promise<string | null>
    psetex(name: string, ttlMs: number, text: string): Promise<unknown>
    del(names: string[]): Promise<unknown>
  }
  readonly readHome: Reader
}

/** Returns undefined for a failed call. Until a call succeeds again, it attempts only one per second. */
function circuitBreaker(): <Result>(call: () => Promise<Result>) => Promise<Result | undefined> {
  let openUntilMs = 0
  return async (call) => {
    if (monotonicMs() < openUntilMs) return undefined
    if (openUntilMs > 0) openUntilMs = monotonicMs() + retryAfterMs
    const result = await call().catch(() => undefined)
    openUntilMs = result === undefined ? monotonicMs() + retryAfterMs : 0
    return result
  }
}

export class Cache {
  readonly counts = { hits: 0, misses: 0, sinceMs: monotonicMs() }
  readonly #options: CacheOptions
  readonly #mode: MultiWriterTopology['cache']
  readonly #readLocal: Reader
  readonly #tryRedis = circuitBreaker()
  readonly #tryHome = circuitBreaker()
  /** An invalidation revokes a read's lease to fill the cache (Nishtala et al., "Scaling Memcache at Facebook", 2013). */
  readonly #leases = new Set<{ key: string }>()
  /** Prefixes all names in Redis. A restart or a failed invalidation changes it, which abandons every entry. */
  #generation = randomUUID()

  constructor(options: CacheOptions, readLocal: Reader) {
    const { cache, home } = options.topology
    this.#options = options
    this.#mode = cache === 'hierarchical' && options.region === home ? 'invalidate' : cache
    this.#readLocal = readLocal
  }

  /** @throws if the read needs the local Postgres, and that fails */
  async read(key: string, type: ReadType): Promise<ReadReply> {
    if (this.#mode === 'none') return this.#readLocal(key, type)
    const { redis, readHome, topology } = this.#options
    const name = this.#nameOf(key, type)
    const text = await this.#tryRedis(() => redis.get(name))
    const cached = text ? readReply.safeParse(parseJson(text)).data : undefined
    this.counts[cached ? 'hits' : 'misses'] += 1
    if (cached) return cached
    const lease = { key }
    this.#leases.add(lease)
    try {
      const fromHome = this.#mode === 'hierarchical' ? await this.#tryHome(() => readHome(key, type)) : undefined
      const reply = fromHome ?? (await this.#readLocal(key, type))
      if (this.#leases.has(lease))
        void this.#tryRedis(() => redis.psetex(name, Math.ceil(topology['cache-ttl']), JSON.stringify(reply)))
      return reply
    } finally {
      this.#leases.delete(lease)
    }
  }

  /** Passes on the outcome of `commit`. Even one that failed may have changed `keys`. */
  async invalidateAfter<Result>(commit: Promise<Result>, keys: readonly string[]): Promise<Result> {
    if (this.#mode !== 'invalidate') return commit
    await Promise.allSettled([commit])
    for (const lease of this.#leases) if (keys.includes(lease.key)) this.#leases.delete(lease)
    const names = keys.flatMap((key) => Object.values(readTypes).map((type) => this.#nameOf(key, type)))
    if ((await this.#tryRedis(() => this.#options.redis.del(names))) === undefined) this.#generation = randomUUID()
    return commit
  }

  #nameOf(key: string, type: ReadType): string {
    return `${this.#generation}/${key}/${type}`
  }
}

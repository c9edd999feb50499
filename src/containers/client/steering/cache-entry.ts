// The DNS cache entry that a group of clients shares.
import { monotonicMs } from '#util/clock.ts'
import type { Answer } from '../../steering/resolver/query.ts'

const retryMs = 1000

/**
 * A group simulates many clients, so its entry is renewed as soon as it expires. If only the group's few requests
 * renewed it, the expiry times would depend on the load. Failures are not cached here, but the resolver caches them.
 */
export class CacheEntry {
  readonly #lookUp: () => Promise<Answer>
  readonly #ended: AbortSignal
  /** The valid answer, or the lookup in progress. */
  #current: Promise<Answer> | null = null
  #lifetime = { fromMs: 0, ttlMs: Infinity }
  #timer: NodeJS.Timeout | undefined

  constructor(lookUp: () => Promise<Answer>, ended: AbortSignal) {
    this.#lookUp = lookUp
    this.#ended = ended
  }

  /** @throws the resolver's error */
  get(): Promise<Answer> {
    return (this.#current ??= this.#renew())
  }

  /** Makes the current answer, if any, expire after a fraction of its TTL. */
  expireAt(fraction: number): void {
    const { fromMs, ttlMs } = this.#lifetime
    if (ttlMs < Infinity) this.#renewIn(Math.max(0, fromMs + fraction * ttlMs - monotonicMs()))
  }

  async #renew(): Promise<Answer> {
    clearTimeout(this.#timer)
    this.#lifetime.ttlMs = Infinity
    const answer = await this.#lookUp().catch((error: unknown) => {
      this.#forget()
      throw error
    })
    if (answer.ttlMs === 0) this.#forget()
    else this.#lifetime = { fromMs: monotonicMs(), ttlMs: answer.ttlMs }
    this.expireAt(1)
    return answer
  }

  #forget(): void {
    this.#current = null
    this.#renewIn(retryMs)
  }

  #renewIn(ms: number): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      this.#current = null
      if (!this.#ended.aborted) this.get().catch(() => {})
    }, ms).unref()
  }
}

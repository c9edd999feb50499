// Limits concurrent writes to the app. A write with a hung COMMIT keeps its slot until the app responds; otherwise the
// app would run out of database connections.

export type AdmissionRefusal =
  /** A retry would only lengthen the queue. */
  | { readonly kind: 'full'; readonly reason: string }
  /** The route has changed and the write should be rerouted. */
  | { readonly kind: 'not-done'; readonly reason: string }

export interface ConcurrencyLimits {
  readonly maxConcurrent: number
  /**
   * Number of writes admitted immediately. Above this and above the recent peak, one more is admitted every `growMs`.
   * This keeps the app from opening many database connections at once right after a failover, when CPU is scarce.
   */
  readonly burst: number
  readonly growMs: number
  readonly maxQueued: number
}

/** How long the recent peak is remembered. Apps close idle connections after a while. */
const peakWindowMs = 10_000

export class ConcurrencyLimiter {
  readonly #size: ConcurrencyLimits
  /** FIFO queue. Each callback receives a refusal, or null when it gets a slot. */
  readonly #waiters = new Set<(refusal: AdmissionRefusal | null) => void>()
  #taken = 0
  /** Highest recent concurrency, valid until `#peakExpiresMs`. */
  #recentPeak = 0
  #peakExpiresMs = 0
  #growing: NodeJS.Timeout | null = null

  constructor(size: ConcurrencyLimits) {
    this.#size = size
  }

  /** @returns null if a slot was acquired; the caller must then call `leave` exactly once */
  async enter(withinMs: number): Promise<AdmissionRefusal | null> {
    const { burst, maxQueued, maxConcurrent } = this.#size
    if (performance.now() > this.#peakExpiresMs) this.#recentPeak = burst
    if (this.#taken < this.#recentPeak || (this.#taken < maxConcurrent && this.#growing === null)) {
      this.#take()
      return null
    }
    const full = (reason: string): AdmissionRefusal => ({
      kind: 'full',
      reason: `the app has ${this.#taken} writes in flight, and ${reason}`,
    })
    if (this.#waiters.size >= maxQueued) return full(`${maxQueued} more are queued`)
    return await new Promise<AdmissionRefusal | null>((resolve) => {
      const end = (refusal: AdmissionRefusal | null): void => {
        clearTimeout(timer)
        this.#waiters.delete(end)
        resolve(refusal)
      }
      const timer = setTimeout(() => end(full(`none completed within ${withinMs} ms`)), withinMs)
      this.#waiters.add(end)
    })
  }

  #take(): void {
    this.#taken += 1
    if (this.#taken > this.#size.burst) this.#peakExpiresMs = performance.now() + peakWindowMs
    if (this.#taken <= this.#recentPeak) return
    this.#recentPeak = this.#taken
    this.#growing = setTimeout(() => {
      this.#growing = null
      const [next] = this.#waiters
      if (next === undefined || this.#taken >= this.#size.maxConcurrent) return
      this.#take()
      next(null)
    }, this.#size.growMs)
  }

  leave(): void {
    const [next] = this.#waiters
    if (next === undefined) this.#taken -= 1
    else next(null)
  }

  rejectQueued(reason: string): void {
    for (const end of this.#waiters) end({ kind: 'not-done', reason })
  }
}

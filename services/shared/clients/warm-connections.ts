import type { Dispatcher } from 'undici'
import { createKeepAlivePool } from '#util/http.ts'

/**
 * Keeps connections open for latency-critical calls. Two pools are warmed alternately, so a call always finds one that
 * is not busy with a warm-up request.
 */
export class WarmConnections {
  #resting = createKeepAlivePool()
  #warming = createKeepAlivePool()
  /** Number of sets that may lack a connection. */
  #cold = 2

  constructor() {
    const lost = (): void => void (this.#cold = 2)
    for (const set of [this.#resting, this.#warming]) set.on('disconnect', lost).on('connectionError', lost)
  }

  /** How often to call `warm`, ms: rarely, unless a connection was lost. */
  get warmEveryMs(): number {
    return this.#cold > 0 ? 2000 : 10_000
  }

  /** The idle pool, to use for latency-critical calls. */
  get ready(): Dispatcher {
    return this.#resting
  }

  /** @param ping makes short calls on the given pool. It must not reject, and must finish well before the next warm-up. */
  async warm(ping: (connections: Dispatcher) => Promise<unknown>): Promise<void> {
    this.#cold = Math.max(0, this.#cold - 1)
    const turn = this.#resting
    this.#resting = this.#warming
    this.#warming = turn
    await ping(turn)
  }
}

// Thins out the load while requests only time out. A server keeps working on abandoned requests, so an outage would
// otherwise leave a slow app with a backlog that outlasts it.

/** The backoff begins once a request has done nothing but time out for this long. */
const afterMs = 2000
const slowdown = 4
/** The longest interval between requests during a backoff, so that every measurement window still has an operation. */
const maxIntervalMs = 1400

export class Backoff {
  readonly #intervalMs: number
  /** Timeouts are tracked by request name, because a cache may answer the reads while all writes hang. */
  readonly #timeouts = new Map<string, Record<'firstMs' | 'lastMs', number>>()
  #admittedMs = -Infinity

  constructor(rate: number) {
    this.#intervalMs = Math.min(maxIntervalMs, (1000 * slowdown) / rate)
  }

  timedOut(request: string, nowMs: number): void {
    this.#timeouts.set(request, { firstMs: this.#timeouts.get(request)?.firstMs ?? nowMs, lastMs: nowMs })
  }

  answered(request: string): void {
    this.#timeouts.delete(request)
  }

  isActive(request: string): boolean {
    const timeouts = this.#timeouts.get(request)
    return timeouts !== undefined && timeouts.lastMs - timeouts.firstMs >= afterMs
  }

  /** Whether a request may be sent now. */
  admit(request: string, nowMs: number): boolean {
    if (!this.isActive(request)) return true
    if (nowMs - this.#admittedMs < this.#intervalMs) return false
    this.#admittedMs = nowMs
    return true
  }
}

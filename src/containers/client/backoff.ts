// Thins out the load while requests only time out. A server keeps working on abandoned requests, so an outage would
// otherwise leave a slow app with a backlog that outlasts it.
import type { Operation } from '#schema/operation.ts'

type Kind = Operation['kind']

/** Timeouts must have been the only outcome for this long. */
const afterMs = 2000
const slowdown = 4
/** Keeps an operation in every window of the measurement. */
const maxIntervalMs = 1400

export class Backoff {
  readonly #intervalMs: number
  /** By kind, because a cache may answer the reads while all writes hang. */
  readonly #timeouts = new Map<Kind, Record<'firstMs' | 'lastMs', number>>()
  #admittedMs = -Infinity

  constructor(rate: number) {
    this.#intervalMs = Math.min(maxIntervalMs, (1000 * slowdown) / rate)
  }

  timedOut(kind: Kind, nowMs: number): void {
    this.#timeouts.set(kind, { firstMs: this.#timeouts.get(kind)?.firstMs ?? nowMs, lastMs: nowMs })
  }

  answered(kind: Kind): void {
    this.#timeouts.delete(kind)
  }

  isActive(kind: Kind): boolean {
    const timeouts = this.#timeouts.get(kind)
    return timeouts !== undefined && timeouts.lastMs - timeouts.firstMs >= afterMs
  }

  /** Whether a request may be sent now. */
  admit(kind: Kind, nowMs: number): boolean {
    if (!this.isActive(kind)) return true
    if (nowMs - this.#admittedMs < this.#intervalMs) return false
    this.#admittedMs = nowMs
    return true
  }
}

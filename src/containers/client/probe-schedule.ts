// Decides when a client sends probe writes, which measure the edges of an outage more finely than the load can.
// contributing/measuring.md defines how they count. All times are milliseconds on one monotonic clock.

const burst = { durationMs: 2000, intervalMs: 20 }
/**
 * The series of probe writes during an outage. Their interval is a fraction of the outage's duration so far, which
 * keeps the relative error of the measurement constant.
 */
const series = { minIntervalMs: 25, intervalRatio: 0.015, maxDurationMs: 300_000, maxPerPlan: 10_000 }
/**
 * After an outage, failed writes start no new series of probes for this long. Otherwise, a service that rejects some
 * writes, such as an overloaded one, would be probed continuously.
 */
const cooldownMs = 3000
/** A probe is overdue after twice the latest latency plus this margin. */
const overdueMarginMs = 100

export class ProbeSchedule {
  #burstUntilMs = -Infinity
  #cooldownUntilMs = -Infinity
  /** Null while writes succeed. */
  #outageSinceMs: number | null = null
  #lastProbeMs = -Infinity
  #isAwaitingAck = false
  #isSuspended = false
  /** The acknowledged write that started last. */
  #acked = { startedMs: -Infinity, latencyMs: 0 }
  #seriesProbes = 0
  readonly #minIntervalMs: number

  /** @param maxRate of the probes during an outage, per second */
  constructor(maxRate = Infinity) {
    this.#minIntervalMs = Math.max(series.minIntervalMs, 1000 / maxRate)
  }

  /**
   * Starts a burst of probes, because a fault is about to be injected. Each probe of a burst waits for the previous one
   * to be acknowledged, so a burst cannot overload a slow service.
   */
  startBurst(nowMs: number): void {
    this.#isSuspended = false
    this.#burstUntilMs = nowMs + burst.durationMs
    if (this.#outageSinceMs !== null) this.#outageSinceMs = nowMs
  }

  /** Stops all probes until the next burst. */
  suspend(): void {
    this.#isSuspended = true
  }

  /** The time of the next probe, which may have passed; null if none is needed. */
  nextMs(nowMs: number): number | null {
    if (this.#isSuspended) return null
    if (this.#outageSinceMs !== null) {
      const elapsedMs = this.#lastProbeMs - this.#outageSinceMs
      if (elapsedMs > series.maxDurationMs || this.#seriesProbes >= series.maxPerPlan) return null
      return this.#lastProbeMs + Math.max(this.#minIntervalMs, series.intervalRatio * elapsedMs)
    }
    if (this.#isAwaitingAck) return this.#lastProbeMs + 2 * this.#acked.latencyMs + overdueMarginMs
    return nowMs < this.#burstUntilMs ? this.#lastProbeMs + burst.intervalMs : null
  }

  probeStarted(nowMs: number): void {
    if (this.#isAwaitingAck) this.#outageSinceMs ??= this.#lastProbeMs
    if (this.#outageSinceMs !== null) this.#seriesProbes += 1
    this.#lastProbeMs = nowMs
    this.#isAwaitingAck = true
  }

  /** Must be called for every write, including those of the load. */
  writeCompleted(startedMs: number, doneMs: number, isAcked: boolean): void {
    if (startedMs < this.#acked.startedMs) return
    if (!isAcked) {
      if (doneMs >= this.#cooldownUntilMs) this.#outageSinceMs ??= startedMs
      return
    }
    this.#acked = { startedMs, latencyMs: doneMs - startedMs }
    if (startedMs < (this.#outageSinceMs ?? this.#lastProbeMs)) return
    if (this.#outageSinceMs !== null) this.#cooldownUntilMs = doneMs + cooldownMs
    this.#outageSinceMs = null
    this.#isAwaitingAck = false
  }
}

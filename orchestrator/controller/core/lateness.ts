// Measures event loop delay, so that a slow controller does not blame others for missing heartbeats (Lifeguard).

const windowMs = 1000

export class LatenessTracker {
  readonly #worst: { readonly atMs: number; readonly lateMs: number }[] = []

  /** Records that a timer fired `late` ms after it was due. Returns the worst lateness of the last second, ms. */
  observe(now: number, late: number): number {
    // Only the maxima that can still become the worst are kept.
    while ((this.#worst.at(-1)?.lateMs ?? Number.POSITIVE_INFINITY) <= late) this.#worst.pop()
    while (now - (this.#worst[0]?.atMs ?? now) >= windowMs) this.#worst.shift()
    this.#worst.push({ atMs: now, lateMs: late })
    const worst = this.#worst[0]?.lateMs ?? 0
    // Ignore normal timer jitter.
    return worst < 10 ? 0 : worst
  }
}

// Each region has a monotonic clock with its own origin and drift, and a wall clock that may jump. Correct code relies only
// on the monotonic clock and never compares it across machines.

export class Clocks {
  readonly #origins: number[]
  readonly #rates: number[]
  readonly #jumps: number[]

  constructor(count: number) {
    this.#origins = Array.from({ length: count }, () => 0)
    this.#rates = Array.from({ length: count }, () => 1)
    this.#jumps = Array.from({ length: count }, () => 0)
  }

  /** Sets the monotonic clock's reading at simulated time 0. */
  setOrigin(site: number, originMs: number): void {
    this.#origins[site] = originMs
  }

  setRate(site: number, rate: number): void {
    this.#rates[site] = rate
  }

  jump(site: number, byMs: number): void {
    this.#jumps[site] = (this.#jumps[site] ?? 0) + byMs
  }

  rate(site: number): number {
    return this.#rates[site] ?? 1
  }

  /** The site's monotonic clock at simulated time `nowMs`. */
  monotonicMs(site: number, nowMs: number): number {
    return (this.#origins[site] ?? 0) + nowMs * this.rate(site)
  }

  /** Inverse of `monotonicMs`. */
  simulatedMs(site: number, monotonicMs: number): number {
    return (monotonicMs - (this.#origins[site] ?? 0)) / this.rate(site)
  }

  /** The site's wall clock at simulated time `nowMs`. */
  wallMs(site: number, nowMs: number): number {
    return this.monotonicMs(site, nowMs) + (this.#jumps[site] ?? 0)
  }
}

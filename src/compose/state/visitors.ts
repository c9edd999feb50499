// Requests several pages at once, for as long as the app answers quickly.

/** Waves grow while they take less than half of this. It is a fifth of the shortest timeout of a page. */
const maxWaveMs = 1000

export class Visitors {
  readonly #max: number
  #count = 1

  /** @param max the most pages that may be requested at once */
  constructor(max: number) {
    this.#max = max
  }

  /** The size of the next wave. */
  get count(): number {
    return this.#count
  }

  /** Visits all of these pages at once, and adapts the size of the next wave to the time that this took. */
  async sendWave<Page, Result>(pages: readonly Page[], visit: (page: Page) => Promise<Result>): Promise<Result[]> {
    const beganMs = performance.now()
    const results = await Promise.all(pages.map(visit))
    const tookMs = performance.now() - beganMs
    if (tookMs > maxWaveMs) this.#count = Math.ceil(this.#count / 2)
    else if (tookMs < maxWaveMs / 2) this.#count = Math.min(this.#max, 2 * this.#count)
    return results
  }
}

// Keeps periodic work, such as a snapshot that pauses services, apart from the steps that disturb the same services.

export class QuietTime {
  #stepCount = 0
  #work: Promise<unknown> = Promise.resolve()

  /** Waits for the work in progress. No further work begins until the result is disposed. */
  async interrupt(): Promise<Disposable> {
    this.#stepCount += 1
    await this.#work
    return { [Symbol.dispose]: () => void (this.#stepCount -= 1) }
  }

  /** Runs the work after the earlier work. Returns undefined instead if a step is in progress by then. */
  use<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    const result = this.#work.then(() => (this.#stepCount === 0 ? work() : undefined))
    // The caller handles the error.
    this.#work = result.catch(() => {})
    return result
  }
}

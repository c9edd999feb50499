// A store session that opens on first use and reopens after an error.

export class LazySession<Session extends AsyncDisposable> implements AsyncDisposable {
  readonly #open: () => Promise<Session>
  #session: Promise<Session> | null = null

  constructor(open: () => Promise<Session>) {
    this.#open = open
  }

  /** If opening the session or `work` throws, closes the session and rethrows. */
  async use<Result>(work: (session: Session) => Promise<Result>): Promise<Result> {
    try {
      this.#session ??= this.#open()
      return await work(await this.#session)
    } catch (error) {
      await this[Symbol.asyncDispose]()
      throw error
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const session = await this.#session?.catch(() => null)
    this.#session = null
    await session?.[Symbol.asyncDispose]()
  }
}

// Pauses a load's requests, so that an app's connections become idle.
import { pollFor } from '#util/wait.ts'

const drainWithinMs = 1000
/** The gate reopens automatically after this time, in case the process that closed it has died. */
const maxClosedMs = 5000

export class RequestGate {
  #closure: PromiseWithResolvers<void> | null = null
  #timer: NodeJS.Timeout | undefined
  #unanswered = 0

  get isClosed(): boolean {
    return this.#closure !== null
  }

  async pass<Result>(send: () => Promise<Result>): Promise<Result> {
    if (this.#closure !== null) await this.#closure.promise
    this.#unanswered += 1
    return send().finally(() => (this.#unanswered -= 1))
  }

  /** Waits briefly until at most `hanging` requests are unanswered. */
  async close(hanging: number): Promise<void> {
    this.#closure ??= Promise.withResolvers()
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.open(), maxClosedMs)
    await pollFor(async () => this.#unanswered <= hanging || null, drainWithinMs, 10)
  }

  open(): void {
    clearTimeout(this.#timer)
    this.#closure?.resolve()
    this.#closure = null
  }
}

// A walreceiver sends three status updates per commit: written, flushed and applied. Commits wait only for the flush position, so the
// other two need not cross the WAN at once. Each update supersedes all earlier ones.
import { flushPositionIn } from './core/wal-replies.ts'

const maxDelayMs = 100
/** A walsender that is catching up releases no commits, so early in a stream even a repeated position can release one. */
const undelayedUpdates = 20

export class StatusCoalescer {
  readonly #send: (message: Uint8Array) => void
  #flushed: bigint | null = null
  #updates = 0
  #pending: Uint8Array | null = null
  #timer: NodeJS.Timeout | undefined

  constructor(send: (message: Uint8Array) => void) {
    this.#send = send
  }

  /**
   * Sends a message at once, unless it is a status update with an unchanged flush position. Messages are never
   * reordered.
   */
  push(message: Uint8Array): void {
    const flushed = flushPositionIn(message)
    this.#updates = flushed === null ? 0 : this.#updates + 1
    if (flushed === null) this.#flush()
    this.#pending = message
    if (flushed === this.#flushed && this.#updates > undelayedUpdates)
      this.#timer ??= setTimeout(() => this.#flush(), maxDelayMs)
    else this.#flush()
    this.#flushed = flushed
  }

  #flush(): void {
    if (this.#pending !== null) this.#send(this.#pending)
    this.discard()
  }

  /** Drops the delayed update, if there is one. */
  discard(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#pending = null
  }
}

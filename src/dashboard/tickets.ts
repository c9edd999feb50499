// Short-lived, single-use tickets for opening the report. They keep the dashboard token out of the browser's history.
import { randomBytes } from 'node:crypto'

const validForMs = 30_000

export class Tickets {
  readonly #nowMs: () => number
  readonly #endsMs = new Map<string, number>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  issue(): string {
    const now = this.#nowMs()
    for (const [ticket, endMs] of this.#endsMs) if (endMs <= now) this.#endsMs.delete(ticket)
    const issued = randomBytes(24).toString('base64url')
    this.#endsMs.set(issued, now + validForMs)
    return issued
  }

  /** Consumes a ticket and returns whether it was valid. */
  redeem(ticket: string): boolean {
    const endMs = this.#endsMs.get(ticket)
    this.#endsMs.delete(ticket)
    return endMs !== undefined && this.#nowMs() < endMs
  }
}

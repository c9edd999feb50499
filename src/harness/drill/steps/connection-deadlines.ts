// Decides from successive counts when the apps have had enough time to give up their broken connections. Pure.
import type { AppConnections } from '#schema/database-failover.ts'

/** A sound app may dial the old address for its TTL, or close an abandoned connection in the background, as pgx does. */
const graceMs = 5000

/** All times count from the database's return. */
export class ConnectionDeadlines {
  readonly #limitMs: number
  /** An idle connection may begin to hang late, and then needs the whole limit for its timeout. */
  #noneHungAtMs = 0

  constructor(limitMs: number) {
    this.#limitMs = limitMs + graceMs
  }

  /** Call it with every count. */
  isMissed({ hung, connecting, isServerFull }: AppConnections, atMs: number): boolean {
    if (hung === 0) this.#noneHungAtMs = atMs
    if (atMs > this.#noneHungAtMs + this.#limitMs) return true
    return (connecting > 0 || isServerFull === true) && atMs > this.#limitMs
  }
}

// World locks. Each has one owner, whose liveness is tracked through a connection. Changes are persisted before they are
// acknowledged, so ownership survives a restart of the WAN.
import {
  lockNames,
  storedLocks,
  type LockOwner,
  type LockName,
  type LockStatus,
  type LocksReply,
  type StoredLocks,
} from '#protocol/locks.ts'
import { readJson, writeDurably } from './durable.ts'

/** Time that a lock owner has to reconnect after a WAN restart or an announced disconnect. */
export const reconnectGraceMs = 10_000
const maxHealedNotes = 100

/** Notifications sent to a lock owner. */
export interface LockConnection {
  /** The lock was revoked by another process. */
  ended(by: string): void
  /** The owner has reconnected, so this connection is obsolete. */
  replaced(): void
}

export type AcquireResult =
  | { readonly taken: true; readonly from: LockOwner | null }
  | { readonly taken: false; readonly sight: LockStatus }

export class Locks {
  readonly #file: string
  readonly #nowMs: () => number
  readonly #awayUntilMs: Map<LockName, number>
  readonly #connections = new Map<LockName, LockConnection>()
  #stored: StoredLocks

  /** @param nowMs a monotonic clock. The grace period of the previous owners starts at construction. */
  constructor(file: string, nowMs: () => number) {
    this.#file = file
    this.#nowMs = nowMs
    this.#awayUntilMs = new Map(lockNames.map((name) => [name, nowMs() + reconnectGraceMs]))
    this.#stored = storedLocks.parse(readJson(file) ?? { driver: null, watchdog: null, healed: [] })
  }

  status(name: LockName): LockStatus {
    const stored = this.#stored[name]
    if (stored === null) return { state: 'free', holder: null }
    if (stored.state === 'dead' || this.#connections.has(name)) return stored
    return { state: this.#nowMs() < (this.#awayUntilMs.get(name) ?? 0) ? 'away' : 'dead', holder: stored.holder }
  }

  statuses(): LocksReply {
    return { driver: this.status('driver'), watchdog: this.status('watchdog') }
  }

  /** Acquires a lock. A reconnecting owner regains its lock unless another process has acquired it since. */
  take(name: LockName, owner: LockOwner, connection: LockConnection): AcquireResult {
    const current = this.status(name)
    const isBack = current.holder?.id === owner.id
    if (!isBack && (current.state === 'held' || current.state === 'away')) return { taken: false, sight: current }
    this.#persist({ [name]: { state: 'held', holder: owner } })
    const former = this.#connections.get(name)
    this.#connections.set(name, connection)
    if (former !== connection) former?.replaced()
    return { taken: true, from: isBack ? null : current.holder }
  }

  release(name: LockName, connection: LockConnection): void {
    if (this.#connections.get(name) !== connection) return
    this.#persist({ [name]: null })
    this.#connections.delete(name)
  }

  /** Disconnects an owner that intends to reconnect, and starts its grace period. */
  leave(name: LockName, connection: LockConnection): void {
    if (this.#connections.get(name) !== connection) return
    this.#connections.delete(name)
    this.#awayUntilMs.set(name, this.#nowMs() + reconnectGraceMs)
  }

  /** Handles a disconnect without a release. The owner is marked as dead, which is reported to the next owner. */
  closed(name: LockName, connection: LockConnection): void {
    if (this.#connections.get(name) !== connection) return
    const { holder } = this.status(name)
    this.#connections.delete(name)
    if (holder !== null) this.#persist({ [name]: { state: 'dead', holder } })
  }

  /** Revokes the watchdog lock so that a new watchdog can start. Does nothing unless `id` is the current owner. */
  revokeWatchdog(id: string, by: string): void {
    if (this.#stored.watchdog?.holder.id !== id) return
    const connection = this.#connections.get('watchdog')
    this.#persist({ watchdog: null })
    this.#connections.delete('watchdog')
    connection?.ended(by)
  }

  noteHealed(sentence: string): void {
    this.#persist({ healed: [...this.#stored.healed, sentence].slice(-maxHealedNotes) })
  }

  takeHealed(): readonly string[] {
    const { healed } = this.#stored
    if (healed.length > 0) this.#persist({ healed: [] })
    return healed
  }

  #persist(change: Partial<StoredLocks>): void {
    const updated = { ...this.#stored, ...change }
    writeDurably(this.#file, JSON.stringify(updated))
    this.#stored = updated
  }
}

export function isLockName(text: string): text is LockName {
  return lockNames.some((each) => each === text)
}

// What statements of the app and its gate do in one Postgres: see services/postgres/schema.sql and services/gate/postgres-watch.ts.
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import type { Seen } from '#services/gate/core/gate-commands.ts'
import type { CommitEnd, Postgres } from './postgres.ts'
import { lsnText } from './wal.ts'

function lastEpoch({ seenEpoch }: Postgres, regions: readonly Region[]): Pick<Seen, 'epoch' | 'region'> {
  return { epoch: seenEpoch.epoch, region: regions[seenEpoch.region] ?? null }
}

/** @throws if Postgres is down */
export function lookAt(postgres: Postgres, regions: readonly Region[]): Seen {
  if (!postgres.isUp) throw new Error('Postgres is down')
  return {
    ...lastEpoch(postgres, regions),
    isPrimary: postgres.role === 'primary',
    replayed: lsnText(postgres.replayedLsn),
    confirmingEpoch: postgres.confirmingEpoch,
  }
}

/** One transaction; it ends with the run of Postgres that it was begun in. */
export class Transaction {
  readonly #postgres: Postgres
  #write: { readonly key: string; readonly epoch: number; readonly seq: number; readonly isNew: boolean } | null = null
  #id = 0
  #isCommitting = false

  /** @throws if Postgres is down */
  constructor(postgres: Postgres) {
    if (!postgres.isUp) throw new Error('Postgres is down')
    this.#postgres = postgres
    postgres.transactions.add(this)
  }

  #expectPrimary(): void {
    const { role, transactions } = this.#postgres
    if (!transactions.has(this)) throw new Error('the connection ended unexpectedly')
    if (role !== 'primary') throw new Error('cannot execute in a read-only transaction')
  }

  /** `firedrill.begin_write()`. @throws as it fails, or if the connection has ended */
  beginWrite(commit: CommitMode, own: Region, regions: readonly Region[]): number {
    const postgres = this.#postgres
    this.#expectPrimary()
    if (postgres.holdsWrites) throw new Error('writes are being handed over')
    const { confirmingEpoch, standbyNames } = postgres
    const seen = lastEpoch(postgres, regions)
    const current = confirmingEpoch > seen.epoch ? { epoch: confirmingEpoch, region: own } : seen
    if (current.region !== own) throw new Error(`the last epoch is ${current.epoch}, of ${current.region}`)
    if (commit === 'quorum' && standbyNames === '') throw new Error('the primary names no synchronous standbys')
    return current.epoch
  }

  /**
   * An order and its event, or a touch of the order that has the key. Another transaction that holds the key is waited for, as by ON CONFLICT.
   * Answers with an error if the connection has ended, or Postgres is no primary.
   */
  writeOrder(key: string, epoch: number, answer: (written: { readonly isNew: boolean } | Error) => void): void {
    const postgres = this.#postgres
    try {
      this.#expectPrimary()
    } catch (error) {
      return answer(error as Error)
    }
    const { locks } = postgres
    const waiting = locks.get(key)
    if (waiting !== undefined) {
      waiting.push(() => this.writeOrder(key, epoch, answer))
      return
    }
    locks.set(key, [])
    const isNew = !postgres.rows.has(key)
    this.#write = { key, epoch, seq: postgres.drawSeq(), isNew }
    this.#id = postgres.drawTransactionId()
    answer({ isNew })
  }

  /** Whoever waits for its key goes on. Without a commit, what it has done is gone. */
  end(): void {
    const { locks, openIds, transactions } = this.#postgres
    if (!transactions.delete(this) || this.#write === null) return
    openIds.delete(this.#id)
    const { key } = this.#write
    const waiting = locks.get(key) ?? []
    locks.delete(key)
    for (const next of waiting) next()
  }

  /** @param done `broken` at once if the connection has ended */
  commit(done: (end: CommitEnd) => void): void {
    const postgres = this.#postgres
    try {
      this.#expectPrimary()
    } catch {
      return done('broken')
    }
    const { epoch, key, isNew, seq } = this.#write ?? {
      epoch: postgres.seenEpoch.epoch,
      key: null,
      isNew: false,
      seq: 0,
    }
    const record =
      key === null ? postgres.insert('probe', [], epoch) : postgres.insert(isNew ? 'write' : 'touch', [key], epoch, seq)
    postgres.commit(record, (end) => {
      this.end()
      done(end)
    })
    this.#isCommitting = true
  }

  /** Something may still be written: a commit that only waits for its standbys has nothing left to write. */
  get isAtWork(): boolean {
    return !this.#isCommitting
  }
}

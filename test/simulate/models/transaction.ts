// Model of the SQL that the app and the gate run (services/postgres/schema.sql, services/gate/postgres-watch.ts).
import type { Region } from '#schema/topology/sites.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import type { PostgresSnapshot } from '#services/gate/core/gate-commands.ts'
import type { CommitOutcome, Postgres } from './postgres.ts'
import { formatLsn } from './wal.ts'

function lastEpoch({ visibleEpoch }: Postgres, regions: readonly Region[]): Pick<PostgresSnapshot, 'epoch' | 'region'> {
  return { epoch: visibleEpoch.epoch, region: regions[visibleEpoch.region] ?? null }
}

/** @throws if Postgres is down */
export function inspectPostgres(postgres: Postgres, regions: readonly Region[]): PostgresSnapshot {
  if (!postgres.isUp) throw new Error('Postgres is down')
  return {
    ...lastEpoch(postgres, regions),
    isPrimary: postgres.role === 'primary',
    replayed: formatLsn(postgres.replayedLsn),
    confirmingEpoch: postgres.confirmingEpoch,
  }
}

/** A transaction. It is aborted when Postgres stops. */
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

  /** Models `firedrill.begin_write()`. @throws Error if this region may not write or the connection has closed */
  beginWrite(commit: CommitMode, own: Region, regions: readonly Region[]): number {
    const postgres = this.#postgres
    this.#expectPrimary()
    if (postgres.blocksWrites) throw new Error('writes are being handed over')
    const { confirmingEpoch, standbyNames } = postgres
    const latest = lastEpoch(postgres, regions)
    const current = confirmingEpoch > latest.epoch ? { epoch: confirmingEpoch, region: own } : latest
    if (current.region !== own) throw new Error(`the last epoch is ${current.epoch}, of ${current.region}`)
    if (commit === 'quorum' && standbyNames === '') throw new Error('the primary names no synchronous standbys')
    return current.epoch
  }

  /**
   * Inserts an order and its event, or touches the existing row. Like ON CONFLICT, waits for a concurrent writer of the key.
   * Responds with an error if the connection has closed or Postgres is not a primary.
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
    this.#write = { key, epoch, seq: postgres.nextSeq(), isNew }
    this.#id = postgres.nextTransactionId()
    answer({ isNew })
  }

  /** Releases the row lock. Uncommitted changes are discarded. */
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
  commit(done: (end: CommitOutcome) => void): void {
    const postgres = this.#postgres
    try {
      this.#expectPrimary()
    } catch {
      return done('broken')
    }
    const { epoch, key, isNew, seq } = this.#write ?? {
      epoch: postgres.visibleEpoch.epoch,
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

  /** False once the commit has started, because the transaction writes no more WAL after that. */
  get mayStillWrite(): boolean {
    return !this.#isCommitting
  }
}

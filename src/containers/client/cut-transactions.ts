// Stops transactions between two statements before an emulated failover (contributing/fault-injection.md#open-transactions).
import { setTimeout as sleep } from 'node:timers/promises'
import type { OpenTransaction } from '#databases/database.ts'
import type { CutTransactions } from '#schema/faults/database-failover.ts'

const pollMs = 2
/**
 * The longest time for which one write is followed. A slow app needs this long while the database's replies are
 * delayed.
 */
const maxWriteMs = 2000
/** How long to keep polling after a write's response, because a background worker may begin its transaction later. */
const lingerMs = 150
/** The time limit for all attempts to stop a transaction. The load is paused during this time. */
const maxTotalMs = 3500

export interface TransactionSource {
  list(): Promise<readonly OpenTransaction[]>
  /** Sends one write through the app, and resolves when it has ended. */
  write(): Promise<unknown>
  mute(port: number): Promise<void>
  elapsedMs(): number
}

/** A point in the work that a write causes in one client. Both numbers start at 1. */
interface Position {
  readonly transaction: number
  /** The statements that the transaction has executed since it began to write. */
  readonly statements: number
}

type LocatedTransaction = OpenTransaction & { readonly position: Position }

/** Sends a write, and lists the transactions that begin during it, until `inspect` returns true. */
async function followWrite(
  source: TransactionSource,
  inspect: (open: readonly LocatedTransaction[]) => Promise<boolean>,
) {
  const earlier = new Set((await source.list()).map(({ id }) => id))
  const observed = new Map<string, { address: string; transaction: number; statements: Set<string> }>()
  function locate({ id, address, statement }: OpenTransaction): Position {
    const count = [...observed.values()].filter((other) => other.address === address).length
    const own = observed.get(id) ?? { address, transaction: count + 1, statements: new Set() }
    observed.set(id, own)
    return { transaction: own.transaction, statements: own.statements.add(statement).size }
  }
  let endMs = Math.min(source.elapsedMs() + maxWriteMs, maxTotalMs)
  void source.write().then(() => (endMs = Math.min(endMs, source.elapsedMs() + lingerMs)))
  for (; source.elapsedMs() < endMs; await sleep(pollMs)) {
    const open = (await source.list()).filter(({ id }) => !earlier.has(id))
    if (await inspect(open.map((transaction) => ({ ...transaction, position: locate(transaction) })))) return
  }
}

/**
 * Chooses where to interrupt each database client (by address): before the last statement of its longest transaction,
 * where a rollback undoes the most work.
 */
async function choosePositions(source: TransactionSource): Promise<ReadonlyMap<string, Position>> {
  const longest = new Map<string, Position>()
  await followWrite(source, async (open) => {
    for (const { address, position } of open)
      if (position.statements >= (longest.get(address)?.statements ?? 0)) longest.set(address, position)
    return false
  })
  const stepBack = (last: Position): Position => ({ ...last, statements: Math.max(1, last.statements - 1) })
  return new Map([...longest].map(([address, last]) => [address, stepBack(last)]))
}

/**
 * Observes one write to learn which transactions the app runs. During a second write, drops the packets of ("mutes")
 * one connection of each database client in the middle of a transaction.
 */
export async function cutTransactions(source: TransactionSource): Promise<CutTransactions> {
  const positions = await choosePositions(source)
  const muted: OpenTransaction[] = []
  let transactions = 0
  for (let isFirst = true; positions.size > 0 && transactions === 0; isFirst = false) {
    const awaited = new Map(positions)
    await followWrite(source, async (open) => {
      for (const { position, ...transaction } of open) {
        const due = awaited.get(transaction.address)
        if (due === undefined) continue
        // The first attempt waits for the chosen position. Later attempts accept any position, because writes may
        // differ, and polling on a busy machine can miss a statement.
        if (isFirst && (position.transaction < due.transaction || position.statements < due.statements)) continue
        await source.mute(transaction.port)
        muted.push(transaction)
        awaited.delete(transaction.address)
      }
      return awaited.size === 0
    })
    // Count only the transactions that are still open: one may have committed just before its connection was muted.
    transactions = (await source.list()).filter(({ id }) => muted.some((transaction) => transaction.id === id)).length
    if (source.elapsedMs() >= maxTotalMs) break
  }
  return { transactions, mutedPorts: muted.map(({ port }) => port) }
}

// Maps WAL positions to epochs and detects divergence between nodes. Modelled on Kafka's leader epochs (KIP-101).
// Timeline IDs are not used, because two promotions may choose the same ID.
import { compareLsns, type History, type Position } from '#services/shared/reference/epoch.ts'

/** The entries with at least one byte of WAL below `lsn`. Drops trailing epochs of which nothing was flushed. */
export function effectiveHistory(history: History, lsn: string): History {
  const count = history.findLastIndex((entry) => compareLsns(entry.startLsn, lsn) < 0) + 1
  return count === history.length ? history : history.slice(0, count)
}

/** The position of a node whose WAL ends at `lsn`. */
export function positionAt(history: History, lsn: string): Position {
  return { epoch: effectiveHistory(history, lsn).at(-1)?.epoch ?? 0, lsn }
}

/** The history of a node that is promoted under `epoch` with its WAL ending at `lsn`. */
export function extendHistory(history: History, lsn: string, epoch: number): History {
  return [...effectiveHistory(history, lsn), { epoch, startLsn: lsn }]
}

/** Returns an error message, or null if epochs increase, LSNs never decrease and the history ends with `lastEpoch`. */
export function validateHistory(history: History, lastEpoch: number): string | null {
  for (const [index, entry] of history.entries()) {
    const previous = history[index - 1]
    if (previous === undefined) continue
    if (entry.epoch <= previous.epoch) return `epochs must increase, but ${entry.epoch} follows ${previous.epoch}`
    if (compareLsns(entry.startLsn, previous.startLsn) < 0)
      return `epoch ${entry.epoch} must start at or after ${previous.startLsn}, not at ${entry.startLsn}`
  }
  const last = history.at(-1)?.epoch
  return last === lastEpoch ? null : `the history must end with epoch ${lastEpoch}, but ends with ${last ?? 'none'}`
}

/** `forkLsn`: the first byte at which the two WALs may differ. */
export type WalRelation = { kind: 'prefix' } | { kind: 'divergent'; forkLsn: string }

/**
 * Checks whether a node's WAL, ending at `lsn`, is a prefix of the primary's. It is if the primary has all of its epochs
 * with the same start LSNs, and it does not extend past the start of the primary's next epoch.
 */
export function compareWal(own: History, lsn: string, primary: History): WalRelation {
  const mine = effectiveHistory(own, lsn)
  let common = 0
  while (common < mine.length && isSameEntry(mine[common], primary[common])) common += 1
  const ownEnd = mine[common]?.startLsn ?? lsn
  const primaryEnd = primary[common]?.startLsn ?? ownEnd
  const fork = compareLsns(ownEnd, primaryEnd) < 0 ? ownEnd : primaryEnd
  return fork === lsn ? { kind: 'prefix' } : { kind: 'divergent', forkLsn: fork }
}

function isSameEntry(left: History[number] | undefined, right: History[number] | undefined): boolean {
  return left !== undefined && left.epoch === right?.epoch && left.startLsn === right.startLsn
}

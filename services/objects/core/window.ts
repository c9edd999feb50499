// Computes the restorable ranges of a store.
import { lsnFromBigInt, type Position } from '#services/shared/reference/epoch.ts'
import type { RecoveryRange, RecoveryWindow } from '#services/shared/reference/recovery.ts'
import { type Chain, findLineage, offsetOf, type Repository } from './lineage.ts'

export const formatLsn = (lsn: number): string => lsnFromBigInt(BigInt(lsn))

export function positionAt(chain: Chain, lsn: number): Position {
  const epoch = chain.history.findLast((entry) => offsetOf(entry.startLsn) < lsn)?.epoch ?? 0
  return { epoch, lsn: formatLsn(lsn) }
}

/** Null if the chain has no valid backup. */
function rangeOf(chain: Chain): RecoveryRange | null {
  const [oldest] = chain.backups
  if (oldest === undefined) return null
  // The last segment may continue beyond a fork.
  const lastCommit = chain.segments
    .flatMap(({ segment }) => segment.lastCommit ?? [])
    .findLast(({ lsn }) => lsn < chain.endLsn)
  return {
    from: positionAt(chain, offsetOf(oldest.stopLsn)),
    to: { ...positionAt(chain, chain.endLsn), commitMs: lastCommit?.ms ?? null },
  }
}

export function computeWindow(repositories: readonly Repository[]): RecoveryWindow {
  const { chains, gaps, backups, errors } = findLineage(repositories)
  const invalid = backups.filter(({ error }) => error !== null)
  const newest = backups.findLast(({ error }) => error === null)
  return {
    newestBackup: newest === undefined ? null : { epoch: newest.epoch, label: newest.label },
    ranges: chains.flatMap((chain) => rangeOf(chain) ?? []),
    gaps: [...gaps],
    errors: [
      ...errors,
      ...invalid.map(({ label, epoch, error }) => `backup ${label} of epoch ${epoch} cannot be used: ${error}`),
    ],
  }
}

// Determines which WAL a node still has.
import { lsnFromBigInt, lsnToBigInt } from '#services/shared/reference/epoch.ts'
import { segmentBytes, segmentNumber } from '#services/shared/reference/wal.ts'

/** SQLSTATE for removed WAL: undefined_file (WalSndSegmentOpen, wal_segment_open). */
export const walRemovedSqlState = '58P01'

/** The first LSN from which segments exist without a gap up to `endLsn`, on any timeline. @param names files in pg_wal */
export function oldestContiguousLsn(names: readonly string[], endLsn: string): string {
  const segments = new Set(names.filter((name) => /^[\dA-F]{24}$/.test(name)).map(segmentNumber))
  let first = Math.floor(Number(lsnToBigInt(endLsn)) / segmentBytes)
  while (segments.has(first - 1)) first -= 1
  return lsnFromBigInt(BigInt(first * segmentBytes))
}

// Names of WAL files: timeline and segment, in hexadecimal.
import { lsnFromBigInt, lsnToBigInt } from '#protocol/reference/epoch.ts'

/** Must match initdb's --wal-segsize. */
export const segmentBytes = 1_048_576n
/** SQLSTATE for removed WAL: undefined_file (WalSndSegmentOpen, wal_segment_open). */
export const walRemovedSqlState = '58P01'

const segmentsPerId = 0x1_0000_0000n / segmentBytes

/** The first LSN from which segments exist without a gap up to `endLsn`, on any timeline. @param names files in pg_wal */
export function oldestContiguousLsn(names: readonly string[], endLsn: string): string {
  const segments = new Set(
    names.flatMap((name) => {
      const [, id, segment] = /^[0-9A-F]{8}([0-9A-F]{8})([0-9A-F]{8})$/.exec(name) ?? []
      return id === undefined || segment === undefined
        ? []
        : [BigInt(`0x${id}`) * segmentsPerId + BigInt(`0x${segment}`)]
    }),
  )
  const end = lsnToBigInt(endLsn)
  let first = end / segmentBytes
  while (segments.has(first - 1n)) first -= 1n
  const startLsn = first * segmentBytes
  return lsnFromBigInt(startLsn < end ? startLsn : end)
}

/** The name of the segment that comes `count` after the one named, on the same timeline. */
export function segmentAfter(name: string, count: number): string {
  const number = BigInt(`0x${name.slice(8, 16)}`) * segmentsPerId + BigInt(`0x${name.slice(16)}`) + BigInt(count)
  const digits = (value: bigint): string => value.toString(16).toUpperCase().padStart(8, '0')
  return `${name.slice(0, 8)}${digits(number / segmentsPerId)}${digits(number % segmentsPerId)}`
}

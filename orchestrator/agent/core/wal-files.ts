// Names of WAL files: timeline and segment, in hexadecimal.
import { lsnFromBigInt, lsnToBigInt } from '#protocol/epoch.ts'

/** As the clusters are made (initdb's --wal-segsize). */
export const segmentBytes = 1_048_576n
/** What Postgres says of WAL that it has removed: undefined_file (WalSndSegmentOpen, wal_segment_open). */
export const walRemoved = '58P01'

const segmentsPerId = 0x1_0000_0000n / segmentBytes

/** Where the WAL begins that is there without a gap up to `endLsn`, of whichever timeline. @param names of the files among the WAL */
export function keptFrom(names: readonly string[], endLsn: string): string {
  const kept = new Set(
    names.flatMap((name) => {
      const [, id, segment] = /^[0-9A-F]{8}([0-9A-F]{8})([0-9A-F]{8})$/.exec(name) ?? []
      return id === undefined || segment === undefined
        ? []
        : [BigInt(`0x${id}`) * segmentsPerId + BigInt(`0x${segment}`)]
    }),
  )
  const end = lsnToBigInt(endLsn)
  let first = end / segmentBytes
  while (kept.has(first - 1n)) first -= 1n
  const startLsn = first * segmentBytes
  return lsnFromBigInt(startLsn < end ? startLsn : end)
}

/** The name of the segment that comes `count` after the one named, on the same timeline. */
export function segmentAfter(name: string, count: number): string {
  const number = BigInt(`0x${name.slice(8, 16)}`) * segmentsPerId + BigInt(`0x${name.slice(16)}`) + BigInt(count)
  const digits = (value: bigint): string => value.toString(16).toUpperCase().padStart(8, '0')
  return `${name.slice(0, 8)}${digits(number / segmentsPerId)}${digits(number % segmentsPerId)}`
}

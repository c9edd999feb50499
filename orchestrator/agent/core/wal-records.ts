// Finds pages and record boundaries in a WAL segment (xlog_internal.h and xlogrecord.h of Postgres 17).
import { segmentBytes } from '#services/shared/reference/wal.ts'

const pageBytes = 8192
const headerBytes = { firstPage: 40, otherPage: 24 }
/** Offset of xlp_pageaddr: the LSN of the page, which differs in an unused or recycled one. */
const addressOffset = 8
/** Offset of xlp_rem_len: the remaining length of a record that began on an earlier page. */
const remainderOffset = 16

const aligned = (length: number): number => Math.ceil(length / 8) * 8

/** The offset at which the records that start before `offset` end, or the segment's size if one of them continues. */
export function recordBoundary(segment: DataView, offset: number): number {
  for (let page = offset - (offset % pageBytes); page < segment.byteLength; page += pageBytes) {
    const header = page === 0 ? headerBytes.firstPage : headerBytes.otherPage
    for (let at = page + header + aligned(segment.getUint32(page + remainderOffset, true)); at < page + pageBytes;) {
      const length = segment.getUint32(at, true)
      if (at >= offset || length === 0) return at
      at += aligned(length)
    }
  }
  return segment.byteLength
}

/** Whether the segment that contains `lsn` has all of its pages before that position. */
export function hasPagesBefore(segment: Uint8Array, lsn: number): boolean {
  const view = new DataView(segment.buffer, segment.byteOffset, segment.byteLength)
  const firstLsn = lsn - (lsn % segmentBytes)
  for (let page = 0; firstLsn + page < lsn; page += pageBytes) {
    if (page + pageBytes > view.byteLength) return false
    if (view.getBigUint64(page + addressOffset, true) !== BigInt(firstLsn + page)) return false
  }
  return true
}

// Finds record boundaries in a WAL segment (xlog_internal.h and xlogrecord.h of Postgres 17).

const pageBytes = 8192
const headerBytes = { firstPage: 40, otherPage: 24 }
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

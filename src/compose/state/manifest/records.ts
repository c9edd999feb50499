// Splits a stream of bytes into records.
import type { OnLine } from '#databases/contents.ts'

export const lineFeed = 0x0a

/** Returns a function that receives the stream in pieces. A last record without its terminator is not passed on. */
export function splitRecords(terminator: number, onRecord: OnLine): (bytes: Buffer) => void {
  let unfinished: Buffer[] = []
  return (bytes) => {
    let start = 0
    for (let end = bytes.indexOf(terminator); end !== -1; end = bytes.indexOf(terminator, start)) {
      if (unfinished.length === 0) onRecord(bytes, start, end)
      else {
        const record = Buffer.concat([...unfinished, bytes.subarray(0, end)])
        unfinished = []
        onRecord(record, 0, record.length)
      }
      start = end + 1
    }
    if (start < bytes.length) unfinished.push(bytes.subarray(start))
  }
}

// Bounded log of one plan's operations, as NDJSON lines in completion order. The oldest lines are dropped first.
import type { Operation } from '#schema/load/operation.ts'

/** Holds over 30 minutes at 300 operations/s (about 350 bytes each), in case the harness cannot fetch them. */
export const maxOperations = 600_000
/** Lines are dropped one chunk at a time, which keeps appending cheap. */
const maxChunkLines = 1000

export interface OperationLog {
  append(operation: Operation): void
  /** Index of the oldest retained line. */
  first(): number
  /** Index of the next line to be appended. */
  next(): number
  /** Returns up to `count` newline-terminated lines starting at `index`, which must be at least `first()`. */
  from(index: number, count: number): readonly string[]
}

/** Lines are stored in Buffers because the container's JavaScript heap is too small for a 30-minute plan. */
export function createOperationLog(limit = maxOperations): OperationLog {
  const inChunk = Math.max(1, Math.min(maxChunkLines, Math.floor(limit / 10)))
  let chunks: Buffer[] = []
  let dropped = 0
  let open: string[] = []
  const next = (): number => dropped + chunks.length * inChunk + open.length
  const linesOf = (chunk: Buffer): string[] => chunk.toString().split(/(?<=\n)/)
  return {
    append(operation) {
      open.push(`${JSON.stringify(operation)}\n`)
      if (open.length < inChunk) return
      chunks.push(Buffer.from(open.join('')))
      open = []
      if (chunks.length * inChunk <= limit) return
      chunks = chunks.slice(1)
      dropped += inChunk
    },
    first: () => dropped,
    next,
    from(index, count) {
      const found: string[] = []
      let at = index
      while (at < next() && found.length < count) {
        const place = Math.floor((at - dropped) / inChunk)
        const chunk = chunks[place]
        const lines = chunk === undefined ? open : linesOf(chunk)
        const begin = at - dropped - place * inChunk
        const taken = lines.slice(begin, begin + count - found.length)
        found.push(...taken)
        at += taken.length
      }
      return found
    },
  }
}

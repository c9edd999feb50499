// A temporary file of numbers, which keeps the digests of rows out of memory.
import { randomUUID } from 'node:crypto'
import { appendFileSync, closeSync, openSync, readSync, rmSync } from 'node:fs'
import { join } from 'node:path'

/** The index of the first number, and that after the last one. */
export interface Extent {
  readonly start: number
  readonly end: number
}

/** It is even, so that a block never divides a pair of numbers. */
const blockLength = 8192
const numberBytes = Float64Array.BYTES_PER_ELEMENT

export class NumberFile implements Disposable {
  readonly folder: string
  length = 0
  readonly #path: string
  readonly #block = new Float64Array(blockLength)
  #buffered = 0

  constructor(folder: string) {
    this.folder = folder
    this.#path = join(folder, `digests-${randomUUID()}`)
  }

  append(value: number): void {
    this.#block[this.#buffered] = value
    this.#buffered += 1
    this.length += 1
    if (this.#buffered === blockLength) this.#flush()
  }

  /** Yields the numbers in blocks, each of which is valid only until the next one. */
  *read(extents: readonly Extent[] = [{ start: 0, end: this.length }]): Generator<Float64Array> {
    this.#flush()
    const descriptor = openSync(this.#path, 'r')
    const block = new Float64Array(blockLength)
    try {
      for (const { start, end } of extents)
        for (let at = start; at < end; at += blockLength) {
          const part = block.subarray(0, end - at)
          if (readSync(descriptor, part, 0, part.byteLength, at * numberBytes) < part.byteLength)
            throw new Error(`${this.#path} was truncated`)
          yield part
        }
    } finally {
      closeSync(descriptor)
    }
  }

  [Symbol.dispose](): void {
    rmSync(this.#path, { force: true })
  }

  #flush(): void {
    appendFileSync(this.#path, new Uint8Array(this.#block.buffer, 0, this.#buffered * numberBytes))
    this.#buffered = 0
  }
}

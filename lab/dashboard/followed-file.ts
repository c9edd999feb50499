// Reads a growing text file incrementally, like `tail -F`.
import { open } from 'node:fs/promises'

export class FileFollower {
  readonly path: string
  #offset = 0
  #rest = ''

  constructor(path: string) {
    this.path = path
  }

  /** Returns the complete lines added since the last read, or none if the file is missing. Starts over if the file shrinks. */
  async read(): Promise<readonly string[]> {
    await using file = await open(this.path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return null
      throw error
    })
    if (file === null) {
      this.#offset = 0
      return []
    }
    const { size } = await file.stat()
    if (size < this.#offset) [this.#offset, this.#rest] = [0, '']
    if (size === this.#offset) return []
    const { bytesRead, buffer } = await file.read(Buffer.alloc(size - this.#offset), { position: this.#offset })
    this.#offset += bytesRead
    const lines = (this.#rest + buffer.subarray(0, bytesRead).toString()).split('\n')
    this.#rest = lines.pop() ?? ''
    return lines.filter((line) => line !== '')
  }
}

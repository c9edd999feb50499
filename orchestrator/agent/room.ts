// Watches the room on the node's disk. A Postgres whose next segment of WAL can't be written may answer questions for long,
// while it refuses whatever needs a new page, and ends when it needs that segment: it counts as one that doesn't answer.
import { statfsSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import type { DiskRoom } from '#protocol/room.ts'
import { onBeat } from '#runtime/beat.ts'

const intervalMs = 200
/** A segment of WAL for each data set, and what the agent itself keeps. */
const leastBytes = { ofDataSet: 2 ** 20, ofAgent: 2 ** 20 }

/** @throws Error for a disk that can't even be asked */
export async function diskRoomOf(path: string): Promise<DiskRoom> {
  const { bavail, blocks, bsize } = await statfs(path)
  return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize }
}

/** @returns null for a disk that can't even be asked: that shows in Postgres itself */
function freeBytesOn(path: string): number | null {
  try {
    // The call reads in-memory counters; the thread pool would add two wake-ups.
    const { bavail, bsize } = statfsSync(path)
    return bavail * bsize
  } catch {
    return null
  }
}

export class Room {
  readonly #path: string
  readonly #leastBytes: number
  readonly #freeBytesOn: typeof freeBytesOn
  readonly #changed: (isShort: boolean) => void
  #stop: () => void = () => {}
  #isShort = false

  /** @param changed called after each change */
  constructor(path: string, dataSets: number, changed: (isShort: boolean) => void, freeBytes = freeBytesOn) {
    this.#leastBytes = leastBytes.ofAgent + dataSets * leastBytes.ofDataSet
    this.#path = path
    this.#changed = changed
    this.#freeBytesOn = freeBytes
  }

  get isShort(): boolean {
    return this.#isShort
  }

  start(): void {
    this.#stop = onBeat(({ isDue }) => {
      if (isDue(intervalMs)) this.#look()
    })
  }

  stop(): void {
    this.#stop()
  }

  #look(): void {
    const freeBytes = this.#freeBytesOn(this.#path)
    if (freeBytes === null) return
    const isShort = freeBytes < this.#leastBytes
    if (isShort === this.#isShort) return
    this.#isShort = isShort
    this.#changed(isShort)
  }
}

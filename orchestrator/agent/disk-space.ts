// Monitors free disk space. On a full disk, Postgres may keep serving probes while writes fail, until it crashes on the
// next WAL segment. The agent therefore reports it as unresponsive, as it does when the file system blocks writes.
import { statfsSync } from 'node:fs'
import { statfs, utimes } from 'node:fs/promises'
import type { DiskCapacity } from '#services/shared/reference/capacity.ts'
import { onBeat } from '#services/shared/clients/beat.ts'

const intervalMs = 200
const writeIntervalMs = 1000
/** Intervals are counted instead of time, so that a paused agent does not blame its disk. */
const stalledAfterIntervals = 5
/** One WAL segment per data set, plus space for the agent's state. */
const reserveBytes = { perDataSet: 2 ** 20, forAgent: 2 ** 20 }

/** @throws Error if statfs fails */
export async function readDiskSpace(path: string): Promise<DiskCapacity> {
  const { bavail, blocks, bsize } = await statfs(path)
  return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize }
}

/** @returns null if statfs fails; the Postgres probe detects a broken disk */
function freeBytesOn(path: string): number | null {
  try {
    // The call reads in-memory counters; the thread pool would add two wake-ups.
    const { bavail, bsize } = statfsSync(path)
    return bavail * bsize
  } catch {
    return null
  }
}

export class DiskSpaceMonitor {
  readonly #path: string
  readonly #minFreeBytes: number
  readonly #freeBytesOn: typeof freeBytesOn
  readonly #changed: (isFull: boolean) => void
  #stop: () => void = () => {}
  #isFull = false
  /** The number of intervals since the pending test write began, including that one; 0 if none is pending. */
  #writeAge = 0

  /** @param changed called when free space crosses the minimum in either direction */
  constructor(path: string, dataSets: number, changed: (isFull: boolean) => void, freeBytes = freeBytesOn) {
    this.#minFreeBytes = reserveBytes.forAgent + dataSets * reserveBytes.perDataSet
    this.#path = path
    this.#changed = changed
    this.#freeBytesOn = freeBytes
  }

  get isFull(): boolean {
    return this.#isFull
  }

  get isStalled(): boolean {
    return this.#writeAge > stalledAfterIntervals
  }

  start(): void {
    this.#stop = onBeat(({ isDue }) => {
      if (isDue(intervalMs)) this.#poll()
      if (isDue(writeIntervalMs)) void this.#testWrite()
    })
  }

  stop(): void {
    this.#stop()
  }

  /** Does not sync, which would delay commits. Errors are left to the Postgres probe. */
  async #testWrite(): Promise<void> {
    this.#writeAge += 1
    if (this.#writeAge > 1) return
    await utimes(this.#path, new Date(), new Date()).catch(() => {})
    this.#writeAge = 0
  }

  #poll(): void {
    const freeBytes = this.#freeBytesOn(this.#path)
    if (freeBytes === null) return
    const isFull = freeBytes < this.#minFreeBytes
    if (isFull === this.#isFull) return
    this.#isFull = isFull
    this.#changed(isFull)
  }
}

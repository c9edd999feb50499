// Monitors free disk space. On a full disk, Postgres may keep serving probes while writes fail, until it crashes on the
// next WAL segment. The agent therefore reports it as unresponsive.
import { statfsSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import type { DiskCapacity } from '#services/shared/reference/capacity.ts'
import { onBeat } from '#services/shared/clients/beat.ts'

const intervalMs = 200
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

  start(): void {
    this.#stop = onBeat(({ isDue }) => {
      if (isDue(intervalMs)) this.#poll()
    })
  }

  stop(): void {
    this.#stop()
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

// A hybrid logical clock (Kulkarni, Demirbas et al., "Logical Physical Clocks and Consistent Snapshots in Globally
// Distributed Databases", 2014). Its timestamps preserve causal order across machines despite clock skew, and stay
// close to real time when the wall clocks are correct.
import { type HybridStamp, hybridStamp } from '#schema/load/hybrid-stamp.ts'

const maxCount = 0xffff
/** The year 6429. A later timestamp could overflow the clock, which would invalidate all of this process's messages. */
const maxReceived = '8000000000000000'

export class HybridClock {
  readonly #wallMs: () => number
  #ms = 0
  #count = 0

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs
  }

  /** Returns a timestamp greater than any that this clock has issued or received. */
  next(): HybridStamp {
    this.#advance(0, 0)
    return `${this.#ms.toString(16).padStart(12, '0')}${this.#count.toString(16).padStart(4, '0')}`
  }

  /** Merges a message's timestamp. Invalid ones are ignored, because timestamps only order events for display. */
  receive(stamp: unknown): void {
    const received = hybridStamp.safeParse(stamp)
    if (!received.success || received.data > maxReceived) return
    this.#advance(Number.parseInt(received.data.slice(0, 12), 16), Number.parseInt(received.data.slice(12), 16))
  }

  #advance(observedMs: number, observedCount: number): void {
    const ms = Math.max(Math.trunc(this.#wallMs()), this.#ms, observedMs)
    const count = Math.max(ms === this.#ms ? this.#count + 1 : 0, ms === observedMs ? observedCount + 1 : 0)
    this.#ms = count > maxCount ? ms + 1 : ms
    this.#count = count > maxCount ? 0 : count
  }
}

/** The clock shared by the whole process. */
export const hybridClock = new HybridClock(Date.now)

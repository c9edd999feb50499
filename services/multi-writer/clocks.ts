// The clocks that order writes. Their only state is the region's highest stamp, which is committed with each change.
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'
import { HybridClock } from '#util/hybrid-clock.ts'

/** Stamps have 16 hexadecimal digits, so they compare as strings. */
export interface Clock {
  /** @param highest the highest stamp that the region has issued or merged */
  next(highest: string): string
  /** The remaining time before a write may be acknowledged. */
  commitWaitMs?(stamp: string): number
}

const encode = (time: number): string => time.toString(16).padStart(16, '0')
const decode = (stamp: string): number => Number.parseInt(stamp, 16)
export const lowestStamp = encode(0)

/** @param wallMs returns whole milliseconds */
export function createClock(settings: Pick<MultiWriterTopology, 'clock' | 'clock-error'>, wallMs: () => number): Clock {
  const errorMs = Math.ceil(settings['clock-error'])
  const clocks: Record<typeof settings.clock, Clock> = {
    wall: { next: () => encode(wallMs()) },
    lamport: { next: (highest) => encode(decode(highest) + 1) },
    hlc: {
      next(highest) {
        const clock = new HybridClock(wallMs)
        clock.receive(highest)
        return clock.next()
      },
    },
    // Each key's version vector orders its writes instead (core/siblings.ts).
    vector: { next: () => lowestStamp },
    // Corbett et al., "Spanner", 2012, section 4.1.2: stamp with the latest possible time, then wait until the earliest
    // possible time has passed the stamp. A write is visible during its wait, so stamps must also increase monotonically.
    truetime: {
      next(highest) {
        const latest = wallMs() + errorMs
        // Clocks within the bound differ by at most twice the bound; the rest is a margin.
        // Waiting for any other clock could take hours.
        const isPlausible = decode(highest) <= latest + 3 * errorMs
        return encode(isPlausible ? Math.max(latest, decode(highest) + 1) : latest)
      },
      commitWaitMs: (stamp) => decode(stamp) + 1 - (wallMs() - errorMs),
    },
  }
  return clocks[settings.clock]
}

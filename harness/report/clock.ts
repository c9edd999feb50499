// Chooses a report's time origin: t0 if there is a single incident, otherwise the start of the load.
import type { Journal } from '#protocol/journal.ts'
import { sinceMs } from '#protocol/nanoseconds.ts'
import { formatMs } from '#protocol/values.ts'

export interface ReportClock {
  readonly zeroNs: bigint
  /** Name of the origin, such as `the start of the load`. */
  readonly zero: string
  /** Seconds from zero. */
  readonly secondsOf: (ns: string) => number
  /** Formats an interval, such as `from 1.00 s to 2.50 s`. */
  readonly span: (fromNs: string, toNs: string) => string
}

export function clockOf({ t0, incidents, faults, loadNs, originNs }: Journal): ReportClock {
  // An external fault is never used as the origin.
  const isShared = incidents.length > 1 || incidents[0]?.cause === 'outside'
  const only = isShared ? null : (incidents[0]?.t0 ?? t0)
  const zeroNs = BigInt(only?.ns ?? loadNs?.from ?? originNs ?? '0')
  const startLabel = loadNs === null ? 'the start of the drill' : 'the start of the load'
  const zero = only === null ? startLabel : faults.length > 0 ? 'the fault (t0)' : 'the command (t0)'
  const text = (ns: string): string => formatMs(sinceMs(zeroNs, ns))
  return {
    zeroNs,
    zero,
    secondsOf: (ns) => sinceMs(zeroNs, ns) / 1000,
    span: (fromNs, toNs) => `from ${text(fromNs)} to ${text(toNs)}`,
  }
}

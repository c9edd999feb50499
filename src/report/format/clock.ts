// Chooses a report's time origin: the first fault or command, or the start of the load if there is none.
import type { Journal } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatMs } from '#schema/values.ts'

export interface ReportClock {
  readonly zeroNs: bigint
  /** Name of the origin, such as `the start of the load`. */
  readonly zero: string
  /** Converts a timestamp plus `laterMs` to seconds since the report's time origin, rounded to milliseconds. */
  readonly secondsOf: (ns: string, laterMs?: number) => number
  /** Formats an interval, such as `from 1.00 s to 2.50 s`. */
  readonly span: (fromNs: string, toNs: string) => string
}

function originOf({ incidents, loadNs, originNs }: Journal): readonly [name: string, ns: string] {
  const planned = incidents.filter(({ cause }) => cause !== 'outside' && cause !== 'unexplained')
  const [fault, ...laterFaults] = planned.filter(({ cause }) => cause === 'fault')
  const first = fault ?? planned[0]
  if (first?.requestedNs !== undefined) return [`the first effect of ${first.id}`, first.t0.ns]
  if (fault !== undefined) return [laterFaults.length > 0 ? 'the first fault' : 'the fault', fault.t0.ns]
  if (planned[0] !== undefined) return [`the start of ${planned[0].id}`, planned[0].t0.ns]
  return loadNs === null ? ['the start of the drill', originNs ?? '0'] : ['the start of the load', loadNs.from]
}

export function clockOf(journal: Journal): ReportClock {
  const [zero, originNs] = originOf(journal)
  const zeroNs = BigInt(originNs)
  const text = (ns: string): string => formatMs(sinceMs(zeroNs, ns))
  return {
    zeroNs,
    zero,
    secondsOf: (ns, laterMs = 0) => Math.round(sinceMs(zeroNs, ns) + laterMs) / 1000,
    span: (fromNs, toNs) => `from ${text(fromNs)} to ${text(toNs)}`,
  }
}

// Causes other than the system under test that can explain a missed limit. They never change a metric.
import type { FaultRecord } from '#protocol/journal.ts'
import { formatMs } from '#protocol/values.ts'
import { sinceMs, type Span, spanSince } from '#protocol/nanoseconds.ts'
import type { ExternalCauseFinder } from '../verdict/evaluate-objective.ts'
import { faultSpans } from '../history/fault-spans.ts'
import { healAftermathMs } from '../incidents/causes.ts'
import type { Gap } from '../metrics/gaps.ts'
import type { DrillRecord } from '../record.ts'
import { Starvation } from './starvation.ts'

export interface Excuses {
  /** Describes the faults from outside the drill that affect a span, except host losses after `limitMs`; else null. */
  readonly disturbedBy: (span: Span, limitMs?: number) => string | null
  /** Describes the longest WAN or machine stall in a span; null if there was none. */
  readonly describeWanStall: (span: Span) => string | null
  readonly starvation: Starvation
}

/** Formats a fault's active period, for example `from 12.30 s to 20.10 s into the load`. */
export function formatFaultPeriod({ firstNs, healedNs, momentary }: FaultRecord, loadFromNs: bigint): string {
  const at = (ns: string): string => formatMs(sinceMs(loadFromNs, ns))
  if (momentary) return `${at(firstNs)} into the load`
  return `from ${at(firstNs)} ${healedNs === null ? 'on' : `to ${at(healedNs)} into the load`}`
}

/** Example: `docker-pause of app.a from 12.30 s to 20.10 s into the load (docker-pause.1)`. */
export function describeExternalFault({ load, originNs }: DrillRecord, fault: FaultRecord): string {
  const { kind, target, id } = fault
  return `${kind} of ${target} ${formatFaultPeriod(fault, load?.fromNs ?? originNs)} (${id})`
}

/** Returns a function that describes the external faults whose active or recovery period overlaps a span. */
function outsideIn(record: DrillRecord): Excuses['disturbedBy'] {
  const spans = faultSpans(record).filter(({ fault }) => fault.outside)
  return ({ fromMs, toMs }, limitMs = Infinity) => {
    const timely = spans.filter((each) => each.fault.kind !== 'host-loss' || each.fromMs <= fromMs + limitMs)
    const inside = timely.filter((each) => each.fromMs <= toMs && each.toMs + healAftermathMs >= fromMs)
    const details = inside.map(({ fault }) => describeExternalFault(record, fault)).join('; ')
    return inside.length === 0 ? null : `but with external interference: ${details}`
  }
}

/** All client traffic crosses the WAN, so failures during a WAN stall cannot be attributed to the service. */
function wanStallDescriber({ stalls, originNs }: DrillRecord): Excuses['describeWanStall'] {
  const spans = stalls
    .filter(({ part, kind }) => part !== 'harness' && kind !== 'clock-step')
    .map((each) => spanSince(originNs, each))
  return ({ fromMs, toMs }) => {
    const inside = spans.filter((each) => each.fromMs <= toMs && each.toMs >= fromMs)
    const longestMs = inside.reduce((longest, each) => Math.max(longest, each.toMs - each.fromMs), 0)
    return inside.length === 0 ? null : `the WAN stalled for ${formatMs(longestMs)} during this period`
  }
}

/** Excuses a missed limit only if every write gap above it has an external cause. Reports the longest gap's cause. */
export function gapExcuse({ starvation, disturbedBy }: Excuses, gap: Gap | null): ExternalCauseFinder {
  const lengthOf = ({ fromMs, toMs }: Span): number => toMs - fromMs
  return (limitMs) => {
    const excuses = (gap?.waits ?? [])
      .filter((span) => lengthOf(span) > limitMs)
      .toSorted((left, right) => lengthOf(right) - lengthOf(left))
      .map((span) => disturbedBy(span, limitMs) ?? starvation.excuse(span, lengthOf(span) - limitMs))
    return excuses.includes(null) ? null : (excuses[0] ?? null)
  }
}

export function excusesOf(record: DrillRecord): Excuses {
  return {
    disturbedBy: outsideIn(record),
    describeWanStall: wanStallDescriber(record),
    starvation: new Starvation(record),
  }
}

// Treats a named request or a job as a series of good and bad observations, like a client area, so that the same
// windows find its outages.
import type { Span } from '#schema/nanoseconds.ts'
import type { ClientOperation } from '../history/operations.ts'
import { type Timing, unknownTiming, unrecoveredTiming } from '../timing.ts'
import type { MeasurementContext } from './context.ts'
import { restoredTiming, AvailabilitySeries } from './windows.ts'

/** The name of an HTTP request, or the kind of any other operation. */
export const requestOf = ({ request, kind }: Pick<ClientOperation, 'request' | 'kind'>): string => request ?? kind

export function requestSeries({ seriesOf }: MeasurementContext, name: string): AvailabilitySeries {
  return seriesOf((operation) => requestOf(operation) === name).series
}

/**
 * The series of the jobs. A job begins when its write is acknowledged, and is good if its effect appears within the
 * limit. A job without an effect has failed.
 */
export function jobSeries({ effects, record, thresholds }: MeasurementContext): AvailabilitySeries {
  const jobs = (effects?.waits ?? []).map(({ write, absentMs, foundMs }): ClientOperation => {
    const start = { ...write, intendedMs: write.doneMs, startedMs: write.doneMs }
    // A lookup may run late, so take the job's duration from the last lookup that missed the effect: a lower bound.
    return { ...start, doneMs: Math.max(write.doneMs, absentMs), outcome: foundMs === Infinity ? 'unknown' : 'ok' }
  })
  return new AvailabilitySeries(jobs, { ...thresholds, p99Ms: record.runbook.topology.effect!.withinMs })
}

/** The time from the start of the span until the end of the series' last outage in it. */
export function recoveryIn(series: AvailabilitySeries, { fromMs, toMs }: Span): Timing {
  const last = series.analyze(fromMs, toMs).stretches.at(-1)
  if (last?.brokenByMs === null) return restoredTiming(last, fromMs)
  const lastBadMs = series.lastBadMs(fromMs, toMs)
  return lastBadMs === null ? unknownTiming('too few observations') : unrecoveredTiming(lastBadMs - fromMs)
}

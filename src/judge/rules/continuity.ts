// Service must continue without an optional store, whichever fault takes it away.
import { isWithin, type Span } from '#schema/nanoseconds.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { countMisses } from '../measure/history/downtime.ts'
import { type ClientOperation, isBadOperation } from '../measure/history/operations.ts'
import { meetsThresholds } from '../measure/incidents/windows.ts'
import type { Drill } from '../measure/measure.ts'
import { fail, type Outcome } from './rule.ts'

/** Null if the requests in the span meet the steady-state hypothesis, and find their keys. */
export function findDisruption({ context }: Drill, span: Span, when: string): Outcome | null {
  const { operations, thresholds } = context
  const requests = operations.filter(({ intendedMs, shed }) => !shed && isWithin(intendedMs, span))
  const { bad = [], good = [] } = Object.groupBy(requests, (request) =>
    isBadOperation(request, thresholds.p99Ms) ? 'bad' : 'good',
  )
  const isTolerable = (remaining: readonly ClientOperation[]): boolean =>
    remaining.length === 0 || meetsThresholds([...good, ...remaining], thresholds)
  if (!isTolerable(bad)) {
    const reason = `${bad.length} of ${requests.length} requests failed or took over ${formatMs(thresholds.p99Ms)} ${when}`
    return fail(reason, [{ kind: 'operations', ...span, operations: bad, isTolerable }])
  }
  const misses = countMisses(context, span)
  return misses === 0 ? null : fail(`${formatCount(misses, 'read')} missed existing keys ${when}`)
}

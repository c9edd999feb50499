// Separates a client area's outages from its sporadic errors. The verdict and the running drill share this definition.
import { isWithin, type Span } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { isLate } from '../history/collection.ts'
import { type ClientOperation, isBadOperation, outcomeTimeMs } from '../history/operations.ts'
import { AvailabilitySeries, type StatedHypothesis, thresholdsOf } from './windows.ts'
import { type FailureRun, failureRuns, failWhileStuck, isCoincidence } from './stuck-clients.ts'
import { lastUntil } from '../sorted.ts'

export interface AreaAvailability {
  /** The operations that decide when the area was down. Excludes the sporadic ones. */
  readonly series: AvailabilitySeries
  /** Failed or slow operations that count towards the error rate, but are no outage. */
  readonly sporadic: readonly ClientOperation[]
  readonly runs: readonly FailureRun[]
}

/** Yields each run of bad operations that has good ones shortly before and after it. */
function* shortRuns(operations: readonly ClientOperation[], p99Ms: number): Generator<readonly ClientOperation[]> {
  let goodMs = -Infinity
  const run: ClientOperation[] = []
  for (const operation of operations) {
    if (isBadOperation(operation, p99Ms)) {
      run.push(operation)
      continue
    }
    const ended = run.splice(0)
    if (operation.intendedMs - goodMs <= policy.minOutageMs) yield ended
    goodMs = operation.intendedMs
  }
}

function sporadicIn(series: AvailabilitySeries, waitedOut: readonly Span[]): readonly ClientOperation[] {
  const { successRate, p99Ms } = series.thresholds
  const isSporadic = ({ outcome, intendedMs, group }: ClientOperation, runLength: number): boolean => {
    const allowedRatio = outcome === 'ok' ? policy.slowRatio : 1 - successRate
    if (!isCoincidence(allowedRatio, runLength)) return false
    const [first, end] = [
      series.indexAt(intendedMs - policy.windowMs),
      series.indexAt(intendedMs + policy.windowMs, true),
    ]
    const bad = series.countBad(first, end)
    const isWaitedOut = waitedOut.some((span) => isWithin(intendedMs, span))
    if (group !== undefined || isWaitedOut) return bad === 1
    const maxRatio = Math.min(policy.sporadicErrorFactor * allowedRatio, allowedRatio + policy.maxSporadicExcessRatio)
    return bad === 1 || bad <= Math.round((end - first) * maxRatio)
  }
  return [...Map.groupBy(series.operations, ({ kind }) => kind).values()]
    .flatMap((ofKind) => [...shortRuns(ofKind, p99Ms)])
    .flatMap((run) => run.filter((operation) => isSporadic(operation, run.length)))
}

/**
 * Separates the outages of one area from its sporadic errors.
 * @param operations the area's operations, in scheduled order
 * @param waitedOut periods in which the runbook expects errors; in these, only a lone error counts as sporadic
 */
export function observeAvailability(
  operations: readonly ClientOperation[],
  runbook: StatedHypothesis,
  hasEpochs: boolean,
  causes: readonly Record<'t0Ms' | 'lastMs', number>[],
  waitedOut: readonly Span[] = [],
): AreaAvailability {
  const thresholds = thresholdsOf(runbook)
  // Client lateness can explain high latency, but not a failure.
  const timely = operations.filter(
    (operation) => operation.shed !== true && (operation.outcome !== 'ok' || !isLate(operation)),
  )
  const streams = [...Map.groupBy(timely, ({ kind }) => hasEpochs && kind).values()]
  const runs = streams.flatMap((stream) => failureRuns(stream, causes, thresholds.successRate))
  const all = failWhileStuck(timely, runs)
  const byCause = Map.groupBy(all, (operation) =>
    lastUntil(causes, outcomeTimeMs(operation, thresholds.p99Ms), ({ t0Ms }) => t0Ms),
  )
  const sporadic = [...byCause].flatMap(([cause, causeOperations]) => {
    // Even a single error right after a fault is an effect of the fault, and so is not sporadic.
    const fromMs = (cause?.lastMs ?? -Infinity) + policy.windowMs
    return sporadicIn(new AvailabilitySeries(causeOperations, thresholds), waitedOut).filter(
      ({ intendedMs }) => intendedMs >= fromMs,
    )
  })
  const rest = new Set(all).difference(new Set(sporadic))
  return { series: new AvailabilitySeries([...rest], thresholds), sporadic, runs }
}

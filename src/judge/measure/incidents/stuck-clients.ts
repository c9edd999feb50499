// Finds the clients that keep failing while the rest of their area is served. Examples are a group of clients whose
// cached DNS answer is a dead address, or one named request among several. They send too few requests for the area's
// sliding windows to show an outage.
import { isNamedRequest } from '#schema/load/http-template.ts'
import type { Span } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { type Timing, unrecoveredTiming } from '../timing.ts'
import type { ClientOperation } from '../history/operations.ts'

/** Consecutive failures of a group, a population or a named request. The span covers their scheduled times. */
export interface FailureRun extends Span {
  /** The start of the next successful operation; Infinity if there is none. */
  readonly nextMs: number
  /** True if the success rate of the hypothesis cannot explain that many failures in a row. */
  readonly isStuck: boolean
}

/** Whether independent errors at `errorRatio` can explain `length` of them in a row. */
export const isCoincidence = (errorRatio: number, length: number): boolean =>
  errorRatio ** length >= policy.coincidenceProbability

/**
 * @param operations the operations of one area in scheduled order; either reads or writes if they are steered
 * separately
 */
export function failureRuns(
  operations: readonly ClientOperation[],
  causes: readonly Record<'t0Ms', number>[],
  successRate: number,
): readonly FailureRun[] {
  const steered = operations.filter(({ group }) => group !== undefined)
  const populations = [...Map.groupBy(steered, ({ population }) => population).values()]
  const groups = populations.flatMap((population) => [...Map.groupBy(population, ({ group }) => group).values()])
  const named = operations.filter(({ request }) => isNamedRequest(request))
  const requests = Map.groupBy(named, ({ request }) => request).values()
  const runs: FailureRun[] = []
  const close = (times: readonly number[], nextMs: number): void => {
    // Split the run at each fault or command, because the client may have been served between two separate failures.
    for (const run of Map.groupBy(times, (ms) => causes.findLastIndex(({ t0Ms }) => t0Ms <= ms)).values())
      runs.push({ fromMs: run[0]!, toMs: run.at(-1)!, nextMs, isStuck: !isCoincidence(1 - successRate, run.length) })
  }
  for (const clientOperations of [...populations, ...groups, ...requests]) {
    const failedMs: number[] = []
    for (const { outcome, intendedMs, startedMs = intendedMs } of clientOperations)
      if (outcome === 'ok') close(failedMs.splice(0), startedMs)
      else failedMs.push(intendedMs)
    close(failedMs, Infinity)
  }
  return runs
}

/** Marks all operations of an area as bad while some of its clients are stuck, because the area is then not served. */
export function failWhileStuck(
  operations: readonly ClientOperation[],
  runs: readonly FailureRun[],
): readonly ClientOperation[] {
  const stuck = runs.filter(({ isStuck }) => isStuck)
  const isDown = (ms: number): boolean => stuck.some(({ fromMs, toMs }) => ms > fromMs && ms < toMs)
  return operations.map((operation) =>
    isDown(operation.intendedMs) ? { ...operation, outcome: 'unknown' } : operation,
  )
}

/** Extends the upper bound of a restored time until every group that failed has succeeded again. */
export function awaitEveryGroup(restored: Timing, runs: readonly FailureRun[], t0Ms: number): Timing {
  if (restored.highMs === Infinity) return restored
  const own = runs.filter(({ fromMs, toMs }) => toMs >= t0Ms && fromMs - t0Ms < restored.highMs)
  const highMs = own.reduce((latest, { nextMs }) => Math.max(latest, nextMs - t0Ms), restored.highMs)
  return highMs === Infinity ? unrecoveredTiming(restored.lowMs) : { ...restored, highMs }
}

// Whether the service meets the runbook's steady-state hypothesis now, in every client area. Pure.
import type { Operation } from '#protocol/operation.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Area } from '#protocol/sites.ts'
import { toClientOperation } from '#harness/measure/history/operations.ts'
import { meetsThresholds, percentile } from '#harness/measure/incidents/service.ts'
import { steadyWindow } from '#harness/runbook/spans.ts'

const { lengthMs: windowMs, inFlightMs } = steadyWindow

/** Returns the operations that completed at or after `ns`, without scanning the whole history. */
export type CompletedOperationsQuery = (ns: bigint) => readonly Operation[]

/** Counts an area's operations that were scheduled in the interval and have not completed. */
export type PendingOperationCounter = (area: Area, fromNs: bigint, untilNs: bigint) => number

/** Time after which a pending operation counts as hanging. */
export function hangThresholdMs({
  'steady-state-hypothesis': { p99 },
}: Pick<Runbook, 'steady-state-hypothesis'>): number {
  return Math.max(inFlightMs, p99)
}

export interface SteadyStateInput {
  readonly endedSince: CompletedOperationsQuery
  readonly hangingIn: PendingOperationCounter
  /** Returns the loaded areas, except those that were isolated at any time since `sinceNs`. */
  readonly countedAreas: (sinceNs: bigint) => readonly Area[]
  readonly forbidsStaleReads: boolean
  readonly runbook: Runbook
  readonly nowNs: bigint
  /** Time of the last fault or operator command. The evaluated window must start after it. */
  readonly disturbedNs: bigint | null
}

const groupLookbackMs = 20_000

/** A DNS client group may send nothing during a window, so its latest read and write must have succeeded as well. */
function lastFailures(operations: readonly Operation[]): readonly Operation[] {
  const steered = operations.filter(({ group }) => group !== undefined).toSorted((left, right) => left.seq - right.seq)
  const latest = new Map(steered.map((each) => [[each.area, each.population, each.group, each.kind].join(), each]))
  return [...latest.values()].filter(({ outcome }) => outcome !== 'ok')
}

/** @returns one message for each area that is not in steady state */
export function unmetSteadyStateConditions({
  endedSince,
  hangingIn,
  countedAreas,
  forbidsStaleReads,
  runbook,
  nowNs,
  disturbedNs,
}: SteadyStateInput): readonly string[] {
  const { 'steady-state-hypothesis': hypothesis } = runbook
  const untilMs = -inFlightMs
  const fromMs = untilMs - windowMs
  const atNs = (ms: number): bigint => nowNs + BigInt(ms) * 1_000_000n
  if (disturbedNs !== null && disturbedNs > atNs(fromMs))
    return [`${windowMs / 1000} s of operations since the last fault or operator command`]
  // Clients keep reading keys that were lost in a failover. The final reads count each such loss once.
  const isCounted = ({ stale }: Operation): boolean => forbidsStaleReads || stale !== true
  const ended = endedSince(atNs(fromMs)).filter(isCounted)
  const failing = ended.some(({ group }) => group !== undefined)
    ? lastFailures(endedSince(atNs(-groupLookbackMs)).filter(isCounted))
    : []
  return countedAreas(atNs(fromMs)).flatMap((area) => {
    const stuck = failing.find((each) => each.area === area)
    if (stuck) return [`${area}: the last ${stuck.kind} of ${stuck.population} client group ${stuck.group} failed`]
    const since = ended.filter((each) => each.area === area && BigInt(each.intendedNs) >= atNs(fromMs))
    const recent = since.filter((each) => BigInt(each.intendedNs) < atNs(untilMs))
    const hanging = hangingIn(area, atNs(fromMs), atNs(-hangThresholdMs(runbook)))
    const operations = recent.map((each) => toClientOperation(each, nowNs))
    const succeeded = operations.filter((each) => each.outcome === 'ok')
    const all = operations.length + hanging
    const thresholds = { successRate: hypothesis['success-rate'], p99Ms: hypothesis.p99 }
    if (meetsThresholds(operations, thresholds) && succeeded.length >= thresholds.successRate * all) return []
    const p99 = percentile(
      succeeded.map((each) => each.doneMs - each.intendedMs),
      0.99,
    )
    return [
      `${area}: ${succeeded.length} of ${all} operations succeeded, p99 ${p99 === null ? 'none' : `${Math.round(p99)} ms`}`,
    ]
  })
}

// Whether the service meets the runbook's steady-state hypothesis now, in every client area. Pure.
import type { Operation } from '#schema/operation.ts'
import type { Runbook } from '#schema/runbook.ts'
import type { Area } from '#schema/sites.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { type ClientOperation, isBadOperation, toClientOperation } from '#harness/measure/history/operations.ts'
import { type AreaService, observeService } from '#harness/measure/incidents/area-service.ts'
import { percentile } from '#harness/measure/incidents/service.ts'
import { takeSample } from '#harness/measure/metrics/error-rate.ts'
import { policy } from '#harness/policy.ts'
import { lowestRate, passesStage, sampleSize } from '#harness/runbook/load-sample.ts'
import { describeStack } from '#harness/registry.ts'
import { steadyWindow } from '#harness/runbook/duration.ts'
import { implicitRegion } from '#schema/layout.ts'

const prefixOf = (area: string): string => (area === implicitRegion ? '' : `${area}: `)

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
  /** The loaded areas, except those that a fault isolates now. */
  readonly areas: readonly Area[]
  readonly runbook: Runbook
  readonly nowNs: bigint
  /** Time of the last fault or operator command. The evaluated window must start after it. */
  readonly disturbedNs: bigint | null
}

/** Long enough to include the latest operation of every DNS client group. */
const lookbackMs = 20_000

const atNs = ({ nowNs }: SteadyStateInput, ms: number): bigint => nowNs + BigInt(Math.round(ms * 1e6))

/** An area's service as the verdict will see it. Times are relative to now, and so negative. */
export function serviceSince(input: SteadyStateInput, area: Area, fromMs: number): AreaService {
  const { endedSince, runbook, nowNs, disturbedNs } = input
  const own = endedSince(atNs(input, fromMs)).filter((operation) => operation.area === area)
  const operations = own.sort((left, right) => left.seq - right.seq).map((line) => toClientOperation(line, nowNs))
  const t0Ms = disturbedNs === null ? -Infinity : sinceMs(nowNs, disturbedNs)
  return observeService(operations, runbook, describeStack(runbook.topology).hasEpochs, [{ t0Ms, lastMs: t0Ms }])
}

/** @returns one message for each area whose latest window is not good */
export function unmetSteadyStateConditions(input: SteadyStateInput): readonly string[] {
  const { hangingIn, areas, runbook, disturbedNs } = input
  const fromMs = -inFlightMs - windowMs
  if (disturbedNs !== null && disturbedNs > atNs(input, fromMs))
    return [`${windowMs / 1000} s of operations since the last fault or operator command`]
  return areas.flatMap((area) => {
    const { service, runs } = serviceSince(input, area, -lookbackMs)
    if (runs.some(({ nextMs }) => nextMs === Infinity))
      return [`${prefixOf(area)}the last request of a DNS client group failed`]
    const end = service.operations.length
    const first = Math.max(0, Math.min(service.indexAt(fromMs), end - policy.minWindowOperations))
    const succeeded = service.operations.slice(first).filter(({ outcome }) => outcome === 'ok')
    const all = end - first + hangingIn(area, atNs(input, fromMs), atNs(input, -hangThresholdMs(runbook)))
    if (service.meetsBetween(first, end) && succeeded.length >= service.thresholds.successRate * all) return []
    const p99 = percentile(
      succeeded.map((each) => each.doneMs - each.intendedMs),
      0.99,
    )
    return [
      `${prefixOf(area)}${succeeded.length} of ${all} operations succeeded, p99 ${p99 === null ? 'none' : `${Math.round(p99)} ms`}`,
    ]
  })
}

/** The time from the disturbance until service was restored in every area; null while it is down, or if it never was. */
export function provisionalRtoMs(input: SteadyStateInput): number | null {
  const { areas, nowNs, disturbedNs } = input
  if (disturbedNs === null || unmetSteadyStateConditions(input).length > 0) return null
  const t0Ms = sinceMs(nowNs, disturbedNs)
  const backMs = areas.flatMap((area) => {
    const latest = serviceSince(input, area, t0Ms).service.analyze(t0Ms, 0).stretches.at(-1)
    return latest?.undisturbed ? [] : (latest?.byMs ?? Infinity)
  })
  const rtoMs = Math.max(...backMs) - t0Ms
  return Number.isFinite(rtoMs) ? rtoMs : null
}

/**
 * Service is steady, and a heal could not be credited with the recovery: errors have stopped for as long as they had
 * lingered since `disturbedNs`.
 */
export function unmetRecoveryConditions(input: SteadyStateInput): readonly string[] {
  const backMs = sinceMs(input.nowNs, input.disturbedNs!)
  const failing = input.areas.flatMap((area) => {
    const { service, sporadic } = serviceSince(input, area, backMs)
    const lastBadMs = Math.max(backMs, ...[...service.bad(), ...sporadic].map(({ intendedMs }) => intendedMs))
    const quietMs = Math.max(Math.min(lastBadMs - backMs, policy.maxOutagePauseMs), hangThresholdMs(input.runbook))
    return lastBadMs + quietMs + inFlightMs > 0 ? `${prefixOf(area)}requests have not succeeded for long enough` : []
  })
  return failing.length > 0 ? failing : unmetSteadyStateConditions(input)
}

/** Returns a message for each area in which an outage lasted beyond `disturbedNs`. A single error is no outage. */
export function describeOutagesSince(input: SteadyStateInput): readonly string[] {
  const dueMs = sinceMs(input.nowNs, input.disturbedNs!)
  return input.areas.flatMap((area) => {
    const failures = serviceSince(input, area, dueMs).service.bad()
    return failures.filter(({ intendedMs }) => intendedMs > dueMs).length > 1
      ? `${prefixOf(area)}requests still fail`
      : []
  })
}

/** The time that `areas` client areas need for a full error-rate sample, on average. */
export function sampleDurationMs(runbook: Runbook, areas: number): number {
  return (1000 * sampleSize(runbook, areas)) / lowestRate(runbook, areas)
}

/** Both the failed and the slow operations must pass a stage. A stated `load.sample` has no stages. */
function passesEarly(sample: readonly ClientOperation[], runbook: Runbook): boolean {
  if (runbook.load.sample !== undefined) return false
  const { 'success-rate': successRate, p99 } = runbook['steady-state-hypothesis']
  const failed = sample.filter(({ outcome }) => outcome !== 'ok').length
  const slow = sample.filter((operation) => isBadOperation(operation, p99)).length - failed
  return passesStage(failed, sample.length, 1 - successRate) && passesStage(slow, sample.length, 0.01)
}

/**
 * The load can end once service is steady, and the error-rate sample has passed a stage or a full one has followed the
 * last outage. Single errors do not restart the sample, because waiting for a good one would bias it.
 */
export function unmetSampleConditions(input: SteadyStateInput): readonly string[] {
  const { areas, runbook, nowNs, disturbedNs } = input
  if (disturbedNs === null) return []
  const oldestMs = Math.max(
    sinceMs(nowNs, disturbedNs),
    -2 * Math.max(policy.stableRecoveryMs, sampleDurationMs(runbook, areas.length)),
  )
  const services = areas.map((area) => serviceSince(input, area, oldestMs))
  const outageEnds = services.map(({ service }) => {
    const times = service.operations.filter(({ outcome }) => outcome !== 'ok').map(({ intendedMs }) => intendedMs)
    return times.findLast((atMs, index) => atMs - (times[index - 1] ?? -Infinity) < windowMs) ?? oldestMs
  })
  const size = sampleSize(runbook, areas.length)
  const { length } = takeSample(services, { fromMs: Math.max(oldestMs, ...outageEnds), toMs: 0 }, size)
  // A sample can fit between recurring outages.
  const hasRelapsed = services.some(({ service }, index) => {
    const backMs = service.analyze(oldestMs, 0).stretches[0]?.byMs ?? 0
    // Errors in the first window are effects of the change.
    return outageEnds[index]! > Math.max(backMs, oldestMs + windowMs, -policy.stableRecoveryMs)
  })
  if (hasRelapsed) return [`waiting for ${policy.stableRecoveryMs / 1000} s without another outage`]
  if (length >= size || passesEarly(takeSample(services, { fromMs: oldestMs, toMs: 0 }, size), runbook))
    return unmetSteadyStateConditions(input)
  return [`waiting for up to ${size} operations without an outage`]
}

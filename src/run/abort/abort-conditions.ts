// Evaluates a runbook's abort conditions against the operations collected so far. Pure.
import { type ClientOperation, isAcked, toClientOperation } from '#judge/measure/history/operations.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { ProbeSpec } from '#schema/runbook/custom-steps.ts'
import type { AbortConditions } from '#schema/runbook/runbook-conditions.ts'
import type { Area } from '#schema/topology/sites.ts'
import { formatMs } from '#schema/values.ts'
import { percentile } from '#judge/measure/incidents/windows.ts'
import type { Operation } from '#schema/load/operation.ts'

export interface AbortView {
  /** Returns the operations that completed at or after `ns`, without scanning the whole history. */
  readonly endedSince: (ns: bigint) => readonly Operation[]
  /** Client areas whose operations are up to date. */
  readonly areas: readonly Area[]
  /** Returns the client areas that send load, except those that a fault has isolated at any time since `sinceNs`. */
  readonly countedAreas: (sinceNs: bigint) => readonly Area[]
  /** True if `areas` includes every area. `no-acks-for` cannot be evaluated otherwise. */
  readonly isComplete: boolean
  /** When the load began. */
  readonly fromNs: bigint
  /** Every operation that completed before this time has been collected. */
  readonly nowNs: bigint
  /** An operation that has not completed after this long counts as hanging. */
  readonly endsWithinMs: number
  /** Counts an area's operations that were scheduled in the interval and have not completed. */
  readonly hangingIn: (area: Area, fromNs: bigint, untilNs: bigint) => number
}

export interface AbortTrigger {
  readonly condition: keyof AbortConditions
  /** Describes the observed value and the limit. */
  readonly reason: string
  /** False if the drill stops because the condition could not be evaluated. */
  readonly isSystemAtFault?: boolean
}

/** @returns the first condition that is met, or null */
export function findAbortTrigger(conditions: AbortConditions, view: AbortView): AbortTrigger | null {
  const rate = conditions['success-rate']
  const { p99, 'no-acks-for': silenceMs } = conditions
  const reasons: readonly (readonly [keyof AbortConditions, string | null])[] = [
    ['success-rate', rate === undefined ? null : checkSuccessRate(rate, view)],
    ['p99', p99 === undefined ? null : checkLatency(p99, view)],
    ['no-acks-for', silenceMs === undefined ? null : checkRecentAck(silenceMs, view)],
  ]
  for (const [condition, reason] of reasons) if (reason !== null) return { condition, reason }
  return null
}

/** Formats each condition in runbook syntax. */
export function describeAbortConditions(conditions: AbortConditions): readonly string[] {
  const { 'success-rate': rate, p99, 'no-acks-for': silenceMs } = conditions
  return [
    ...(rate === undefined ? [] : [`success-rate ${rate.text}`]),
    ...(p99 === undefined ? [] : [`p99 ${p99.text}`]),
    ...(silenceMs === undefined ? [] : [`no-acks-for ${formatMs(silenceMs)}`]),
    ...(conditions.probes ?? []).map(describeProbe),
  ]
}

export function describeProbe({ http, prometheus, for: forMs }: ProbeSpec): string {
  const { url, query, metric, above, below } = prometheus ?? {}
  const limits = [...(above === undefined ? [] : [`> ${above}`]), ...(below === undefined ? [] : [`< ${below}`])]
  const test =
    http === undefined ? `${query ?? metric} ${limits.join(' or ')} at ${url}` : `${http.method} ${http.url} fails`
  return forMs === 0 ? test : `${test} for ${formatMs(forMs)}`
}

/** Returns the operations that completed in the last `ms`. Their times are relative to now, and so negative. */
function endedWithin({ endedSince, countedAreas, nowNs }: AbortView, ms: number): readonly ClientOperation[] {
  const sinceNs = nowNs - BigInt(Math.ceil(ms * 1e6))
  const areas = countedAreas(nowNs)
  return endedSince(sinceNs)
    .filter(({ area }) => areas.includes(area))
    .map((operation) => toClientOperation(operation, nowNs))
}

interface AreaWindow {
  readonly area: Area
  /** Latencies of the successful operations. */
  readonly succeededMs: readonly number[]
  /** Number of operations, completed or hanging. */
  readonly all: number
  readonly hanging: number
}

/** Summarizes, per area, the window of `forMs` that ended `oldMs` ago. Empty until the load has run that long. */
function recentWindows(view: AbortView, forMs: number, oldMs: number): readonly AreaWindow[] {
  const { nowNs, fromNs, areas } = view
  if (sinceMs(fromNs, nowNs) < forMs + oldMs) return []
  const before = (ms: number): bigint => nowNs - BigInt(Math.round(ms * 1e6))
  const [sinceNs, untilNs] = [before(forMs + oldMs), before(oldMs)]
  const ended = view
    .endedSince(sinceNs)
    .filter(({ intendedNs }) => BigInt(intendedNs) >= sinceNs && BigInt(intendedNs) < untilNs)
  const counted = view.countedAreas(sinceNs).filter((area) => areas.includes(area))
  return counted.map((area) => {
    const inside = ended.filter((operation) => operation.area === area)
    const hanging = view.hangingIn(area, sinceNs, untilNs)
    const succeededMs = inside
      .filter(({ outcome }) => outcome === 'ok')
      .map(({ intendedNs, doneNs }) => sinceMs(BigInt(intendedNs), BigInt(doneNs)))
    return { area, succeededMs, all: inside.length + hanging, hanging }
  })
}

function describeHanging({ hanging }: AreaWindow): string {
  return hanging === 0 ? '' : `, ${hanging} still pending`
}

function checkSuccessRate(
  { text, below, forMs }: NonNullable<AbortConditions['success-rate']>,
  view: AbortView,
): string | null {
  for (const window of recentWindows(view, forMs, view.endsWithinMs)) {
    const { area, succeededMs, all } = window
    if (all > 0 && succeededMs.length / all < below)
      return `${area}: ${succeededMs.length} of ${all} operations succeeded in ${formatMs(forMs)}${describeHanging(window)} (limit ${text})`
  }
  return null
}

function checkLatency({ text, aboveMs, forMs }: NonNullable<AbortConditions['p99']>, view: AbortView): string | null {
  // Use a window old enough that any pending operation has already exceeded the limit.
  for (const window of recentWindows(view, forMs, Math.max(view.endsWithinMs, aboveMs))) {
    const { area, succeededMs, all, hanging } = window
    const hangingMs = Array.from({ length: hanging }, () => Number.POSITIVE_INFINITY)
    const p99 = percentile([...succeededMs, ...hangingMs], 0.99)
    if (all === 0 || (p99 !== null && p99 <= aboveMs)) continue
    // A window without a successful operation violates the limit.
    const formattedP99 = succeededMs.length === 0 ? 'undefined (no operation succeeded)' : formatMs(p99)
    const latency =
      p99 === Number.POSITIVE_INFINITY && succeededMs.length > 0 ? `above ${formatMs(aboveMs)}` : formattedP99
    return `${area}: p99 ${latency} in ${formatMs(forMs)}${describeHanging(window)} (limit ${text})`
  }
  return null
}

function checkRecentAck(silenceMs: number, view: AbortView): string | null {
  const sinceLoadMs = sinceMs(view.fromNs, view.nowNs)
  if (!view.isComplete || sinceLoadMs < silenceMs) return null
  if (endedWithin(view, silenceMs).some((operation) => isAcked(operation) && operation.doneMs > -silenceMs)) return null
  // Scan the full history only now, to report the time of the last ack.
  const sinceAckMs = endedWithin(view, sinceLoadMs).reduce(
    (min, operation) => (isAcked(operation) ? Math.min(min, -operation.doneMs) : min),
    sinceLoadMs,
  )
  return `no write was acked for ${formatMs(sinceAckMs)} (limit ${formatMs(silenceMs)})`
}

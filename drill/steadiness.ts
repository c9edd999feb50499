// Whether the service meets the runbook's steady-state hypothesis now, in every client area. Pure.
import type { Operation } from '#protocol/operation.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Area } from '#protocol/sites.ts'
import { toClientOperation } from '#measure/history.ts'
import { meets, percentile } from '#measure/service.ts'
import { steadyLook } from '#runbook/spans.ts'

const { longMs: lookedAtMs, underWayMs } = steadyLook

/** Operations, by when they ended: the whole list of a long drill is not to be looked at again and again. */
export type EndedSince = (ns: bigint) => readonly Operation[]

/** How many operations of an area that were intended in a span have not ended. */
export type HangingIn = (area: Area, fromNs: bigint, untilNs: bigint) => number

/** What was sent so long ago has ended, or hangs. */
export function endsWithinMs({ 'steady-state-hypothesis': { p99 } }: Pick<Runbook, 'steady-state-hypothesis'>): number {
  return Math.max(underWayMs, p99)
}

export interface SteadyQuestion {
  readonly endedSince: EndedSince
  readonly hangingIn: HangingIn
  readonly runbook: Runbook
  readonly nowNs: bigint
  /** The last fault or order: what was sent before says nothing of it. */
  readonly disturbedNs: bigint | null
}

/** @returns what is missing, one sentence for each area that is not steady */
export function missingForSteady({
  endedSince,
  hangingIn,
  runbook,
  nowNs,
  disturbedNs,
}: SteadyQuestion): readonly string[] {
  const { load, topology, 'steady-state-hypothesis': hypothesis } = runbook
  const untilMs = -underWayMs
  const fromMs = untilMs - lookedAtMs
  const atNs = (ms: number): bigint => nowNs + BigInt(ms) * 1_000_000n
  if (disturbedNs !== null && disturbedNs > atNs(fromMs))
    return [`${lookedAtMs / 1000} s of operations since the last fault or order`]
  // Clients go on asking for orders that a failover has lost. The final reads count those, once.
  const isOfLoss = ({ kind, status }: Operation): boolean =>
    topology.commit === 'async' && kind === 'read' && status === 404
  const ended = endedSince(atNs(fromMs)).filter((each) => !isOfLoss(each))
  return load.from.flatMap((area) => {
    const since = ended.filter((each) => each.area === area && BigInt(each.intendedNs) >= atNs(fromMs))
    const recent = since.filter((each) => BigInt(each.intendedNs) < atNs(untilMs))
    const hanging = hangingIn(area, atNs(fromMs), atNs(-endsWithinMs(runbook)))
    const operations = recent.map((each) => toClientOperation(each, nowNs))
    const succeeded = operations.filter((each) => each.outcome === 'ok')
    const all = operations.length + hanging
    const thresholds = { successRate: hypothesis['success-rate'], p99Ms: hypothesis.p99 }
    if (meets(operations, thresholds) && succeeded.length >= thresholds.successRate * all) return []
    const p99 = percentile(
      succeeded.map((each) => each.doneMs - each.intendedMs),
      0.99,
    )
    return [
      `${area}: ${succeeded.length} of ${all} operations succeeded, p99 ${p99 === null ? 'none' : `${Math.round(p99)} ms`}`,
    ]
  })
}

// Evaluates the `expect` clauses of `hold` steps, which limit failed requests or acknowledged writes during the step.
import type { ObjectiveResult } from '#protocol/journal.ts'
import { sinceMs } from '#protocol/nanoseconds.ts'
import { type LeafStep, methodLeaves, trafficCommandOf } from '#protocol/runbook-steps.ts'
import { notApplicable } from './evaluate-objective.ts'
import { missingIn } from '../history/collection.ts'
import { type ClientOperation, failuresIn, isAcked } from '../history/operations.ts'
import { commandKind } from '../incidents/causes.ts'
import type { DrillRecord } from '../record.ts'
import type { DrillMetrics } from '../uncertainty/uncertainty.ts'

interface HoldSpan {
  readonly fromMs: number
  readonly toMs: number
  /** First effect of the faults and traffic steps directly before this step; `fromMs` if there are none. */
  readonly sinceFaultMs: number
  /** Start of the first fault or operator command after this step; Infinity if there is none. */
  readonly nextMs: number
}

const isChange = (step: LeafStep['step']): boolean =>
  (step.fault ?? step.exec?.['loses-host'] ?? trafficCommandOf(step)) !== undefined

/** The sequential or parallel faults and traffic steps that directly precede a step. */
function changesRightBefore(leaves: readonly LeafStep[], { before }: LeafStep): readonly LeafStep[] {
  const last = before?.parallel?.map((branch) => (Array.isArray(branch) ? branch.at(-1) : branch)) ?? [before]
  return leaves
    .filter(({ step }) => isChange(step) && last.includes(step))
    .flatMap((each) => [each, ...changesRightBefore(leaves, each)])
}

function holdSpan(record: DrillRecord, leaves: readonly LeafStep[], leaf: LeafStep): HoldSpan | null {
  const taken = record.steps.find((each) => each.at === leaf.at)
  if (taken === undefined || taken.failed !== null) return null
  const fromMs = sinceMs(record.originNs, taken.fromNs)
  const toMs = sinceMs(record.originNs, taken.toNs)
  const changedNs = changesRightBefore(leaves, leaf).flatMap(({ at, step: { fault } }) =>
    fault === undefined
      ? record.steps.filter((each) => each.at === at).map(({ fromNs }) => fromNs)
      : record.faults.filter(({ id }) => id === fault.id).map(({ firstNs }) => firstNs),
  )
  const startTimesMs = [
    ...record.faults.map(({ firstNs }) => sinceMs(record.originNs, firstNs)),
    ...record.steps.filter((step) => commandKind(step) !== null).map((step) => sinceMs(record.originNs, step.fromNs)),
  ]
  return {
    fromMs,
    toMs,
    sinceFaultMs: Math.min(fromMs, ...changedNs.map((ns) => sinceMs(record.originNs, ns))),
    nextMs: Math.min(Number.POSITIVE_INFINITY, ...startTimesMs.filter((at) => at >= toMs)),
  }
}

/** Includes requests that fail after the step ends, unless the next fault started while they could still succeed in time. */
function failedIn(operations: readonly ClientOperation[], span: HoldSpan, p99Ms: number): readonly ClientOperation[] {
  return failuresIn(operations, { fromMs: span.sinceFaultMs, untilMs: span.toMs, nextMs: span.nextMs }, p99Ms)
}

/** Excludes writes sent before the step, whose acknowledgement may have been in flight when the fault took effect. */
function ackedIn(operations: readonly ClientOperation[], span: HoldSpan): readonly ClientOperation[] {
  const inside = operations.filter((each) => each.sentMs >= span.fromMs && each.doneMs <= span.toMs)
  return inside.filter(isAcked)
}

/**
 * Returns one objective result for each expectation of each `hold` step. The result is `unknown` if the step did not
 * finish or no relevant operation was attempted during it.
 */
export function evaluateExpectations({ context, excuses }: DrillMetrics): readonly ObjectiveResult[] {
  const { record, account, stalled } = context
  const { disturbedBy, describeWanStall, starvation } = excuses
  const counted = context.operations.filter(context.isCounted)
  const p99Ms = record.runbook['steady-state-hypothesis'].p99
  const leaves = methodLeaves(record.runbook)
  return leaves.flatMap((leaf) => {
    const { step } = leaf
    const from = step.expect?.from
    const operations = from === undefined ? counted : context.operations.filter(({ area }) => from.includes(area))
    const audit = { ...account, areas: new Map([...account.areas].filter(([area]) => from?.includes(area) ?? true)) }
    const scope = `${from === undefined ? '' : `from ${from.join(', ')} `}in this hold`
    const skipped = step.skipped ?? (leaf.before !== null && isChange(leaf.before) ? leaf.before.skipped : undefined)
    const span = holdSpan(record, leaves, leaf)
    const judged = (
      metric: 'failed' | 'acked',
      limit: number | undefined,
      select: typeof failedIn,
    ): readonly ObjectiveResult[] => {
      if (limit === undefined) return []
      const objective = { name: `${stepName(leaf)}: ${metric}`, target: `at most ${limit} ${scope}`, incidents: [] }
      if (skipped !== undefined) return [notApplicable(skipped)(objective)]
      const result = (status: ObjectiveResult['status'], measured: string) => [{ ...objective, measured, status }]
      if (span === null) return result('unknown', 'unknown: the hold step did not finish')
      const isRelevant = ({ intendedMs, kind, outcome, shed }: ClientOperation): boolean =>
        intendedMs >= span.fromMs &&
        intendedMs < span.toMs &&
        shed !== true &&
        (metric === 'failed' || kind === 'write') &&
        (outcome === 'ok' || !stalled.some(({ fromMs, toMs }) => intendedMs >= fromMs && intendedMs < toMs))
      const missing = missingIn(audit, { fromMs: span.sinceFaultMs - p99Ms, toMs: span.toMs })
      const noun = metric === 'failed' ? 'operation' : 'write'
      if (!operations.some(isRelevant))
        return result('unknown', `unknown: ${missing ?? `no measurable ${noun} was attempted during the step`}`)
      const selected = select(operations, span, p99Ms)
      const lowerBound = selected.length === 0 ? '' : `; at least ${selected.length}`
      const measured = missing === null ? `${selected.length}` : `unknown: ${missing}${lowerBound}`
      if (selected.length <= limit) return result(missing === null ? 'met' : 'unknown', measured)
      const period = { fromMs: span.sinceFaultMs, toMs: span.toMs }
      const excuse = disturbedBy(period) ?? describeWanStall(period) ?? starvation.excuseFailures(selected, limit)
      if (metric === 'acked' || excuse === null) return result('missed', measured)
      return result('unknown', missing === null ? `${measured}, ${excuse}` : measured)
    }
    return [...judged('failed', step.expect?.failed, failedIn), ...judged('acked', step.expect?.acked, ackedIn)]
  })
}

/** One-based: `step 3`, and `step 4.1.2` for the second step of the first branch of step 4. */
function stepName({ path }: LeafStep): string {
  const numbers = path.filter((each) => typeof each === 'number')
  return `step ${numbers.map((each) => each + 1).join('.')}`
}

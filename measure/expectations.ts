// What a runbook expects of single holds: no failed request while the control plane is dead, no ack where nobody may give one.
import type { ObjectiveResult } from '#protocol/journal.ts'
import { methodLeaves, type Leaf } from '#runbook/method.ts'
import { holesIn, missingWords, type Account } from './collection.ts'
import type { Figures } from './figures.ts'
import { failuresIn, sinceMs, type ClientOperation } from './history.ts'
import type { DrillRecord } from './record/record.ts'

interface HoldSpan {
  readonly fromMs: number
  readonly toMs: number
  /** The first effect of the faults that were injected in the steps right before; else `fromMs`. */
  readonly sinceFaultMs: number
  /** The first effect of the next fault, or the next order, after its end; endless without one. */
  readonly nextMs: number
}

/** Ids of the faults of the steps that lead to it, one after another or side by side. */
function faultsRightBefore(leaves: readonly Leaf[], { before }: Leaf): readonly string[] {
  const last = before?.parallel?.map((branch) => (Array.isArray(branch) ? branch.at(-1) : branch)) ?? [before]
  return leaves
    .filter(({ step }) => step.fault !== undefined && last.includes(step))
    .flatMap((each) => [each.step.fault?.id ?? '', ...faultsRightBefore(leaves, each)])
}

function holdSpan(record: DrillRecord, leaves: readonly Leaf[], leaf: Leaf): HoldSpan | null {
  const taken = record.steps.find((each) => each.at === leaf.at)
  if (taken === undefined || taken.failed !== null) return null
  const fromMs = sinceMs(record.originNs, taken.fromNs)
  const toMs = sinceMs(record.originNs, taken.toNs)
  const leading = faultsRightBefore(leaves, leaf)
  const struck = record.faults.filter(({ id }) => leading.includes(id))
  const begun = [
    ...record.faults.map(({ firstNs }) => sinceMs(record.originNs, firstNs)),
    ...record.steps.filter(({ action }) => action !== null).map((step) => sinceMs(record.originNs, step.fromNs)),
  ]
  return {
    fromMs,
    toMs,
    sinceFaultMs: Math.min(fromMs, ...struck.map(({ firstNs }) => sinceMs(record.originNs, firstNs))),
    nextMs: Math.min(Number.POSITIVE_INFINITY, ...begun.filter((at) => at >= toMs)),
  }
}

/** What hangs when the hold ends is waited for; what was well under way when the next fault struck is that one's. */
function failedIn(operations: readonly ClientOperation[], span: HoldSpan, p99Ms: number): readonly ClientOperation[] {
  return failuresIn(operations, { fromMs: span.sinceFaultMs, untilMs: span.toMs, nextMs: span.nextMs }, p99Ms)
}

/** An ack that was on its way when the fault struck is none of these: its write was sent before. */
function ackedIn(operations: readonly ClientOperation[], span: HoldSpan): readonly ClientOperation[] {
  const inside = operations.filter((each) => each.sentMs >= span.fromMs && each.doneMs <= span.toMs)
  return inside.filter((each) => each.kind === 'write' && each.outcome === 'ok')
}

/**
 * One objective for each figure that a hold of the method expects; `unknown` for holds that did not end, or in which nothing was tried that
 * could tell.
 */
export function judgeExpectations(
  record: DrillRecord,
  account: Account,
  { served: operations, scene, disturbedBy, wanStill }: Pick<Figures, 'served' | 'scene' | 'disturbedBy' | 'wanStill'>,
): readonly ObjectiveResult[] {
  const p99Ms = record.runbook['steady-state-hypothesis'].p99
  const leaves = methodLeaves(record.runbook)
  return leaves.flatMap((leaf) => {
    const { step } = leaf
    const span = holdSpan(record, leaves, leaf)
    const judged = (
      figure: 'failed' | 'acked',
      demanded: number | undefined,
      select: typeof failedIn,
    ): readonly ObjectiveResult[] => {
      if (demanded === undefined) return []
      const isAsked = ({ intendedMs, kind, outcome, shed }: ClientOperation): boolean =>
        span !== null &&
        intendedMs >= span.fromMs &&
        intendedMs < span.toMs &&
        shed !== true &&
        (figure === 'failed' || kind === 'write') &&
        (outcome === 'ok' || !scene.stalled.some(({ fromMs, toMs }) => intendedMs >= fromMs && intendedMs < toMs))
      const selected = span === null ? [] : select(operations, span, p99Ms)
      const seen = operations.some(isAsked) ? selected.length : null
      const holes = span === null ? [] : holesIn(account, { fromMs: span.sinceFaultMs - p99Ms, toMs: span.toMs })
      const missing = holes.length === 0 ? null : missingWords(account, holes)
      const looked = span === null ? null : { fromMs: span.sinceFaultMs, toMs: span.toMs }
      const excuse =
        looked === null
          ? null
          : (disturbedBy(looked) ?? wanStill(looked) ?? scene.starvation.excuseFailures(selected, demanded))
      const isMissed = seen !== null && seen > demanded
      const isDisturbed = isMissed && figure === 'failed' && excuse !== null
      const asked = figure === 'failed' ? 'operation' : 'write'
      const why =
        missing ?? (span === null ? 'the hold did not end' : `no ${asked} that could be served was tried in it`)
      return [
        {
          name: `${stepName(leaf)}: ${figure}`,
          demanded: `at most ${demanded} in this hold`,
          measured:
            seen === null || missing !== null
              ? `unknown: ${why}${seen === null || seen === 0 ? '' : `; at least ${seen}`}`
              : `${seen}${isDisturbed ? `, ${excuse}` : ''}`,
          status: isDisturbed ? 'unknown' : isMissed ? 'missed' : seen === null || missing !== null ? 'unknown' : 'met',
          incidents: [],
        },
      ]
    }
    return [...judged('failed', step.expect?.failed, failedIn), ...judged('acked', step.expect?.acked, ackedIn)]
  })
}

/** Counted from 1, as people count: `step 3`, and `step 4.1.2` for the second step of the first branch of step 4. */
function stepName({ path }: Leaf): string {
  const numbers = path.filter((each) => typeof each === 'number')
  return `step ${numbers.map((each) => each + 1).join('.')}`
}

// The column for the background work of the write (contributing/resilience-map.md).
import type { MapCell } from '#schema/map.ts'
import { sinceMs, type Span, spanSince } from '#schema/nanoseconds.ts'
import { formatMs } from '#schema/values.ts'
import { sampleSize } from './classify.ts'
import { type CaseObservations, type Column, faultSpanOf, hasFailed, type Sample } from './samples.ts'

/** From the ack of a write until its effect was found, which may be never. */
export interface EffectWait extends Span {
  /** The latest time at which the effect was certainly absent. */
  readonly absentMs: number
}

type EffectBehavior = Pick<MapCell, 'behavior' | 'range' | 'reason'>

export function waitsOf(
  { effects }: CaseObservations,
  originNs: bigint,
  writes: readonly Sample[],
): readonly EffectWait[] {
  return writes
    .filter(({ result }) => result === 'ok')
    .map(({ operation, toMs: ackMs }) => {
      const { absentNs, foundNs } = effects?.byKey[operation.key] ?? {}
      return {
        fromMs: ackMs,
        toMs: foundNs ? sinceMs(originNs, foundNs) : Infinity,
        absentMs: absentNs ? sinceMs(originNs, absentNs) : ackMs,
      }
    })
}

/** Judges only the first writes under the fault, so that the result does not depend on how long a backlog could grow. */
export function classifyEffect(observed: CaseObservations, originNs: bigint, write: Column): EffectBehavior {
  const { withinMs } = observed.runbook.topology.effect!
  const { fromMs: faultMs, toMs: healMs } = faultSpanOf(observed, originNs)
  if (write.during.some(hasFailed)) return { behavior: 'untested', reason: 'the write itself failed' }
  const unreadable = (observed.effects?.unreadable ?? []).map((span) => spanSince(originNs, span))
  if (unreadable.some(({ fromMs, toMs }) => fromMs < healMs && toMs > faultMs))
    return { behavior: 'untested', reason: 'the effects could not be looked up during the fault' }

  // A restart has no hold, so its effects may be due only after it.
  const endMs = observed.fault?.momentary ? Infinity : healMs
  const all = waitsOf(observed, originNs, write.during)
  const waits = all.slice(0, sampleSize.min)
  const countLate = (limitMs: number) =>
    waits.filter((wait) => Math.min(wait.absentMs, endMs) > wait.fromMs + limitMs).length
  const done = waits.filter(({ toMs }) => toMs < endMs)
  const late = countLate(withinMs)
  if (late > 0) {
    const reason = `${late} of ${waits.length} effects did not appear within ${formatMs(withinMs)}`
    // A worker may be busy with a backlog from before the fault.
    const backlog = waitsOf(observed, originNs, write.before).filter(
      ({ absentMs }) => absentMs > faultMs + withinMs / 2,
    )
    if (![...backlog, ...all].some(({ toMs }) => toMs < endMs))
      return { behavior: 'hangs', range: ['hangs', 'hangs'], reason }
    return { behavior: 'slow', range: [done.length === waits.length ? 'ok' : 'slow', 'slow'], reason }
  }
  if (done.length < sampleSize.min)
    return { behavior: 'unknown', reason: 'too few effects were found or overdue before the heal' }
  const reason = `${done.length} effects appeared in time`
  return { behavior: 'ok', range: ['ok', countLate(withinMs / 2) > 0 ? 'slow' : 'ok'], reason }
}

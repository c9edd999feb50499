// Finds the operations of a period without scanning the whole drill, which would be slow if done for every incident.
import type { Span } from '#schema/nanoseconds.ts'
import { memoize } from '#util/memoize.ts'
import { firstAbove, firstAtOrAbove, runningMaximum } from '../sorted.ts'

type Timed = Readonly<Record<'intendedMs' | 'sentMs' | 'doneMs', number>>

const startOf = ({ intendedMs, sentMs, doneMs }: Timed): number => Math.min(intendedMs, sentMs, doneMs)
const endOf = ({ intendedMs, sentMs, doneMs }: Timed): number => Math.max(intendedMs, sentMs, doneMs)

const indexOf = memoize((operations: readonly Timed[]) => {
  const startsMs = Float64Array.from(operations, startOf)
  const positions = Uint32Array.from(operations.keys()).sort((left, right) => startsMs[left]! - startsMs[right]!)
  const latestEndsMs = runningMaximum(Array.from(positions, (position) => endOf(operations[position]!)))
  return { positions, startsMs: startsMs.sort(), latestEndsMs }
})

/**
 * The operations that were scheduled or in flight at some time in the span, including its ends, in their original order.
 * @param operations a list that outlives the call, because the first call indexes it
 */
export function inFlightDuring<Sent extends Timed>(
  operations: readonly Sent[],
  { fromMs, toMs }: Span,
): readonly Sent[] {
  const { positions, startsMs, latestEndsMs } = indexOf(operations)
  const candidates = positions.slice(firstAtOrAbove(latestEndsMs, fromMs), firstAbove(startsMs, toMs)).sort()
  return Array.from(candidates, (position) => operations[position]!).filter((operation) => endOf(operation) >= fromMs)
}

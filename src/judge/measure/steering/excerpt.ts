// Selects the part of the load that shows one change of the steering, so that its cost does not grow with the drill.
import type { Span } from '#schema/nanoseconds.ts'
import { memoize } from '#util/memoize.ts'
import { inFlightDuring } from '../history/in-flight.ts'
import type { ClientOperation } from '../history/operations.ts'
import { firstIndex } from '../sorted.ts'

/** The positions of the operations of each client, by their kind and outcome. */
const streamsOf = memoize((operations: readonly ClientOperation[]) => {
  const streams = Map.groupBy(operations.keys(), (position) => {
    const { area, population, group, kind, outcome } = operations[position]!
    return [area, population, group, kind, outcome].join()
  })
  return [...streams.values()]
})

/**
 * The operations of the span, in their original order. It also includes each client's last operations before the span,
 * and its first ones after it, which show the region that served the client then.
 * @param operations those of each area must be in scheduled order
 */
export function excerptOf(operations: readonly ClientOperation[], { fromMs, toMs }: Span): readonly ClientOperation[] {
  const pending = inFlightDuring(operations, { fromMs, toMs: fromMs })
  const sinceMs = pending.reduce((earliestMs, { intendedMs }) => Math.min(earliestMs, intendedMs), fromMs)
  const positions = streamsOf(operations).flatMap((stream) => {
    const scheduledMs = (index: number): number => operations[stream[index]!]!.intendedMs
    const first = firstIndex(stream.length, (index) => scheduledMs(index) >= sinceMs)
    const end = firstIndex(stream.length, (index) => scheduledMs(index) > toMs)
    return stream.slice(Math.max(0, first - 1), end + 1)
  })
  return positions.sort((left, right) => left - right).map((position) => operations[position]!)
}

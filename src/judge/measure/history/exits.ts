// The containers that exited without a command or a fault to explain it.
import { containerExit, type FaultRecord } from '#schema/journal/journal.ts'
import type { DrillRecord } from '../record.ts'

/** In chronological order. */
export function exitsOf({ events }: Pick<DrillRecord, 'events'>) {
  return events.flatMap(({ source, kind, detail, atNs }) => {
    const exit = source === 'harness' && kind === 'container-died' ? containerExit.safeParse(detail).data : undefined
    return exit === undefined ? [] : { ...exit, atNs }
  })
}

/** The exits from a fault's first effect until its heal began. */
export function exitsDuring(record: DrillRecord, { firstNs, healBeganNs }: FaultRecord): ReturnType<typeof exitsOf> {
  const untilNs = BigInt(healBeganNs ?? record.endNs)
  return exitsOf(record).filter(({ atNs }) => BigInt(atNs) >= BigInt(firstNs) && BigInt(atNs) < untilNs)
}

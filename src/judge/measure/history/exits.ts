// The containers that exited without a command or a fault to explain it.
import { containerExit, type FaultRecord } from '#schema/journal/journal.ts'
import type { DrillRecord } from '../record.ts'

/** The exits of containers, in chronological order. */
export function exitsOf({ events }: Pick<DrillRecord, 'events'>) {
  return events.flatMap(({ source, kind, detail, atNs }) => {
    const exit = source === 'harness' && kind === 'container-died' ? containerExit.safeParse(detail).data : undefined
    return exit === undefined ? [] : { ...exit, atNs }
  })
}

/**
 * The exits from the start of a fault until its heal began. After a crash, the period lasts until the next fault,
 * because an app may also exit when the killed dependency returns.
 */
export function exitsDuring(record: DrillRecord, fault: FaultRecord): ReturnType<typeof exitsOf> {
  const firstNs = BigInt(fault.firstNs)
  const nextNs = record.faults.find((other) => BigInt(other.firstNs) > firstNs)?.firstNs
  const untilNs = BigInt((fault.crash === undefined ? fault.healBeganNs : nextNs) ?? record.endNs)
  return exitsOf(record).filter(({ atNs }) => BigInt(atNs) >= firstNs && BigInt(atNs) < untilNs)
}

// Finds the periods in which the load could not have noticed an outage.
import { isLate, type Span } from './collected.ts'
import { nanoseconds, type DrillFiles, type Op } from './files.ts'

const isDropped = (op: Op): boolean => op.shed && op.hasBackedOff !== true

function pausesAmong(operations: readonly Op[], isPaused: (op: Op) => boolean, finals: readonly Op[]): Span[] {
  const spans: Span[] = []
  let first: Op | undefined
  for (const [index, op] of operations.entries()) {
    if (!isPaused(op)) continue
    first ??= op
    const next = operations[index + 1]
    if (next !== undefined && isPaused(next)) continue
    const to = op.started ?? op.intended
    if (to - first.intended > 1e9)
      spans.push({ from: first.intended, to: isDropped(op) && finals.includes(op) ? Infinity : to })
    first = undefined
  }
  return spans
}

/** The end of the area's last pause that began before `horizon`; -Infinity if there is none. */
export function lastPauseEnd({ record }: DrillFiles, all: readonly Op[], area: string, horizon: number): number {
  const own = all.filter((op) => op.area === area && !op.isProbe)
  const kinds = [own.filter((op) => op.isWrite), own.filter((op) => !op.isWrite)]
  const finals = kinds.flatMap((operations) => operations.slice(-1))
  const pauses = [
    ...pausesAmong(own, (op) => isDropped(op) || isLate(op), finals),
    ...kinds.flatMap((operations) => pausesAmong(operations, isDropped, finals)),
  ]
  for (const { part, kind, fromNs, toNs, ms = 0 } of record.stalls) {
    const from = nanoseconds(fromNs, BigInt(record.originNs))
    const length = Math.max(ms * 1e6, nanoseconds(toNs, BigInt(fromNs)))
    if (part === 'machine' && kind !== 'clock-step' && length > 1e9) pauses.push({ from, to: from + length })
  }
  return Math.max(...pauses.filter(({ from }) => from < horizon).map(({ to }) => to))
}

// Without epochs, finds the time at which an incident first interrupted writes.
import { healsAfter, inEffectNs, type Cause } from './causes.ts'
import { isAck, sentOf, type Op, type RecordFile } from './files.ts'
import { isFailedOrSlow, type Thresholds } from './restored.ts'

interface InterruptionQuery {
  readonly record: RecordFile
  /** Without excluded operations. */
  readonly operations: readonly Op[]
  readonly causes: readonly Cause[]
  readonly thresholds: Thresholds
  readonly loadEnd: number
}

/** Returns Infinity if there was no interruption. */
export function firstInterruption(cause: Cause, query: InterruptionQuery): number {
  if (cause.isTakeover) return cause.t0
  const { record, operations, causes, thresholds, loadEnd } = query
  const writes = operations.filter((op) => op.isWrite && !op.shed).sort((left, right) => sentOf(left) - sentOf(right))
  const acks = writes.filter((op) => isAck(op)).sort((left, right) => left.done - right.done)
  const latencies = acks.map(({ sent, done }) => done - sent).sort((left, right) => left - right)
  const minimum = Math.max(500e6, 2 * (latencies[Math.ceil(latencies.length / 2) - 1] ?? 0))
  const served = acks.find(({ sent }) => sent > cause.applied)?.done ?? Infinity
  const until = Math.min(
    cause.applied + inEffectNs,
    ...healsAfter(record, cause),
    causes.find(({ t0 }) => t0 > served)?.t0 ?? Infinity,
  )
  const starts = [cause.t0, ...acks.map(({ done }) => done).filter((at) => at > cause.t0)]
  const start = starts.find((from, index) => {
    const to = starts[index + 1] ?? loadEnd
    if (to - from < minimum) return false
    const sent = writes.filter((op) => sentOf(op) > from && sentOf(op) <= to)
    if (sent[0] === undefined || sentOf(sent[0]) + minimum > Math.min(to, until)) return false
    return from <= cause.applied + 3e9 || sent.some((op) => isFailedOrSlow(op, thresholds))
  })
  return start ?? Infinity
}

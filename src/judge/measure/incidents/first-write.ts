// Finds the first write after an incident: the first ack in a new epoch or, without epochs, after an interruption.
import { memoize } from '#util/memoize.ts'
import { policy } from '../../policy.ts'
import { measuredTiming, type Timing } from '../timing.ts'
import { epochOf, isAcked, isBadOperation, type AckedWrite, type ClientOperation } from '../history/operations.ts'
import { findFrom, firstAbove, firstAfter } from '../sorted.ts'
import type { Cause } from './causes.ts'
import type { MeasurementContext, Writes } from './context.ts'
import { percentile } from './windows.ts'

export interface IncidentScope extends Pick<Cause, 't0Ms' | 'lastMs'> {
  /** Start of the incident's first new epoch or of its interruption; Infinity if there is none. */
  readonly changedMs: number
  /** Whether an ack shows that writes work again after that change. */
  readonly isNew: (ack: AckedWrite) => boolean
}

export interface FirstWrite {
  readonly timing: Timing
  readonly ack: AckedWrite
}

/** Returns null if no write sent after t0 received a new ack by `untilMs`. */
export function firstWrite(
  { acks, sent }: Writes,
  { t0Ms, isNew }: Pick<IncidentScope, 't0Ms' | 'isNew'>,
  untilMs = Number.POSITIVE_INFINITY,
): FirstWrite | null {
  // Skip writes acked by t0, because they were necessarily sent before it.
  const ack = findFrom(
    acks,
    firstAfter(acks, t0Ms, ({ doneMs }) => doneMs),
    (candidate) => candidate.doneMs > untilMs || (isNew(candidate) && candidate.sentMs > t0Ms),
  )
  if (ack === undefined || ack.doneMs > untilMs) return null
  // The last earlier write without a new ack gives the lower bound.
  const sentMsOf = ({ sentMs }: ClientOperation): number => sentMs
  const before = sent
    .slice(firstAfter(sent, t0Ms, sentMsOf), firstAfter(sent, ack.sentMs, sentMsOf))
    .findLast((operation) => operation.sentMs < ack.sentMs && !(isAcked(operation) && isNew(operation)))
  const beforeMs = before?.sentMs ?? t0Ms
  const ms = ack.doneMs - t0Ms
  return { ack, timing: measuredTiming(ms, beforeMs - t0Ms, ms) }
}

/** Returns the t0 of the first cause that began after `served` was acked. Later changes belong to that cause. */
function nextCauseMs({ causes }: MeasurementContext, served: FirstWrite | null): number {
  return causes.find(({ t0Ms }) => served !== null && t0Ms > served.ack.doneMs)?.t0Ms ?? Number.POSITIVE_INFINITY
}

const lastAckOfEachEpoch = memoize((acks: readonly AckedWrite[]): readonly AckedWrite[] => [
  ...new Map(acks.map((ack) => [epochOf(ack), ack])).values(),
])

function scopeByEpoch(context: MeasurementContext, { t0Ms, lastMs }: Cause): IncidentScope {
  const { epochs, writes } = context
  const epochAt = (atMs: number): number => epochs[firstAfter(epochs, atMs, ({ fromMs }) => fromMs) - 1]?.epoch ?? 0
  const current = epochAt(t0Ms)
  const isOld = (ack: AckedWrite): boolean => epochOf(ack) <= current
  const lastOldMs = Math.max(
    ...lastAckOfEachEpoch(writes().acks)
      .filter(isOld)
      .map(({ doneMs }) => doneMs),
  )
  const asBefore = firstWrite(writes(), { t0Ms, isNew: isOld }, lastOldMs)
  const own = epochAt(nextCauseMs(context, asBefore))
  const isInterrupted =
    own > current &&
    !lastAckOfEachEpoch(context.acks)
      .map(epochOf)
      .some((epoch) => epoch > current && epoch <= own)
  const newest = isInterrupted ? Number.POSITIVE_INFINITY : own
  const isNew = ({ epoch }: Pick<AckedWrite, 'epoch'>): boolean => epoch !== null && epoch > current && epoch <= newest
  return { t0Ms, lastMs, isNew, changedMs: epochs.find(isNew)?.fromMs ?? Number.POSITIVE_INFINITY }
}

const medianLatencyMs = memoize(
  ({ acks }: Writes): number =>
    percentile(
      acks.map(({ sentMs, doneMs }) => doneMs - sentMs),
      0.5,
    ) ?? 0,
)

/** Writes can succeed after t0, until the fault takes effect. Returns the time at which they stopped, or Infinity. */
function interruptionMs(context: MeasurementContext, { t0Ms, lastMs, widthMs }: Cause): number {
  const { endsMs, load, thresholds } = context
  const writes = context.writes()
  const minWaitMs = Math.max(policy.minInterruptionMs, policy.interruptionLatencyFactor * medianLatencyMs(writes))
  const appliedMs = lastMs + widthMs
  const untilMs = Math.min(
    appliedMs + policy.stableRecoveryMs,
    nextCauseMs(context, firstWrite(writes, { t0Ms: appliedMs, isNew: () => true })),
    ...endsMs.filter((at) => at >= lastMs + policy.windowMs),
  )
  const sentAfter = (ms: number): number => firstAfter(writes.sent, ms, ({ sentMs }) => sentMs)
  // An interruption must begin by `untilMs`, so only the first ack after that time is needed, as the end of one.
  const points = [t0Ms, ...writes.ackMs.slice(firstAbove(writes.ackMs, t0Ms), firstAbove(writes.ackMs, untilMs) + 1)]
  const found = points.find((fromMs, index) => {
    const toMs = points[index + 1] ?? load.toMs
    const first = writes.sent[sentAfter(fromMs)]
    if (first === undefined || first.sentMs + minWaitMs > Math.min(toMs, untilMs)) return false
    const waiting = writes.sent.slice(sentAfter(fromMs), sentAfter(toMs))
    return (
      fromMs <= appliedMs + policy.windowMs || waiting.some((operation) => isBadOperation(operation, thresholds.p99Ms))
    )
  })
  return found ?? Number.POSITIVE_INFINITY
}

export function incidentScope(context: MeasurementContext, cause: Cause): IncidentScope {
  if (context.stack.hasEpochs) return scopeByEpoch(context, cause)
  const changedMs = cause.isTakeover ? cause.t0Ms : interruptionMs(context, cause)
  return { t0Ms: cause.t0Ms, lastMs: cause.lastMs, changedMs, isNew: ({ doneMs }) => doneMs > changedMs }
}

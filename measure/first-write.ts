// First-write RTO: the time from the start of an incident (t0) until a write sent after t0 is acked in a new epoch.
import type { AckedWrite, ClientOperation } from './history.ts'
import { firstAfter } from './sorted.ts'
import { measuredTiming, type Timing } from '#runbook/timing.ts'

export interface FirstWrite {
  readonly timing: Timing
  readonly ack: AckedWrite
}

/**
 * @param acks acknowledged writes of one or all client areas, sorted by completion time
 * @param writes all sent writes of the same areas, sorted by send time
 * @param isNew whether an epoch was started by this incident
 * @returns null if no such write was acked by `untilMs`
 */
export function firstWrite(
  acks: readonly AckedWrite[],
  writes: readonly ClientOperation[],
  {
    t0Ms,
    untilMs,
    isNew,
  }: { readonly t0Ms: number; readonly untilMs: number; readonly isNew: (epoch: number) => boolean },
): FirstWrite | null {
  // Skip writes acked by t0, because they were necessarily sent before it.
  const ack = acks
    .slice(firstAfter(acks, t0Ms, ({ doneMs }) => doneMs))
    .find((each) => each.doneMs > untilMs || (isNew(each.epoch) && each.sentMs > t0Ms))
  if (ack === undefined || ack.doneMs > untilMs) return null
  // The last earlier write that was not acked in a new epoch gives the lower bound.
  const sentMsOf = ({ sentMs }: ClientOperation): number => sentMs
  const before = writes
    .slice(firstAfter(writes, t0Ms, sentMsOf), firstAfter(writes, ack.sentMs, sentMsOf))
    .findLast(
      (each) => each.sentMs < ack.sentMs && !(each.outcome === 'ok' && each.epoch !== null && isNew(each.epoch)),
    )
  const beforeMs = before?.sentMs ?? t0Ms
  const ms = ack.doneMs - t0Ms
  return { ack, timing: measuredTiming(ms, beforeMs - t0Ms, ms) }
}

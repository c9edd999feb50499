// Split brain: writes that were sent after the first ack of an epoch and yet were acked under a lower one.
import type { AckedWrite } from './history.ts'

export interface SplitBrain {
  readonly count: number
  /** Time between the first and the last split-brain ack. */
  readonly ms: number
  /** Sorted by completion time. */
  readonly acks: readonly AckedWrite[]
}

/** A write sent before the new epoch's first ack does not count, because its response may simply have been delayed. */
function splitAcks(acks: readonly AckedWrite[]): readonly AckedWrite[] {
  const firstAckOf = new Map<number, number>()
  for (const ack of acks)
    firstAckOf.set(ack.epoch, Math.min(ack.doneMs, firstAckOf.get(ack.epoch) ?? Number.POSITIVE_INFINITY))
  const firstAcks = [...firstAckOf]
  return acks.filter((ack) => firstAcks.some(([epoch, firstMs]) => epoch > ack.epoch && firstMs < ack.sentMs))
}

export function splitBrain(acks: readonly AckedWrite[]): SplitBrain {
  const split = splitAcks(acks).toSorted((left, right) => left.doneMs - right.doneMs)
  return { count: split.length, ms: (split.at(-1)?.doneMs ?? 0) - (split[0]?.doneMs ?? 0), acks: split }
}

/** Epochs under which more than one region acknowledged writes; must be none. */
export function sharedEpochs(acks: readonly AckedWrite[]): readonly number[] {
  const regionsOf = new Map<number, Set<string>>()
  for (const ack of acks) {
    if (ack.region === null) continue
    regionsOf.set(ack.epoch, (regionsOf.get(ack.epoch) ?? new Set()).add(ack.region))
  }
  return [...regionsOf].filter(([, regions]) => regions.size > 1).map(([epoch]) => epoch)
}

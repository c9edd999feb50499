// Split brain: writes that an old primary acknowledged although they were sent after its successor's first ack, or
// that only some of several remaining primaries have.
import { policy } from '../../policy.ts'
import type { History } from '../history/history.ts'
import { type AckedWrite, epochOf } from '../history/operations.ts'
import type { Cause } from '../incidents/causes.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import { firstAfter, increasing } from '../sorted.ts'
import { promotionTimes } from './roles.ts'

/**
 * The acks of an old epoch for writes that were sent after the new epoch's first ack. An earlier write does not count,
 * because its response may simply have been delayed.
 * @param acks in order of completion
 */
export function supersededAcks(acks: readonly AckedWrite[]): readonly AckedWrite[] {
  const firstAcks = increasing(acks, epochOf)
  return acks.filter((ack) => {
    const successor = firstAcks[firstAfter(firstAcks, epochOf(ack), epochOf)]
    return successor !== undefined && successor.doneMs < ack.sentMs
  })
}

/**
 * The longest chain of writes that alternates between lost and surviving, where each write was sent after the previous
 * one was acknowledged.
 */
function alternation(acks: readonly AckedWrite[], lost: ReadonlySet<AckedWrite>): readonly AckedWrite[] {
  const chain: AckedWrite[] = []
  for (const ack of acks) {
    const isNext = ack.sentMs > (chain.at(-1)?.doneMs ?? Number.NEGATIVE_INFINITY)
    if (isNext && lost.has(ack) === (chain.length % 2 === 0)) chain.push(ack)
  }
  return chain
}

/**
 * The acks that prove a split brain. A single primary loses only the tail of its log, so each lost write in a chain of
 * alternately lost and surviving writes would need a separate rollback. If the chain has more lost writes than there
 * can have been rollbacks, two primaries were accepting writes.
 */
function provenAcks(
  context: MeasurementContext,
  { t0Ms }: Cause,
  writes: readonly AckedWrite[],
): readonly AckedWrite[] {
  const { acks, causes, record } = context
  const untilMs = causes.find((cause) => cause.t0Ms > (writes.at(-1)?.doneMs ?? t0Ms))?.t0Ms ?? Number.POSITIVE_INFINITY
  const promotions = promotionTimes(record).filter((atMs) => atMs > t0Ms && atMs < untilMs).length
  const allLost = new Set(context.lost)
  const sinceT0 = writes.filter(({ sentMs }) => sentMs > t0Ms)
  return [...Map.groupBy(sinceT0, ({ node }) => node)].flatMap(([node, nodeAcks]) => {
    // Without evidence of a second server, this may be one server that drops writes.
    if (node === null && promotions === 0) return []
    const lost = new Set(nodeAcks)
    const isRival = (ack: AckedWrite): boolean => !allLost.has(ack) && (node === null || (ack.node ?? node) !== node)
    const chain = alternation(
      acks.filter((ack) => lost.has(ack) || isRival(ack)),
      lost,
    )
    const [, successor] = chain
    if (successor === undefined || Math.ceil(chain.length / 2) <= Math.max(policy.maxUnexplainedRollbacks, promotions))
      return []
    return nodeAcks.filter(({ sentMs }) => sentMs > successor.doneMs)
  })
}

/** For each primary that was read separately, the acked writes that it has and another one lacks. */
export function acksBySide({ record, acks }: History): readonly (readonly [string, readonly AckedWrite[]])[] {
  const sides = [...(record.finalReads.sides ?? [])]
  const disputed = acks.filter(({ key }) => sides.some(([, keys]) => keys?.has(key) === false))
  return sides.flatMap(([name, keys]) => (keys ? [[name, disputed.filter(({ key }) => keys.has(key))] as const] : []))
}

/**
 * Returns the acks of a split brain, sorted by completion time. Without epochs, the absence of a split brain cannot be
 * proven, so the result is null instead of empty.
 */
export function splitBrain(context: MeasurementContext): readonly AckedWrite[] | null {
  const { stack, acks, lostByCause } = context
  if (stack.hasEpochs) return supersededAcks(acks)
  const diverged = new Set(acksBySide(context).flatMap(([, sideAcks]) => sideAcks))
  if (diverged.size > 0) return acks.filter((ack) => diverged.has(ack))
  if (!stack.hasPrimary) return null
  const proven = [...lostByCause].flatMap(([cause, writes]) =>
    cause === null ? [] : provenAcks(context, cause, writes),
  )
  return proven.length === 0 ? null : proven.toSorted((left, right) => left.doneMs - right.doneMs)
}

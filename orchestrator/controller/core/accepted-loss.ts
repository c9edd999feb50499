// Promotion after the loss of too many disks, which requires an operator's consent (contributing/safety.md#lost-disks).
import { replyToOperator } from './attempt.ts'
import { type Fence, fenceByAcceptedLoss } from './evidence.ts'
import { timings } from './settings.ts'
import { announce, type Move, type State, type Transition } from './state.ts'

type Fencing = Extract<Move, { phase: 'fencing' }>

export const isRestoreRequested = ({ goal }: Fencing): boolean => goal.kind === 'failover' && goal.restore === true

/** The consent covers only the lost disks, so every node must have promised and every intact one reported its position. */
export function isLossAccepted({ settings }: State, move: Fencing, now: number): boolean {
  const { goal, promised, lost, awaitingPosition } = move
  if (goal.kind !== 'failover' || !goal.acceptDataLoss || lost.length === 0 || awaitingPosition.length > 0) return false
  return now - move.sinceMs > timings.lastPrimaryMs && settings.regions.every((region) => promised.includes(region))
}

/** The last resort if no lossless fence exists. A requested restore must have finished. */
export function acceptedFence(state: State, move: Fencing, now: number): Fence | null {
  if (!isLossAccepted(state, move, now)) return null
  const { claim, promised, promises, empties } = move
  const needsRestore = isRestoreRequested(move)
  // A restore in an earlier epoch may lack WAL that has been archived since.
  const usable = needsRestore ? empties.filter((emptyDisk) => emptyDisk.restoredIn === claim.epoch) : empties
  if (needsRestore && usable.length === 0) return null
  return fenceByAcceptedLoss(claim, state.settings.regions, promised, [...promises, ...usable])
}

/** Reports that lost disks prevent a majority, so that an operator must intervene. */
export function reportStuck(transition: Transition, move: Fencing): void {
  const { settings } = transition.state
  const isAnswered = settings.regions.every((region) => move.promised.includes(region))
  const { lost, awaitingPosition, refused, sinceMs } = move
  const isEarly = transition.now - sinceMs < timings.lastPrimaryMs
  const isStarting = awaitingPosition.some((waiter) => transition.now - waiter.sinceMs < timings.recoveryMs)
  if (refused || lost.length === 0 || !isAnswered || isEarly || isStarting) return
  if (isLossAccepted(transition.state, move, transition.now) && isRestoreRequested(move)) return
  const left =
    awaitingPosition.length > 0
      ? `${awaitingPosition.map(({ region }) => region).join(', ')} has its disk, but its Postgres has not started, so its position is unknown`
      : 'the remaining nodes may lack acknowledged writes; use accept-data-loss to continue'
  refusePromotion(transition, move, `no node can be promoted: the disk of ${lost.join(', ')} is lost, and ${left}`)
}

/** Fails the operator's command, which also ends their consent to data loss. */
export function refusePromotion(transition: Transition, move: Fencing, reason: string): void {
  announce(transition, 'refused', reason, move.claim.epoch, { lost: move.lost })
  replyToOperator(transition, move.goal, 'failed', reason)
  const goal = move.goal.kind === 'failover' ? { ...move.goal, acceptDataLoss: false, request: null } : move.goal
  transition.state = { ...transition.state, move: { ...move, goal, refused: true } }
}

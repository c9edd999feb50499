// The promotion phase: sends follow commands to the other nodes while waiting for the promotion to complete.
import type { History } from '#services/shared/reference/epoch.ts'
import { valueForSite } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { endAttempt, yieldToHigherEpoch } from './attempt.ts'
import { diskForCommand } from './disks.ts'
import { promotionFromCommit } from './evidence.ts'
import { needsFollowCommand } from './following.ts'
import { beginLeadership } from './leader.ts'
import type { Failure } from './inputs.ts'
import { timings } from './settings.ts'
import { announce, claimOf, type Move, type Transition } from './state.ts'

type Promoting = Extract<Move, { phase: 'promoting' }>

export function sendDueFollowCommands(transition: Transition): void {
  const { move } = transition.state
  if (move?.phase !== 'promoting') return
  for (const region of transition.state.settings.regions) {
    const current = transition.state.move
    if (current?.phase === 'promoting' && isDue(valueForSite(current.asks, region), transition.now))
      ensureFollowing(transition, current, region)
  }
}

/**
 * A node that has accepted the command gets it again only if needed, for example after a crash or an interrupted
 * rebuild.
 */
function ensureFollowing(transition: Transition, move: Promoting, region: Region): void {
  const following = { region, primary: move.region, epoch: move.fence.claim.epoch }
  if (!move.accepted.includes(region) || needsFollowCommand(transition.state, following, transition.now))
    return sendFollowCommand(transition, move, region)
  const requestSchedule = { ...move.asks, [region]: transition.now + timings.followPaceMs }
  transition.state = { ...transition.state, move: { ...move, asks: requestSchedule } }
}

export function sendFollowCommand(transition: Transition, move: Promoting, region: Region): void {
  if (region === move.region) return
  const disk = diskForCommand(transition.state, region, move.fence.claim.epoch)
  const atMs = disk === null ? transition.now + timings.followRetryMs : null
  transition.state = { ...transition.state, move: { ...move, asks: { ...move.asks, [region]: atMs } } }
  if (disk === null) return
  transition.effects.push({
    kind: 'follow',
    fence: move.fence,
    region,
    disk,
    primary: move.region,
    history: move.history,
  })
}

export function onPromoteReply(
  transition: Transition,
  epoch: number,
  region: Region,
  outcome: { history: History } | Failure,
): void {
  const { move } = transition.state
  if (move?.phase !== 'promoting' || claimOf(move).epoch !== epoch || move.region !== region) return
  if ('history' in outcome) return promoted(transition, move, outcome.history)
  if (outcome.promised === null) {
    announce(
      transition,
      'promotion-unclear',
      `the result of promoting ${region} is unknown (${outcome.reason}); waiting for its heartbeats`,
      epoch,
    )
    return
  }
  if (outcome.promised > epoch) return yieldToHigherEpoch(transition, region, outcome.promised)
  endAttempt(transition, `${region} refused to be promoted: ${outcome.reason}`)
}

/** Detects a completed promotion from the node's heartbeat, in case the reply was lost. */
export function detectPromotion(transition: Transition, region: Region): void {
  const { move } = transition.state
  if (move?.phase !== 'promoting' || move.region !== region) return
  const status = transition.state.agents[region]?.status
  if (status?.state !== 'primary' || !status.epochCommitted || status.promised !== move.fence.claim.epoch) return
  // A heartbeat carries only the latest epochs, so use the full history that was sent to the followers.
  const reported = status.history.at(-1)
  const known = move.history.at(-1)
  if (reported?.epoch === known?.epoch && reported?.startLsn === known?.startLsn)
    promoted(transition, move, move.history)
}

function promoted(transition: Transition, move: Promoting, history: History): void {
  const promotion = promotionFromCommit(move.fence, move.region, history)
  transition.state = { ...transition.state, move: null, attempts: 0 }
  beginLeadership(transition, promotion, move)
}

/** Abandons a stalled move. A live node gets longer, because its first commit may be waiting for a follower's rewind. */
export function superviseMove(transition: Transition): void {
  const { move } = transition.state
  if (move?.phase === 'fencing' && transition.now - move.sinceMs > timings.promotingMs) {
    const { alone } = move.claim
    if (alone === null || move.promised.includes(alone)) return
    endAttempt(
      transition,
      `${alone} committed alone and is unreachable from here; yielding to a controller that can reach it`,
    )
    transition.state = { ...transition.state, notBeforeMs: transition.now + timings.standBackMs }
    return
  }
  if (move?.phase !== 'promoting') return
  const age = transition.now - move.sinceMs
  const view = transition.state.agents[move.region]
  const alive =
    view !== undefined &&
    transition.now - view.receivedMs <= timings.controllerSilentMs &&
    view.status.promised === move.fence.claim.epoch &&
    (view.status.state === 'primary' || view.status.state === 'promoting')
  const silentLimitMs = move.goal.kind === 'first-start' ? timings.firstStartHomeMs : timings.promotingMs
  if (age > (alive ? timings.promotingLongMs : silentLimitMs))
    endAttempt(transition, `${move.region} has not completed its first commit after ${Math.round(age)} ms`)
}

export function isDue(at: number | null, now: number): boolean {
  return at !== null && at <= now
}

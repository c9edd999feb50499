// Keeps the etcd leader out of the primary's region, so that a failover does not wait for an election.
import type { Region } from '#schema/topology/sites.ts'
import { isPair } from '#services/shared/reference/topology.ts'
import { preferredEtcdLeaders } from './candidate.ts'
import { timings } from './settings.ts'
import { announce, type Leadership, type State, type Transition } from './state.ts'

/** Regions that are eligible at the start of an epoch skip the settling period. */
export function initialEligibility(state: State, primary: Region, now: number): Leadership['eligibleSinceMs'] {
  const sinceMs = now - timings.leaderSettleMs
  return Object.fromEntries(preferredEtcdLeaders(state, primary, now).map((region) => [region, sinceMs]))
}

export function placeEtcdLeader(transition: Transition): void {
  const { leadership, etcdLeader } = transition.state
  if (leadership === null || transition.state.settings.leaderAvoids === null) return
  const primary = leadership.promotion.region
  const eligible = preferredEtcdLeaders(transition.state, primary, transition.now)
  const eligibleSinceMs = updated(leadership.eligibleSinceMs, eligible, transition.now)
  if (eligibleSinceMs !== leadership.eligibleSinceMs)
    transition.state = { ...transition.state, leadership: { ...leadership, eligibleSinceMs } }
  if (etcdLeader === null || !transition.state.etcdReachable || transition.state.move !== null) return
  if (transition.now - leadership.leaderMoveMs < timings.leaderMovePaceMs) return
  const to = eligible.find(
    (region) => transition.now - (eligibleSinceMs[region] ?? transition.now) >= timings.leaderSettleMs,
  )
  if (to === undefined || to === etcdLeader) return
  // The etcd leader is already in a better region, which has only just become reachable again.
  if (eligible.includes(etcdLeader) && eligible.indexOf(etcdLeader) < eligible.indexOf(to)) return
  // Stay on the witness even if its controller is down. Elsewhere, one broken link could cut the primary off from etcd.
  const { regions, commit } = transition.state.settings
  if (isPair(regions, commit) && !regions.includes(etcdLeader)) return
  const reason = `Moving the etcd leader from ${etcdLeader} to ${to} to avoid an election during a failover`
  announce(transition, 'move-leader', reason, leadership.promotion.fence.claim.epoch, { from: etcdLeader, to })
  transition.effects.push({ kind: 'move-leader', promotion: leadership.promotion, from: etcdLeader, to })
  transition.state = {
    ...transition.state,
    leadership: { ...leadership, eligibleSinceMs, leaderMoveMs: transition.now },
  }
}

function updated(
  before: Leadership['eligibleSinceMs'],
  eligible: readonly Region[],
  now: number,
): Leadership['eligibleSinceMs'] {
  const isSame =
    eligible.length === Object.keys(before).length && eligible.every((region) => before[region] !== undefined)
  return isSame ? before : Object.fromEntries(eligible.map((region) => [region, before[region] ?? now]))
}

// What the owner of the epoch does in this run: permits, write region, late followers, the record, etcd's leader.
import type { FollowReply } from '#protocol/agent.ts'
import type { EpochRecord } from '#protocol/epoch.ts'
import { tableOf, valueOf } from '#protocol/layout.ts'
import type { PermitRequest } from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import type { Promotion } from './evidence.ts'
import type { Failure, SwapOutcome } from './inputs.ts'
import { answerGoal } from './attempt.ts'
import { diskToOrder, isFit } from './disks.ts'
import { follows, strays } from './following.ts'
import { liftFences } from './lifting.ts'
import { ableAtOnce, placeLeader } from './leader-placement.ts'
import { firstPairing, supervisePairing } from './pairing.ts'
import { provision } from './provisioning.ts'
import { timings } from './settings.ts'
import { announce, type Hold, type Move, type State, type Turn } from './state.ts'

const never = Number.NEGATIVE_INFINITY

/** First commit done: permit and write region at once, the record by compare-and-swap beside them. */
export function beginHold(turn: Turn, promotion: Promotion, move: Extract<Move, { phase: 'promoting' }>): void {
  const { claim } = promotion.fence
  const asked = tableOf(turn.state.settings.regions, (region) =>
    valueOf(move.asks, region) === null || move.accepted.includes(region) ? turn.now : never,
  )
  const goal = move.goal
  const hold: Hold = {
    promotion,
    goal,
    revision: move.alone?.revision ?? claim.revision,
    active: false,
    activating: false,
    sinceMs: turn.now,
    steered: false,
    permitMs: never,
    nextPermitMs: turn.now,
    permitRequest: null,
    writeRegionMs: never,
    leaderMoveMs: turn.now,
    ableSinceMs: ableAtOnce(turn.state, promotion.region, turn.now),
    reattachMs: turn.now,
    followMs: asked,
    consistent: [],
    unfenceMs: turn.now,
    pairing: firstPairing(move.alone, turn.now),
    provisioning: { askedMs: never, stage: null },
  }
  turn.state = { ...turn.state, hold }
  announce(
    turn,
    'promoted',
    `The first commit of epoch ${claim.epoch} on ${promotion.region} has its quorum`,
    claim.epoch,
    { region: promotion.region },
  )
  renew(turn)
  provision(turn)
  activate(turn)
  turn.effects.push({ kind: 'heartbeat' })
}

/** The epoch is not ours any more. Its holder key goes once the last permit has run out. */
export function dropHold(turn: Turn, why: string): void {
  const { hold } = turn.state
  if (hold === null) return
  const { epoch } = hold.promotion.fence.claim
  const atMs = Math.max(turn.now, hold.permitMs + timings.permitValidMs)
  turn.state = { ...turn.state, hold: null, releases: [...turn.state.releases, { epoch, atMs }] }
  announce(turn, 'deposed', `Epoch ${epoch} is no longer carried here: ${why}`, epoch)
  answerGoal(turn, hold.goal, hold.steered, why)
  turn.effects.push({ kind: 'heartbeat' })
}

function activate(turn: Turn): void {
  const { hold } = turn.state
  if (hold === null || hold.active || hold.activating) return
  const { promotion } = hold
  const { settings } = turn.state
  const record: EpochRecord = {
    epoch: promotion.fence.claim.epoch,
    owner: settings.region,
    incarnation: settings.incarnation,
    state: 'active',
    primary: promotion.region,
    previous: turn.state.record?.record?.previous ?? null,
    history: [...promotion.history],
    // Each epoch of a pair begins so.
    alone: hold.pairing === null ? null : promotion.region,
  }
  turn.state = { ...turn.state, hold: { ...hold, activating: true } }
  turn.effects.push({ kind: 'activate', promotion, record, expectRevision: hold.revision })
}

export function onActivateReply(turn: Turn, epoch: number, outcome: SwapOutcome): void {
  const { hold } = turn.state
  if (hold === null || hold.promotion.fence.claim.epoch !== epoch) return
  if (outcome.result === 'won') {
    turn.state = { ...turn.state, hold: { ...hold, active: true, activating: false, revision: outcome.revision } }
    announce(turn, 'active', `The record says that ${hold.promotion.region} is primary in epoch ${epoch}`, epoch)
  } else {
    // Lost or unknown: the next read tells, since nobody else writes this epoch's record.
    turn.state = { ...turn.state, hold: { ...hold, activating: false } }
  }
  turn.effects.push({ kind: 'read-record' })
}

/** A read of the record: is the epoch still ours? Called after the view was replaced. */
export function confirmHold(turn: Turn): void {
  const { hold, record: view } = turn.state
  if (hold === null || view === null) return
  const { claim } = hold.promotion.fence
  const record = view.record
  if (record === null || record.epoch < claim.epoch) return
  if (record.epoch > claim.epoch) return dropHold(turn, `${record.owner} took epoch ${record.epoch}`)
  const active = record.state === 'active'
  if (hold.activating && !active) return
  turn.state = { ...turn.state, hold: { ...hold, active, revision: view.revision } }
  if (!active) activate(turn)
}

/**
 * A permit may be sent only so early after a lease renewal that it ends before the lease can, and only while this epoch's holder
 * key hangs on that lease.
 */
export function mayPermit(state: State, now: number): boolean {
  const { lease, record } = state
  if (lease === null || now - lease.sentMs > timings.leaseTtlMs - timings.permitValidMs) return false
  return record !== null && now - record.askedMs <= timings.recordFreshMs && holderKeyStands(state)
}

function holderKeyStands(state: State): boolean {
  const epoch = state.hold?.promotion.fence.claim.epoch
  return state.record?.holders.some((each) => each.epoch === epoch && each.leaseId === state.lease?.id) ?? false
}

/** A lease that ran out took the holder key with it: hang it on the new one, if the record is still ours. */
function reattach(turn: Turn): void {
  const { hold, lease, record } = turn.state
  if (hold === null || lease === null || record === null || !turn.state.etcdReachable || holderKeyStands(turn.state))
    return
  if (record.record?.epoch !== hold.promotion.fence.claim.epoch || turn.now - hold.reattachMs < timings.permitRenewMs)
    return
  turn.state = { ...turn.state, hold: { ...hold, reattachMs: turn.now } }
  turn.effects.push({ kind: 'attach-holder', promotion: hold.promotion, revision: record.revision })
}

/** On each tick: what is due. */
export function supervise(turn: Turn): void {
  release(turn)
  if (turn.state.hold === null) return
  reattach(turn)
  renew(turn)
  provision(turn)
  retryActivate(turn)
  followLate(turn)
  unfence(turn)
  supervisePairing(turn)
  placeLeader(turn)
}

function release(turn: Turn): void {
  const due = turn.state.releases.filter((each) => each.atMs <= turn.now)
  if (due.length === 0) return
  for (const each of due) turn.effects.push({ kind: 'release-holder', epoch: each.epoch })
  turn.state = { ...turn.state, releases: turn.state.releases.filter((each) => each.atMs > turn.now) }
}

function renew(turn: Turn): void {
  const { hold } = turn.state
  if (hold === null) return
  renewPermit(turn, hold)
  const repeatMs = hold.steered ? timings.writeRegionRepeatMs : timings.permitRenewMs
  if (turn.now - hold.writeRegionMs < repeatMs) return
  turn.effects.push({ kind: 'write-region', promotion: hold.promotion })
  turn.state = { ...turn.state, hold: { ...(turn.state.hold ?? hold), writeRegionMs: turn.now } }
}

/**
 * A permit ends on this clock `permitValidMs` from now. The app counts it from its own request on, by its own clock: so it is given for
 * as much longer as the request is here already, less the drift, and ends in time whatever the two clocks show. A request that was long
 * on its way only makes it end sooner.
 */
function renewPermit(turn: Turn, hold: Hold): void {
  const { now } = turn
  const { promotion, permitRequest: last } = hold
  if (now < hold.nextPermitMs || !mayPermit(turn.state, now)) return
  const nextPermitMs = now + timings.permitRenewMs
  if (last === null || now - last.receivedMs > timings.permitValidMs) {
    turn.effects.push({ kind: 'ask-for-request', promotion })
    turn.state = { ...turn.state, hold: { ...hold, permitRequest: null, nextPermitMs } }
  } else {
    const validForMs = (now + timings.permitValidMs - last.receivedMs) * (1 - timings.clockDrift)
    turn.effects.push({ kind: 'permit', promotion, request: last.request, validForMs })
    turn.state = { ...turn.state, hold: { ...hold, permitMs: now, nextPermitMs } }
  }
}

/**
 * A request that was asked for is answered at once; where the app didn't take a permit (it has restarted) it is asked at once. Else the
 * next permit is given when it is due.
 */
export function onPermitRequest(turn: Turn, epoch: number, request: PermitRequest | null): void {
  const { hold } = turn.state
  if (hold === null || hold.promotion.fence.claim.epoch !== epoch) return
  const wasAsked = hold.permitRequest === null
  const nextPermitMs = wasAsked === (request !== null) ? turn.now : hold.nextPermitMs
  const permitRequest = request === null ? null : { request, receivedMs: turn.now }
  turn.state = { ...turn.state, hold: { ...hold, permitRequest, nextPermitMs } }
  renew(turn)
}

/** An activation whose outcome was unknown is tried again as soon as a read has given the revision. */
function retryActivate(turn: Turn): void {
  const { hold, record } = turn.state
  if (hold === null || hold.active || hold.activating || record === null) return
  if (record.record?.epoch === hold.promotion.fence.claim.epoch && record.askedMs > hold.sinceMs) activate(turn)
}

export function onSteered(turn: Turn, epoch: number, region: Region): void {
  const { hold } = turn.state
  if (hold === null || hold.steered || hold.promotion.fence.claim.epoch !== epoch || hold.promotion.region !== region)
    return
  turn.state = { ...turn.state, hold: { ...hold, steered: true } }
  const reason = `The app of ${region} knows that it is the write region in epoch ${epoch}`
  announce(turn, 'steered', reason, epoch, { region })
  const { goal } = hold
  const asked = goal.kind === 'first-start' ? null : goal.to
  const elsewhere = asked !== null && asked !== region
  answerGoal(
    turn,
    goal,
    !elsewhere,
    elsewhere ? `${region} had the greatest position and was promoted instead of ${asked}` : reason,
  )
}

/** Tell every reachable node that doesn't stream from the primary in this epoch to follow it, at a bounded pace. */
function followLate(turn: Turn): void {
  const { hold } = turn.state
  if (hold === null) return
  const { promotion } = hold
  const { epoch } = promotion.fence.claim
  let next: Hold = hold
  for (const region of turn.state.settings.regions) {
    if (region === promotion.region) continue
    const following = { region, primary: promotion.region, epoch }
    const isWhole = follows(turn.state, following) && isFit(turn.state, region)
    if (isWhole && !next.consistent.includes(region)) {
      announce(turn, 'followed', `${region} streams from ${promotion.region} in epoch ${epoch}`, epoch, { region })
      next = { ...next, consistent: [...next.consistent, region] }
    }
    if (!strays(turn.state, following, turn.now)) continue
    if (turn.now - valueOf(next.followMs, region) < timings.followPaceMs) continue
    const disk = diskToOrder(turn.state, region, epoch)
    if (disk === null) continue
    next = {
      ...next,
      followMs: { ...next.followMs, [region]: turn.now },
      consistent: next.consistent.filter((each) => each !== region),
    }
    turn.effects.push({
      kind: 'follow',
      fence: promotion.fence,
      region,
      disk,
      primary: promotion.region,
      history: promotion.history,
    })
  }
  if (next !== hold) turn.state = { ...turn.state, hold: next }
}

export function onFollowReply(turn: Turn, epoch: number, region: Region, outcome: FollowReply | Failure): void {
  const { move, hold } = turn.state
  const own = move?.phase === 'promoting' ? move.fence.claim.epoch : hold?.promotion.fence.claim.epoch
  if (own !== epoch) return
  if ('way' in outcome) {
    const primary = move?.phase === 'promoting' ? move.region : (hold?.promotion.region ?? region)
    announce(turn, 'follow', `${region} follows ${primary} in epoch ${epoch} by way of ${outcome.way}`, epoch, {
      region,
      way: outcome.way,
    })
    if (move?.phase === 'promoting')
      turn.state = {
        ...turn.state,
        move: {
          ...move,
          accepted: [...new Set([...move.accepted, region])],
          asks: { ...move.asks, [region]: turn.now + timings.followPaceMs },
        },
      }
    return
  }
  if (outcome.promised !== null && outcome.promised > epoch) {
    turn.state = {
      ...turn.state,
      seenEpoch: Math.max(turn.state.seenEpoch, outcome.promised),
      seenEpochMs: turn.now,
    }
    turn.effects.push({ kind: 'read-record' })
    return
  }
  if (move?.phase === 'promoting')
    turn.state = {
      ...turn.state,
      move: { ...move, asks: { ...move.asks, [region]: turn.now + timings.followRetryMs } },
    }
}

function unfence(turn: Turn): void {
  const { hold } = turn.state
  if (hold === null || !liftFences(turn, hold.promotion.fence.claim, hold)) return
  turn.state = { ...turn.state, hold: { ...hold, unfenceMs: turn.now } }
}

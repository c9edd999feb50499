// The control plane's decisions: one pure step from a state and an input to the next state and the effects, in their order.
import type { AgentStatus } from '#protocol/agent.ts'
import { isCold } from '#protocol/patterns/patterns.ts'
import type { Region } from '#protocol/sites.ts'
import { isPair } from '#protocol/topology.ts'
import { isOwnOrphan, mayAct, mayStartFirst, standbyReadyCount } from './candidate.ts'
import type { Effect } from './effects.ts'
import { answerGoal, begin, endAttempt, lastPrimary } from './attempt.ts'
import { onClaimReply } from './claiming.ts'
import { isFit, lostDisks, tellOriginals } from './disks.ts'
import { askPromises, evaluate, forgetPromise, onFenceReply, onPromiseReply } from './fencing.ts'
import { askFollows, noticePromoted, onPromoteReply, superviseMove } from './promoting.ts'
import { suspect, suspectableMs, waitedMs } from './health.ts'
import { confirmHold, onActivateReply, onFollowReply, onPermitRequest, onSteered, supervise } from './holder.ts'
import type { ReceivedController, Input } from './inputs.ts'
import { noteLateness, noteRefutation, timeVote } from './lifeguard.ts'
import { noteFollower, onAloneReply, onConfirmReply } from './pairing.ts'
import { hearWal, learnWal } from './primary-wal.ts'
import { onProvisionReply } from './provisioning.ts'
import { onRestoreReply, restoreRegion } from './restoring.ts'
import {
  onDrainReply,
  onEarlyPromise,
  onPositioned,
  onPrepareReply,
  onSwitchover,
  superviseSwitchover,
} from './switchover.ts'
import { majorityOf, timings } from './settings.ts'
import { announce, type AgentView, claimOf, type Move, ownEpoch, type State, type Turn } from './state.ts'

/** @param now milliseconds of a monotonic clock; never smaller than in the step before */
export function step(
  state: State,
  input: Input,
  now: number,
): { readonly state: State; readonly effects: readonly Effect[] } {
  const turn: Turn = { state, effects: [], now }
  take(turn, input)
  decide(turn)
  return { state: turn.state, effects: turn.effects }
}

function take(turn: Turn, input: Input): void {
  switch (input.kind) {
    case 'tick':
      turn.state = { ...turn.state, tickedMs: turn.now, lateMs: input.lateMs }
      return tick(turn)
    case 'agent-heartbeat':
      onAgentHeartbeat(turn, input.region, input.status)
      return adjustGrace(turn, input)
    case 'controller-heartbeat':
      onControllerHeartbeat(turn, input.heartbeat)
      return adjustGrace(turn, input.heartbeat)
    case 'local':
      turn.state = { ...turn.state, local: input.probes }
      return
    case 'record':
      return onRecord(turn, input)
    case 'record-unreadable':
      if (turn.state.etcdReachable)
        announce(turn, 'etcd-unreachable', `The epoch record can't be read: ${input.reason}`)
      turn.state = { ...turn.state, etcdReachable: false }
      return
    case 'etcd-leader':
      turn.state = { ...turn.state, etcdLeader: input.leader }
      return
    case 'lease':
      turn.state = { ...turn.state, lease: { id: input.leaseId, sentMs: input.sentMs } }
      return
    case 'claim-reply':
      return onClaimReply(turn, input.epoch, input.outcome)
    case 'prepare-reply':
      return onPrepareReply(turn, input.epoch, input.region, input.outcome)
    case 'drain-reply':
      return onDrainReply(turn, input.epoch, input.outcome)
    case 'positioned':
      return onPositioned(turn, input.epoch, input.region, input.reached)
    case 'promise-reply':
      if (turn.state.move?.phase === 'preparing')
        return onEarlyPromise(turn, turn.state.move, input.epoch, input.outcome)
      return onPromiseReply(turn, input.epoch, input.region, input.outcome)
    case 'fence-reply':
      return onFenceReply(turn, input.epoch, input.fenced, input.reason)
    case 'promote-reply':
      return onPromoteReply(turn, input.epoch, input.region, input.outcome)
    case 'follow-reply':
      return onFollowReply(turn, input.epoch, input.region, input.outcome)
    case 'permit-request':
      return onPermitRequest(turn, input.epoch, input.request)
    case 'provision-reply':
      return onProvisionReply(turn, input.epoch, input.region, input.outcome)
    case 'restore-reply':
      return onRestoreReply(turn, input.epoch, input.region, input.outcome)
    case 'steered':
      return onSteered(turn, input.epoch, input.region)
    case 'activate-reply':
      return onActivateReply(turn, input.epoch, input.outcome)
    case 'alone-reply':
      if (onAloneReply(turn, input.epoch, input.alone, input.outcome)) evaluate(turn)
      return
    case 'confirm-reply':
      return onConfirmReply(turn, input.epoch, input.turn, input.way)
    case 'switchover':
      return onSwitchover(turn, input.request, input.to)
    case 'failover':
      return onFailover(turn, input)
  }
}

function tick(turn: Turn): void {
  askPromises(turn)
  restoreRegion(turn)
  askFollows(turn)
  evaluate(turn)
  superviseSwitchover(turn)
  superviseMove(turn)
  supervise(turn)
}

function adjustGrace(turn: Turn, { region, lateMs }: Pick<ReceivedController, 'region' | 'lateMs'>): void {
  const { suspicion, move } = turn.state
  const wasSuspected = suspicion?.region === region && !suspicion.hard && move === null
  if (wasSuspected && suspect(turn.state, turn.now) === null) noteRefutation(turn, region)
  noteLateness(turn, region, lateMs)
}

function onAgentHeartbeat(turn: Turn, region: Region, status: AgentStatus): void {
  const { state, now } = turn
  const before = state.agents[region]
  const unresponsive = status.state === 'primary' && !status.responsive
  const earliestMs = now - waitedMs(state, now)
  const view: AgentView = {
    status,
    receivedMs: now,
    diskSinceMs: before?.status.disk === status.disk ? before.diskSinceMs : now,
    unresponsiveSinceMs: unresponsive ? (before?.unresponsiveSinceMs ?? now) : null,
    notPrimarySinceMs: status.state === 'primary' ? null : (before?.notPrimarySinceMs ?? now),
    primaryAtMs: status.state === 'primary' ? earliestMs : (before?.primaryAtMs ?? null),
  }
  // Also while its successor is chosen, since until it is fenced it may go on; and then where it stopped.
  const isLastPrimary = lastPrimary(state.record?.record ?? null) === region
  // The end of a backup is not where it stopped.
  const mayBeRestored = isCold(state.settings.pattern) && status.state !== 'primary'
  const { heardWal, primaryWal } =
    state.settings.commit === 'async' && isLastPrimary && !mayBeRestored && status.position !== null
      ? hearWal(state, { region, receivedMs: now, earliestMs, ...status.position })
      : state
  const agents = { ...state.agents }
  agents[region] = view
  turn.state = { ...state, agents, heardWal, primaryWal }
  if (before !== undefined && before.status.disk !== status.disk) forgetPromise(turn, region)
  noteEpoch(turn, status.promised)
  noticePromoted(turn, region)
  noteFollower(turn, region)
  superviseSwitchover(turn)
}

function onControllerHeartbeat(turn: Turn, heartbeat: ReceivedController): void {
  const { state, now } = turn
  if (heartbeat.region === state.settings.region) return
  const before = state.controllers[heartbeat.region]
  const same = before?.heartbeat.incarnation === heartbeat.incarnation
  const appSeenAlive = heartbeat.local.app || (same && (before?.appSeenAlive ?? false))
  const appDown = appSeenAlive && !heartbeat.local.app
  const { transitMs, votesFromMs } = timeVote(same ? before : undefined, heartbeat, now)
  const view = {
    heartbeat,
    transitMs,
    votesFromMs,
    receivedMs: now,
    appSeenAlive,
    appDownSinceMs: appDown ? (before?.appDownSinceMs ?? now) : null,
    suspectsUsSinceMs: heartbeat.suspects.some((each) => each.region === state.settings.region)
      ? (before?.suspectsUsSinceMs ?? now)
      : null,
  }
  const controllers = { ...state.controllers }
  controllers[heartbeat.region] = view
  const told = heartbeat.lastPrimary
  const { heardWal, primaryWal } =
    told !== null && lastPrimary(state.record?.record ?? null) === told.region
      ? learnWal(state, {
          region: told.region,
          epoch: told.epoch,
          lsn: told.lsn,
          receivedMs: now - told.receivedMsAgo,
          earliestMs: now - waitedMs(state, now) - told.earliestMsAgo,
        })
      : state
  turn.state = { ...state, controllers, heardWal, primaryWal }
  noteEpoch(turn, heartbeat.epoch)
}

/** Of a higher epoch: what etcd says counts, so it is asked before anything else is decided. */
function noteEpoch(turn: Turn, epoch: number): void {
  const { state } = turn
  if (epoch <= state.seenEpoch) return
  const own = ownEpoch(state)
  turn.state = { ...state, seenEpoch: epoch, seenEpochMs: turn.now }
  if (own !== null && epoch > own && state.move !== null && state.move.phase !== 'claiming')
    endAttempt(turn, `epoch ${epoch} was seen, which is higher than ${own}`)
}

function onRecord(turn: Turn, input: Extract<Input, { kind: 'record' }>): void {
  const before = turn.state.record
  const beforeEpoch = before?.record?.epoch ?? 0
  const epoch = input.record?.epoch ?? 0
  if (!turn.state.etcdReachable) turn.state = { ...turn.state, etcdReachable: true }
  if (before !== null && (input.askedMs < before.askedMs || epoch < beforeEpoch)) return
  const activated = input.record?.state === 'active' && (epoch > beforeEpoch || before?.record?.state !== 'active')
  turn.state = {
    ...turn.state,
    record: { record: input.record, revision: input.revision, askedMs: input.askedMs, holders: input.holders },
    activeSinceMs: activated ? turn.now : turn.state.activeSinceMs,
  }
  noteEpoch(turn, epoch)
  confirmHold(turn)
  releaseStray(turn)
  const { move } = turn.state
  if (move !== null && move.phase !== 'claiming' && epoch > claimOf(move).epoch)
    endAttempt(turn, `${input.record?.owner} took epoch ${epoch}`)
  evaluate(turn)
}

/** Holder keys of this process for epochs that it doesn't carry: from a compare-and-swap whose answer was lost. */
function releaseStray(turn: Turn): void {
  const { state } = turn
  const carried = [
    ownEpoch(state),
    state.hold?.promotion.fence.claim.epoch,
    ...state.releases.map((each) => each.epoch),
  ]
  const claiming = state.move?.phase === 'claiming' ? state.move.epoch : null
  for (const each of state.record?.holders ?? []) {
    if (each.leaseId === state.lease?.id && each.epoch !== claiming && !carried.includes(each.epoch))
      turn.effects.push({ kind: 'release-holder', epoch: each.epoch })
  }
}

function onFailover(turn: Turn, input: Extract<Input, { kind: 'failover' }>): void {
  const { state, now } = turn
  const record = state.record?.record ?? null
  const refuse = (reason: string): void => {
    const reply = { done: false, epoch: record?.epoch ?? 0, primary: record?.primary ?? null, reason }
    turn.effects.push({ kind: 'answer', request: input.request, reply })
  }
  const hasLostDisks = lostDisks(state, now).length > 0
  if (input.acceptDataLoss && state.settings.commit === 'quorum' && !hasLostDisks)
    return refuse(
      'commit: quorum loses no acked write while no disk is lost, so there is nothing to accept; bring back the regions that are away',
    )
  if (state.move?.phase === 'fencing' && input.acceptDataLoss) return acceptLoss(turn, state.move, input.request)
  if (state.move !== null) return refuse(`a ${state.move.goal.kind} is under way; ask again when it is done`)
  if (!state.etcdReachable) return refuse('etcd cannot be read, so no epoch can be taken')
  if (input.to !== null && input.to === record?.primary) return refuse(`${input.to} is the primary already`)
  const hopeless = input.acceptDataLoss ? null : lacksMajority(state, now)
  if (hopeless !== null) return refuse(hopeless)
  const old = lastPrimary(record)
  begin(turn, {
    kind: 'failover',
    old,
    to: input.to,
    why: 'ordered by the operator',
    suspectedMs: suspectableMs(state, old, now),
    acceptDataLoss: input.acceptDataLoss,
    request: input.request,
  })
}

/** Whatever the move was begun for: from here on it is a failover whose loss is accepted. */
function acceptLoss(turn: Turn, move: Extract<Move, { phase: 'fencing' }>, request: string): void {
  const { goal } = move
  const old = goal.kind === 'failover' ? goal.old : lastPrimary(turn.state.record?.record ?? null)
  const before = goal.kind === 'failover' ? goal : { to: null, why: 'ordered by the operator' }
  if (goal.kind !== 'failover') answerGoal(turn, goal, false, 'the operator has ordered a failover instead')
  const accepted = {
    kind: 'failover',
    old,
    to: before.to,
    why: before.why,
    suspectedMs: goal.kind === 'failover' ? goal.suspectedMs : suspectableMs(turn.state, old, turn.now),
    acceptDataLoss: true,
    request,
  } as const
  turn.state = { ...turn.state, move: { ...move, goal: accepted, floor: null, refused: false } }
  announce(turn, 'data-loss-accepted', 'The operator accepts by name that data is lost', move.claim.epoch)
  evaluate(turn)
}

/**
 * Why a fresh epoch could not be promoted now, null if it could. A promise of it would stop the present primary, and the rewind of
 * a node that is about to follow it, all the same.
 */
function lacksMajority(state: State, now: number): string | null {
  const { settings, agents } = state
  if (settings.commit === 'async') return null
  const fit = settings.regions.filter((each) => {
    const view = agents[each]
    return view !== undefined && now - view.receivedMs <= timings.reachableMs && isFit(state, each)
  })
  const alone = state.record?.record?.alone ?? null
  const isEnough = isPair(settings.regions, settings.commit)
    ? fit.length > 0 && (alone === null || fit.includes(alone))
    : fit.length >= majorityOf(settings.regions.length)
  if (isEnough) return null
  if (alone !== null)
    return `${alone} may hold acked writes that nobody else has, and is not reachable or not consistent; the present epoch stays`
  const named = fit.length === 0 ? 'none' : `only that of ${fit.join(', ')}`
  const lost = lostDisks(state, now)
  const isLost = lost.length === 0 ? '' : ` (the disk of ${lost.join(', ')} is lost)`
  return `of ${settings.regions.length} nodes ${named} is consistent and reachable${isLost}, so no majority could promise; the present epoch stays`
}

/** After every input: what is suspected, and whether to act on it. */
function decide(turn: Turn): void {
  updateSuspicion(turn)
  if (turn.state.record?.record == null) updateReadiness(turn)
  const { state, now } = turn
  const lowRecord = (state.record?.record?.epoch ?? 0) < state.seenEpoch
  const covered = state.record !== null && state.record.askedMs >= state.seenEpochMs
  const lacksRead = tellOriginals(turn)
  if ((lowRecord && !covered) || lacksRead) return askRecord(turn)
  if (state.move !== null || state.record === null) return
  if (state.record.record === null) {
    if (mayStartFirst(state, now)) begin(turn, { kind: 'first-start' })
    return
  }
  if (state.suspicion !== null && mayAct(state, now)) act(turn, state.suspicion)
}

function act(turn: Turn, suspicion: NonNullable<State['suspicion']>): void {
  const { state, now } = turn
  const record = state.record?.record ?? null
  const primary = record?.state === 'active' ? record.primary : null
  const view = primary === null ? undefined : state.agents[primary]
  // A controller that has only just started waits to learn how the primary is.
  if (
    suspicion.rule === 'orphan' &&
    primary !== null &&
    view === undefined &&
    now - state.startedMs < timings.startupGraceMs
  )
    return
  const well =
    view !== undefined &&
    now - view.receivedMs <= timings.reachableMs &&
    view.status.state === 'primary' &&
    view.status.responsive
  const keepsRole = suspicion.rule === 'orphan' || isOwnOrphan(state, suspicion)
  if (keepsRole && primary !== null && well) {
    const goal = { from: primary, to: primary, why: suspicion.why, request: null } as const
    announce(
      turn,
      'switchover',
      `${suspicion.why}; ${primary} is well and keeps the role in a new epoch`,
      record?.epoch,
      { to: primary },
    )
    return begin(turn, { kind: 'switchover', ...goal })
  }
  const old = lastPrimary(record)
  const lostMs = suspectableMs(state, old, now)
  begin(turn, {
    kind: 'failover',
    old,
    to: null,
    why: suspicion.why,
    // Whoever is unwell goes on to say that it is primary.
    suspectedMs: suspicion.rule === 'unwell' ? Math.min(suspicion.sinceMs, lostMs) : lostMs,
    acceptDataLoss: false,
    request: null,
  })
}

function askRecord(turn: Turn): void {
  if (turn.now - turn.state.readAskedMs < timings.readPaceMs) return
  turn.state = { ...turn.state, readAskedMs: turn.now }
  turn.effects.push({ kind: 'read-record' })
}

function updateSuspicion(turn: Turn): void {
  const before = turn.state.suspicion
  const found = suspect(turn.state, turn.now)
  if (found === null && before === null) return
  if (found !== null && before !== null && found.region === before.region && found.rule === before.rule) return
  const epoch = turn.state.record?.record?.epoch
  turn.state = {
    ...turn.state,
    suspicion: found === null ? null : { ...found, sinceMs: keptSince(turn, before, found) },
  }
  const isAlone = found !== null && turn.state.record?.record?.alone === found.region
  const stays = isAlone ? '; it committed alone, so nobody takes over before it is back' : ''
  if (found !== null)
    announce(turn, 'suspect', `${found.why}${stays}`, epoch, { region: found.region, rule: found.rule })
  else if (turn.state.move === null && before !== null)
    announce(turn, 'suspicion-ended', `${before.region} is no longer suspected`, epoch)
  turn.effects.push({ kind: 'heartbeat' })
}

/** A suspicion that only changes its rule goes on; it does not start again. */
function keptSince(turn: Turn, before: State['suspicion'], found: { readonly region: Region }): number {
  return before !== null && before.region === found.region ? before.sinceMs : turn.now
}

function updateReadiness(turn: Turn): void {
  const { settings, standbysReady: before } = turn.state
  const count = standbyReadyCount(turn.state, turn.now)
  const ready = count >= majorityOf(settings.regions.length)
  const all = count === settings.regions.length
  if (ready === (before !== null) && (before === null || before.all === all)) return
  turn.state = { ...turn.state, standbysReady: ready ? { all, sinceMs: turn.now } : null }
}

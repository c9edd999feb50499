// Planned switchover: prepare a third node, drain the old primary, wait for the target to catch up, then fence as usual.
import type { FollowReply, PromiseReply } from '#protocol/reference/agent.ts'
import { type History, lsnToBigInt } from '#protocol/reference/epoch.ts'
import type { Region } from '#protocol/sites.ts'
import { type Attachment, type Claim, toCountedPromise, type CountedPromise } from './evidence.ts'
import { beginAttempt, yieldToHigherEpoch } from './attempt.ts'
import { diskForCommand, hasIntactData } from './disks.ts'
import { announcePromise, beginFencing } from './fencing.ts'
import { agentSilenceMs, lossWindowEndMs } from './health.ts'
import type { Failure } from './inputs.ts'
import { majorityOf, timings } from './settings.ts'
import { type AgentView, announce, type MoveGoal, type Move, type State, type Transition } from './state.ts'

type SwitchoverGoal = Extract<MoveGoal, { kind: 'switchover' }>
type Preparing = Extract<Move, { phase: 'preparing' }>

/** Why a switchover to `to` can't start now; null if it can. */
export function checkSwitchover(state: State, to: Region, now: number): string | null {
  const record = state.record?.record ?? null
  if (state.move !== null) return `a ${state.move.goal.kind} is in progress; retry when it has finished`
  if (!state.etcdReachable || record === null) return 'etcd cannot be read, so no epoch can be taken'
  if (record.state !== 'active' || record.primary === null)
    return `epoch ${record.epoch} is not active yet; a move is in progress`
  if (record.primary === to) return `${to} is already the primary`
  const target = state.agents[to]
  if (target === undefined || agentSilenceMs(state, to, now) > timings.reachableMs)
    return `the agent of ${to} is not reachable`
  const { status } = target
  if (status.state !== 'standby' || !hasIntactData(state, to))
    return `the node of ${to} is ${status.consistent ? status.state : 'incomplete'}, but the target must be a consistent standby`
  if (!status.streaming || status.following !== record.primary)
    return `${to} does not stream from ${record.primary} yet`
  if (record.alone !== null && record.alone !== to) return `${to} does not confirm the commits of ${record.alone} yet`
  const source = state.agents[record.primary]
  if (source === undefined || source.status.position === null || status.position === null)
    return 'the WAL position of the primary or the target is still unknown'
  const lag = lsnToBigInt(source.status.position.lsn) - lsnToBigInt(status.position.lsn)
  if (lag > BigInt(timings.switchoverLagBytes))
    return `${to} lags ${lag} bytes behind, at most ${timings.switchoverLagBytes} are allowed`
  return null
}

export function onSwitchover(transition: Transition, request: string, to: Region): void {
  const reason = checkSwitchover(transition.state, to, transition.now)
  const record = transition.state.record?.record ?? null
  if (reason !== null || record === null || record.primary === null) {
    const reply = {
      done: false,
      epoch: record?.epoch ?? 0,
      primary: record?.primary ?? null,
      reason: reason ?? 'no primary',
    }
    transition.effects.push({ kind: 'answer', request, reply })
    return
  }
  announce(transition, 'switchover', `Switchover requested from ${record.primary} to ${to}`, record.epoch, { to })
  beginAttempt(transition, { kind: 'switchover', from: record.primary, to, why: 'requested by the operator', request })
}

/**
 * Detaches a third node from the old primary before the drain, if enough others remain to confirm its last commits.
 * That node follows the target in the new epoch or, if it refuses, promises the epoch immediately.
 */
export function beginPreparing(transition: Transition, goal: SwitchoverGoal, claim: Claim): void {
  const target = transition.state.agents[goal.to]
  const { regions, commit } = transition.state.settings
  const followers = regions.filter((each) => each !== goal.from && ready(transition, each))
  const confirming = commit === 'quorum' ? majorityOf(regions.length) - 1 : 0
  const third =
    goal.from === goal.to || followers.length <= confirming ? undefined : followers.find((each) => each !== goal.to)
  const disk = third === undefined ? null : diskForCommand(transition.state, third, claim.epoch)
  if (third === undefined || target === undefined || disk === null)
    return drain(transition, { goal, claim, attached: [], promises: [] })
  transition.state = {
    ...transition.state,
    move: { phase: 'preparing', goal, claim, sinceMs: transition.now, third, way: 'asked' },
  }
  const history = fullHistory(transition, target)
  transition.effects.push({ kind: 'prepare', claim, region: third, disk, primary: goal.to, history })
}

/** Uses the record's full history if it matches, because heartbeats carry only the latest epochs. */
function fullHistory(transition: Transition, { status }: AgentView): History {
  const recorded = transition.state.record?.record?.history ?? []
  const isRecorded = (entry: History[number] | undefined): boolean =>
    recorded.some((each) => each.epoch === entry?.epoch && each.startLsn === entry.startLsn)
  const last = status.history.at(-1)
  return last?.epoch === recorded.at(-1)?.epoch && status.history.every(isRecorded) ? recorded : status.history
}

function ready(transition: Transition, region: Region): boolean {
  const view = transition.state.agents[region]
  if (view === undefined || transition.now - view.receivedMs > timings.reachableMs) return false
  return view.status.state === 'standby' && hasIntactData(transition.state, region) && view.status.streaming
}

export function onPrepareReply(
  transition: Transition,
  epoch: number,
  region: Region,
  outcome: FollowReply | Failure,
): void {
  const { move } = transition.state
  if (move?.phase !== 'preparing' || move.claim.epoch !== epoch || move.third !== region) return
  if ('way' in outcome) {
    transition.state = { ...transition.state, move: { ...move, way: 'accepted' } }
    return superviseSwitchover(transition)
  }
  if (outcome.promised !== null && outcome.promised > epoch)
    return yieldToHigherEpoch(transition, region, outcome.promised)
  announce(
    transition,
    'not-attached',
    `${region} could not be attached before the drain and promises instead: ${outcome.reason}`,
    epoch,
  )
  transition.state = { ...transition.state, move: { ...move, way: 'promising' } }
  transition.effects.push({ kind: 'promise', claim: move.claim, region })
}

/** Handles the third node's promise before the drain. If it failed, the fencing phase requests it again. */
export function onEarlyPromise(
  transition: Transition,
  move: Preparing,
  epoch: number,
  outcome: PromiseReply | Failure,
): void {
  if (move.way !== 'promising' || move.claim.epoch !== epoch) return
  if ('promised' in outcome && outcome.promised !== null && outcome.promised > epoch)
    return yieldToHigherEpoch(transition, move.third, outcome.promised)
  const promised = 'promised' in outcome ? null : toCountedPromise(outcome)
  if (!('promised' in outcome)) announcePromise(transition, epoch, outcome)
  drain(transition, { goal: move.goal, claim: move.claim, attached: [], promises: promised === null ? [] : [promised] })
}

/** Advances when the third node is attached or a phase times out. Call on every tick and agent heartbeat. */
export function superviseSwitchover(transition: Transition): void {
  const { move } = transition.state
  if (move === null) return
  if (move.phase === 'preparing') {
    const { goal, claim } = move
    if (isAttached(transition.state, move))
      drain(transition, { goal, claim, attached: [{ region: move.third, to: goal.to }], promises: [] })
    else if (transition.now - move.sinceMs > timings.prepareMs)
      drain(transition, { goal, claim, attached: [], promises: [] })
  }
  if (move.phase === 'draining' && transition.now - move.sinceMs > 2 * timings.drainMs)
    continueAsFailover(transition, 'the drain took too long')
}

function isAttached(state: State, move: Preparing): boolean {
  const view = state.agents[move.third]
  if (view === undefined || move.way !== 'accepted' || view.receivedMs <= move.sinceMs) return false
  const { status } = view
  return status.promised === move.claim.epoch && status.following === move.goal.to && status.streaming
}

function drain(
  transition: Transition,
  prepared: {
    goal: SwitchoverGoal
    claim: Claim
    attached: readonly Attachment[]
    promises: readonly CountedPromise[]
  },
): void {
  const { goal, claim, attached } = prepared
  transition.state = {
    ...transition.state,
    move: { phase: 'draining', ...prepared, sinceMs: transition.now, lsn: null },
  }
  const note = attached.map((each) => `; ${each.region} is attached to ${each.to} already`).join('')
  announce(transition, 'drain', `New writes are paused in ${goal.from}${note}`, claim.epoch, { region: goal.from })
  transition.effects.push({ kind: 'drain', claim, region: goal.from, forwardTo: goal.to })
}

export function onDrainReply(
  transition: Transition,
  epoch: number,
  outcome: { lsn: string } | { reason: string },
): void {
  const { move } = transition.state
  if (move?.phase !== 'draining' || move.claim.epoch !== epoch) return
  if ('reason' in outcome)
    return continueAsFailover(transition, `the app of ${move.goal.from} was not drained: ${outcome.reason}`)
  announce(transition, 'drained', `Every write in flight at ${move.goal.from} is at or below ${outcome.lsn}`, epoch, {
    lsn: outcome.lsn,
  })
  if (move.goal.from === move.goal.to)
    return beginFencing(transition, {
      goal: move.goal,
      claim: move.claim,
      attached: [],
      promises: [],
      floor: outcome.lsn,
    })
  transition.state = { ...transition.state, move: { ...move, lsn: outcome.lsn } }
  transition.effects.push({ kind: 'await-position', claim: move.claim, region: move.goal.to, lsn: outcome.lsn })
}

export function onCatchUpReply(transition: Transition, epoch: number, region: Region, reached: boolean): void {
  const { move } = transition.state
  if (move?.phase !== 'draining' || move.claim.epoch !== epoch || move.goal.to !== region || move.lsn === null) return
  if (!reached) return continueAsFailover(transition, `${region} did not reach ${move.lsn}`)
  beginFencing(transition, {
    goal: move.goal,
    claim: move.claim,
    attached: move.attached,
    promises: move.promises,
    floor: move.lsn,
  })
}

/** The epoch is already claimed, so a failed switchover cannot be cancelled and continues as a failover. */
function continueAsFailover(transition: Transition, why: string): void {
  const { move } = transition.state
  if (move?.phase !== 'draining') return
  const { goal, claim } = move
  announce(transition, 'switchover-forced', `${why}; continuing as a failover`, claim.epoch)
  transition.effects.push({ kind: 'undrain', claim, region: goal.from })
  beginFencing(transition, {
    goal: {
      kind: 'failover',
      old: goal.from,
      to: goal.to,
      why,
      suspectedMs: lossWindowEndMs(transition.state, goal.from, transition.now),
      acceptDataLoss: false,
      request: goal.request,
    },
    claim,
    attached: [],
    promises: [],
    floor: null,
  })
}

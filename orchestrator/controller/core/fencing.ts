// Promises as the fence: ask every node, weigh the answers, choose the greatest position, order the promotion.
import type { PromiseReply } from '#protocol/agent.ts'
import { compareLsns, type History } from '#protocol/epoch.ts'
import { tableOf, valueOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { comparePositions } from '../../agent/core/history.ts'
import { answerGoal, higherEpoch } from './attempt.ts'
import {
  aloneFromSwap,
  type Attachment,
  type Claim,
  type Fence,
  fenceByAcceptedLoss,
  fenceByAuthority,
  fenceByLastPrimary,
  fenceByPromises,
  type WeightedPromise,
  weigh,
  weighEmpty,
} from './evidence.ts'
import { isFit } from './disks.ts'
import { gate } from './gate.ts'
import { agentSilenceMs, controllerSilenceMs, suspectableMs } from './health.ts'
import type { Failure } from './inputs.ts'
import { liftFences } from './lifting.ts'
import { isNamed, nameSuccessor } from './pairing.ts'
import { askFollows, isDue, orderFollow } from './promoting.ts'
import { majorityOf, timings } from './settings.ts'
import { announce, claimOf, type Goal, type Move, type State, type Turn } from './state.ts'
import { awaitedSuccessor, policyWords, successors } from './successors.ts'

type Fencing = Extract<Move, { phase: 'fencing' }>
type Promoting = Extract<Move, { phase: 'promoting' }>

export function beginFencing(
  turn: Turn,
  from: {
    goal: Goal
    claim: Claim
    attached: readonly Attachment[]
    promises: readonly WeightedPromise[]
    floor: string | null
  },
): void {
  const { now } = turn
  const { goal, claim, attached, promises, floor } = from
  const asks = tableOf(turn.state.settings.regions, (region) => {
    if (promises.some((each) => each.region === region)) return null
    // Its own promise is needed only where the target, for which it stands, gives none of weight.
    if (attached.some((each) => each.region === region)) return now + timings.plannedPreferMs
    return settles(goal, region, turn.state.settings.commit) ? now + timings.settleMs : now
  })
  const old = oldPrimary(goal)
  const cut = turn.state.settings.commit === 'async' && goal.kind === 'failover' && old !== null
  const move: Fencing = {
    phase: 'fencing',
    goal,
    claim,
    sinceMs: now,
    asks,
    promised: promises.map((each) => each.region),
    begun: {},
    promises,
    lost: [],
    empties: [],
    mute: [],
    unfenceMs: now,
    attached,
    device: cut && mayCutOff(turn.state, old, now) ? 'asked' : 'none',
    fencedMs: null,
    floor,
    refused: false,
    alone: { asked: null, is: claim.alone === null ? null : aloneFromSwap(claim.epoch, claim.alone, claim.revision) },
    restoring: { region: null, stage: null, nextMs: now, failed: [] },
  }
  turn.state = { ...turn.state, move }
  askPromises(turn)
  if (goal.kind === 'failover') nameSuccessor(turn, goal.to, goal.old)
  if (move.device === 'asked' && old !== null)
    turn.effects.push({ kind: 'fence', claim, region: old }, { kind: 'read-record' })
}

/**
 * Without a majority beside it nobody could take another epoch, and lift the fence again, once this controller is gone. Without a
 * consistent node beside it the one that is cut off is the only one that could be promoted.
 */
function mayCutOff(state: State, old: Region, now: number): boolean {
  const { region, regions, electorate } = state.settings
  const left = electorate.filter((each) => each !== old && controllerSilenceMs(state, each, now) <= timings.reachableMs)
  const hasSuccessor = regions.some(
    (each) => each !== old && agentSilenceMs(state, each, now) <= timings.reachableMs && isFit(state, each),
  )
  return old !== region && left.length >= majorityOf(electorate.length) && hasSuccessor
}

/** Planned moves let the drained writes be answered, before the nodes that their answers hang on are asked. */
function settles(goal: Goal, region: Region, commit: CommitMode): boolean {
  if (goal.kind !== 'switchover' || commit === 'async') return false
  return goal.from === goal.to || region === goal.from
}

function oldPrimary(goal: Goal): Region | null {
  if (goal.kind === 'first-start') return null
  return goal.kind === 'failover' ? goal.old : goal.from
}

/** Ask every node whose turn it is; a hung call holds up nobody else. */
export function askPromises(turn: Turn): void {
  liftOldFences(turn)
  const { move } = turn.state
  if (move?.phase !== 'fencing') return
  const due = turn.state.settings.regions.filter((each) => isDue(valueOf(move.asks, each), turn.now))
  if (due.length === 0) return
  const lifted = due.find((each) => isCutInVain(turn.state, move, each, turn.now))
  if (lifted !== undefined) turn.effects.push({ kind: 'unfence', claim: move.claim, region: lifted })
  for (const region of due) turn.effects.push({ kind: 'promise', claim: move.claim, region })
  const device = lifted === undefined ? move.device : 'none'
  turn.state = { ...turn.state, move: { ...move, device, asks: { ...move.asks, ...tableOf(due, () => null) } } }
}

/**
 * Nobody but the old primary's own node, which the fence device may have cut off, can be promoted: the others are being recreated, or
 * are gone. So it gets its links back, each time that it is asked, and its own promise is the fence.
 */
function isCutInVain(state: State, move: Fencing, region: Region, now: number): boolean {
  const { commit, region: own } = state.settings
  const wasCut = commit === 'async' && move.goal.kind === 'failover' && move.goal.old === region && region !== own
  return wasCut && move.promises.length === 0 && now - move.sinceMs >= timings.lastPrimaryMs
}

/** Nobody can be promoted, and an earlier attempt may have had somebody cut off who could. */
function liftOldFences(turn: Turn): void {
  const { move } = turn.state
  if (move?.phase !== 'fencing' || !liftFences(turn, move.claim, move)) return
  turn.state = { ...turn.state, move: { ...move, unfenceMs: turn.now } }
}

export function onPromiseReply(turn: Turn, epoch: number, region: Region, outcome: PromiseReply | Failure): void {
  const { move } = turn.state
  if (move === null || move.phase === 'claiming' || claimOf(move).epoch !== epoch) return onLatePromise(turn, epoch)
  if ('promised' in outcome) {
    if (outcome.promised !== null && outcome.promised > epoch) return higherEpoch(turn, region, outcome.promised)
    if (move.phase === 'fencing') askAgain(turn, move, region)
    return
  }
  if (move.phase !== 'fencing') {
    if (move.phase === 'promoting') orderFollow(turn, move, region)
    return
  }
  const weighted = weigh(outcome)
  const promised = move.promised.includes(region) ? move.promised : [...move.promised, region]
  // One that counts for nothing is asked again and again.
  if (weighted !== null || !move.promised.includes(region)) announcePromise(turn, epoch, outcome)
  const promises = weighted === null ? move.promises : joined(move.promises, weighted)
  const empty = weighEmpty(outcome)
  const empties = empty === null ? move.empties : joined(move.empties, empty)
  // What a lost disk began, nobody knows.
  const begun = outcome.empty ? move.begun : { ...move.begun, [region]: outcome.begun }
  const others = move.lost.filter((each) => each !== region)
  const lost = outcome.empty ? [...others, region] : others
  const mute = muteAfter(move, outcome, turn.now)
  // What was said of the nodes that are left is judged again once one more has told what it holds.
  const isFirst = !move.promised.includes(region)
  const refused = move.refused && mute.length >= move.mute.length && !isFirst
  const next: Fencing = { ...move, promised, begun, promises, lost, empties, mute, refused }
  turn.state = { ...turn.state, move: next }
  if (weighted === null) askAgain(turn, next, region)
  evaluate(turn)
}

/** With the node that has just promised, if it has its own disk and does not know its position yet. */
function muteAfter(
  { mute }: Fencing,
  { region, consistent, empty, position }: PromiseReply,
  now: number,
): Fencing['mute'] {
  const others = mute.filter((each) => each.region !== region)
  if (!consistent || empty || position !== null) return others
  return [...others, mute.find((each) => each.region === region) ?? { region, sinceMs: now }]
}

function joined(promises: readonly WeightedPromise[], promise: WeightedPromise): readonly WeightedPromise[] {
  return [...promises.filter((each) => each.region !== promise.region), promise]
}

/** A promise goes with the disk that it was made on: the one that took its place is asked for its own. */
export function forgetPromise(turn: Turn, region: Region): void {
  const { move } = turn.state
  if (move?.phase !== 'fencing' || !move.promised.includes(region)) return
  const others = <Each extends { readonly region: Region }>(all: readonly Each[]): readonly Each[] =>
    all.filter((each) => each.region !== region)
  const { [region]: _, ...begun } = move.begun
  const next: Fencing = {
    ...move,
    promised: move.promised.filter((each) => each !== region),
    begun,
    promises: others(move.promises),
    empties: others(move.empties),
    mute: others(move.mute),
    asks: { ...move.asks, [region]: turn.now },
  }
  turn.state = { ...turn.state, move: next }
}

/** A promise that came after the promotion: the holder's rounds tell the node to follow, at once. */
function onLatePromise(turn: Turn, epoch: number): void {
  const { hold } = turn.state
  if (hold === null || hold.promotion.fence.claim.epoch !== epoch) return
  turn.state = {
    ...turn.state,
    hold: { ...hold, followMs: tableOf(turn.state.settings.regions, () => Number.NEGATIVE_INFINITY) },
  }
}

export function announcePromise(turn: Turn, epoch: number, reply: PromiseReply): void {
  const at = reply.position === null ? 'no position yet' : `${reply.position.epoch}:${reply.position.lsn}`
  const flaw = reply.consistent
    ? reply.empty
      ? 'its disk is new, what the lost one held is missing'
      : ''
    : 'it is incomplete'
  const weight = flaw === '' ? '' : `; ${flaw}: it counts for nothing`
  announce(turn, 'promised', `${reply.region} promised epoch ${epoch}, position ${at}${weight}`, epoch, {
    region: reply.region,
    position: reply.position,
    consistent: reply.consistent,
    promisedNs: reply.atNs,
  })
}

function askAgain(turn: Turn, move: Fencing, region: Region): void {
  const asks = { ...move.asks, [region]: turn.now + timings.promiseRetryMs }
  turn.state = { ...turn.state, move: { ...move, asks } }
}

export function onFenceReply(turn: Turn, epoch: number, fenced: boolean, reason: string): void {
  const { move } = turn.state
  if (move?.phase !== 'fencing' || move.claim.epoch !== epoch) return
  turn.state = { ...turn.state, move: { ...move, device: fenced ? 'confirmed' : 'none' } }
  announce(turn, fenced ? 'fence-device' : 'fence-device-failed', reason, epoch)
  evaluate(turn)
}

/** Promote as soon as the fence stands and no missing promise could change the choice. */
export function evaluate(turn: Turn): void {
  const { move } = turn.state
  if (move?.phase !== 'fencing') return
  const fence = raiseFence(turn.state, move, turn.now) ?? acceptedFence(turn.state, move, turn.now)
  if (fence === null) return tellStuck(turn, move)
  if (move.fencedMs === null) turn.state = { ...turn.state, move: { ...move, fencedMs: turn.now } }
  if (mustWait(turn.state, move, turn.now)) return
  const chosen = choose(turn.state, move.goal, fence)
  if (chosen === null) return
  const goal = move.goal
  if (goal.kind === 'switchover' && !coversDrain(turn.state, move, chosen)) {
    const why = `${goal.to} did not promise in time, and ${chosen.region} does not cover the drain's ${move.floor}`
    return failOver(turn, move, goal, why)
  }
  const accepted = goal.kind === 'failover' && goal.acceptDataLoss
  const suspectedMs = goal.kind === 'failover' ? goal.suspectedMs : turn.now
  const verdict = goal.kind === 'failover' ? gate(turn.state, fence, chosen, suspectedMs, accepted) : null
  if (verdict !== null && !verdict.open) {
    if (move.refused) return
    announce(turn, 'refused', `${chosen.region} is not promoted: ${verdict.reason}`, fence.claim.epoch, {
      region: chosen.region,
    })
    turn.state = { ...turn.state, move: { ...move, fencedMs: move.fencedMs ?? turn.now, refused: true } }
    return
  }
  if (isNamed(turn, move, chosen.region)) promote(turn, move, fence, chosen, verdict?.reason ?? null)
}

/** With commit: quorum the fence guarantees that every acked write is there, whatever else was drained. */
function coversDrain({ settings }: State, { floor }: Fencing, { position }: WeightedPromise): boolean {
  return settings.commit === 'quorum' || floor === null || compareLsns(position.lsn, floor) >= 0
}

/** Nobody who has the drained writes has promised: the rules of a failover finish the move, its gate among them. */
export function failOver(turn: Turn, move: Fencing, planned: Extract<Goal, { kind: 'switchover' }>, why: string): void {
  announce(turn, 'switchover-forced', `${why}; the rules of a failover finish the move`, move.claim.epoch)
  const { from: old, to, request } = planned
  const suspectedMs = suspectableMs(turn.state, old, turn.now)
  const goal = { kind: 'failover', old, to, why, suspectedMs, acceptDataLoss: false, request } as const
  turn.state = { ...turn.state, move: { ...move, goal, floor: null } }
  evaluate(turn)
}

/**
 * By an operator's word, where disks are lost; only once no fence that loses nothing has stood. What he accepts is what lost disks held:
 * a node that has its own, and does not know its position yet since it has just started, is waited for.
 */
function acceptedFence({ settings }: State, move: Fencing, now: number): Fence | null {
  const { goal, claim, promised, promises, lost, empties, mute } = move
  if (goal.kind !== 'failover' || !goal.acceptDataLoss || lost.length === 0 || mute.length > 0) return null
  if (now - move.sinceMs <= timings.lastPrimaryMs) return null
  return fenceByAcceptedLoss(claim, settings.regions, promised, [...promises, ...empties])
}

/** Lost disks keep a majority from standing: only an operator can go on, and has to be told. */
function tellStuck(turn: Turn, move: Fencing): void {
  const { settings } = turn.state
  const isAnswered = settings.regions.every((each) => move.promised.includes(each))
  const { lost, mute, refused, sinceMs, claim } = move
  const isEarly = turn.now - sinceMs < timings.lastPrimaryMs
  const isStarting = mute.some((each) => turn.now - each.sinceMs < timings.recoveryMs)
  if (refused || lost.length === 0 || !isAnswered || isEarly || isStarting) return
  const left =
    mute.length > 0
      ? `${mute.map(({ region }) => region).join(', ')} has its disk, and its Postgres does not come up to tell what is on it`
      : "the nodes that are left can't tell whether they hold all that was acknowledged; only accept-data-loss goes on"
  const reason = `nobody is promoted: the disk of ${lost.join(', ')} is lost, and ${left}`
  announce(turn, 'refused', reason, claim.epoch, { lost })
  answerGoal(turn, move.goal, false, reason)
  // An order that was refused permits nothing any more.
  const goal = move.goal.kind === 'failover' ? { ...move.goal, acceptDataLoss: false, request: null } : move.goal
  turn.state = { ...turn.state, move: { ...move, goal, refused: true } }
}

function raiseFence(state: State, move: Fencing, now: number): Fence | null {
  const old = oldPrimary(move.goal)
  if (state.settings.commit === 'async') {
    const view = state.record
    const leaseExpired =
      view !== null && view.askedMs > move.sinceMs && !view.holders.some((each) => each.epoch < move.claim.epoch)
    return fenceByAuthority(move.claim, move.promises, {
      old,
      oldPromised: old !== null && move.promised.includes(old),
      othersPromised: state.settings.regions.every((each) => each === old || move.promised.includes(each)),
      deviceConfirmed: move.device === 'confirmed',
      leaseExpired,
    })
  }
  const spare = targetOf(state, move.goal) === old ? null : old
  const others = move.promises.filter((each) => each.region !== spare)
  const without = fenceByPromises(move.claim, state.settings.regions, others, move.attached)
  if (without !== null || now - move.sinceMs < timings.preferMs) return without
  const fence = fenceByPromises(move.claim, state.settings.regions, move.promises, move.attached)
  if (fence !== null || now - move.sinceMs < timings.lastPrimaryMs) return fence
  return fenceByLastPrimary(move.claim, state.settings.regions, move.promises, move.begun)
}

/** Who is to be promoted if it can be: the node that was asked for; at the very first start, home. */
function targetOf(state: State, goal: Goal): Region | null {
  return goal.kind === 'first-start' ? state.settings.home : goal.to
}

function targetWaitMs(state: State, { kind }: Goal): number {
  if (kind === 'first-start' && isFit(state, state.settings.home)) return timings.firstStartHomeMs
  return kind === 'failover' ? timings.preferMs : timings.plannedPreferMs
}

/**
 * A named target is waited for; with commit: async so are further positions, since the greatest loses least. But nobody holds more that
 * was acknowledged than the target of a plan that has every drained write, while new ones are held back.
 */
function mustWait(state: State, move: Fencing, now: number): boolean {
  const target = targetOf(state, move.goal) ?? awaitedSuccessor(state, move.goal, now)
  const promise = move.promises.find((each) => each.region === target)
  if (target !== null && promise === undefined && now - move.sinceMs < targetWaitMs(state, move.goal)) return true
  if (state.settings.commit !== 'async') return false
  const isHeld = move.floor !== null && now - move.sinceMs < timings.drainHoldMs - 2 * timings.drainMs
  if (isHeld && promise !== undefined && coversDrain(state, move, promise)) return false
  const old = oldPrimary(move.goal)
  // Under an epoch that was only claimed any node may have been the primary, and may hold what nobody else has.
  const mayHoldMost = (region: Region): boolean => region === old || move.claim.replaced === 'claimed'
  if (move.mute.some(({ region, sinceMs }) => mayHoldMost(region) && now - sinceMs < timings.positionMs)) return true
  const missing = state.settings.regions.some((each) => {
    const view = state.agents[each]
    const reachable = view !== undefined && now - view.receivedMs <= timings.reachableMs
    return reachable && !move.promises.some((promise) => promise.region === each)
  })
  return missing && now - (move.fencedMs ?? now) < timings.asyncGatherMs
}

/** The greatest position; ties go to the asked target, then to the best of the successors. */
export function choose(state: State, goal: Goal, fence: Fence): WeightedPromise | null {
  const sequence = [targetOf(state, goal), ...successors(state, goal)]
  const sorted = [...fence.promises].sort(
    (left, right) =>
      comparePositions(right.position, left.position) || sequence.indexOf(left.region) - sequence.indexOf(right.region),
  )
  return sorted[0] ?? null
}

function promote(turn: Turn, move: Fencing, fence: Fence, chosen: WeightedPromise, gateReason: string | null): void {
  const { epoch } = fence.claim
  const nodes = [...fence.promises.map((each) => each.region), ...move.attached.map((each) => each.region)]
  const floor = move.floor === null ? '' : `; it covers the drain's ${move.floor}`
  announce(
    turn,
    'fenced',
    `Nothing below epoch ${epoch} can be acknowledged: ${fence.way} (${nodes.join(', ')})`,
    epoch,
    { way: fence.way, nodes },
  )
  const whyNot = (region: Region): string => (nodes.includes(region) ? 'has less WAL' : 'has not promised')
  const policy = policyWords(turn.state, move.goal, chosen.region, whyNot)
  const reason = `${chosen.region} has the greatest position, ${chosen.position.epoch}:${chosen.position.lsn}, of ${nodes.join(', ')}${floor}${policy}`
  announce(turn, 'promote', gateReason === null ? reason : `${reason}; ${gateReason}`, epoch, { region: chosen.region })
  const history: History = [...chosen.history, { epoch, startLsn: chosen.position.lsn }]
  const alone = move.alone.is
  turn.effects.push({ kind: 'promote', fence, region: chosen.region, disk: chosen.disk, alone })
  const known = [...move.promised, ...move.attached.map((each) => each.region)]
  const asks = tableOf(turn.state.settings.regions, (region) => {
    if (region === chosen.region) return null
    if (known.includes(region)) return turn.now
    return turn.now + (move.goal.kind === 'switchover' ? timings.settleMs : timings.followRetryMs)
  })
  const promoting: Promoting = {
    phase: 'promoting',
    goal: move.goal,
    fence,
    region: chosen.region,
    history,
    alone,
    sinceMs: turn.now,
    asks,
    accepted: [],
    device: move.device,
  }
  turn.state = { ...turn.state, move: promoting }
  askFollows(turn)
}

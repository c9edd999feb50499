// Two regions with commit: quorum. A commit is confirmed by both nodes, or by the primary alone while the record says so: the record
// changes before the node commits alone, and after it no longer does (docs/decisions/008).
import type { AgentStatus } from '#protocol/agent.ts'
import { compareLsns, type EpochRecord } from '#protocol/epoch.ts'
import type { Region } from '#protocol/sites.ts'
import { isPair } from '#protocol/topology.ts'
import { endAttempt } from './attempt.ts'
import { isFit } from './disks.ts'
import { type Alone, aloneFromSwap, type Claim } from './evidence.ts'
import { follows } from './following.ts'
import { agentSilenceMs } from './health.ts'
import type { SwapOutcome } from './inputs.ts'
import { timings } from './settings.ts'
import { announce, type Hold, type Move, type Pairing, type State, type Turn } from './state.ts'

type Fencing = Extract<Move, { phase: 'fencing' }>

// ---- before a promotion

/**
 * Whom a new epoch will most probably begin on: named in the record beside the promises, which saves a write to etcd after them. Only where the
 * old primary is lost: if the successor is lost as well, before it has begun, the one that is left must not go on.
 */
export function nameSuccessor(turn: Turn, target: Region | null, old: Region | null): void {
  const { move, settings } = turn.state
  if (move?.phase !== 'fencing' || !isPair(settings.regions, settings.commit) || move.alone.is !== null) return
  const isAble = (region: Region): boolean =>
    agentSilenceMs(turn.state, region, turn.now) <= timings.reachableMs && isFit(turn.state, region)
  const order = [target, ...settings.regions.filter((each) => each !== old), old].filter((each) => each !== null)
  const successor = order.find(isAble)
  if (successor !== undefined) nameAlone(turn, successor)
}

/** @returns whether `region` may be promoted: the record names it. If it does not, it is asked to. */
export function isNamed(turn: Turn, move: Fencing, region: Region): boolean {
  const { settings } = turn.state
  if (!isPair(settings.regions, settings.commit)) return true
  // While a swap is under way, the record may name the other node already.
  if (move.alone.asked === null && move.alone.is?.region === region) return true
  nameAlone(turn, region)
  return false
}

function nameAlone(turn: Turn, region: Region): void {
  const { move } = turn.state
  const record = turn.state.record?.record ?? null
  if (move?.phase !== 'fencing' || move.alone.asked !== null || record?.epoch !== move.claim.epoch) return
  turn.state = { ...turn.state, move: { ...move, alone: { ...move.alone, asked: region } } }
  swap(turn, move.claim, { ...record, alone: region }, move.alone.is?.revision ?? move.claim.revision)
}

function swap(turn: Turn, claim: Claim, record: EpochRecord, expectRevision: string): void {
  turn.effects.push({ kind: 'record-alone', claim, record, expectRevision })
}

/** @returns whether a move went on by it, so that it is to be judged again */
export function onAloneReply(turn: Turn, epoch: number, alone: Region | null, outcome: SwapOutcome): boolean {
  if (outcome.result === 'won') noteRecord(turn, epoch, alone, outcome.revision)
  const { move, hold } = turn.state
  if (move?.phase === 'fencing' && move.claim.epoch === epoch && alone !== null) {
    if (outcome.result !== 'won') {
      endAttempt(turn, `the record could not be made to name ${alone}`)
      return false
    }
    const is = aloneFromSwap(epoch, alone, outcome.revision)
    turn.state = { ...turn.state, move: { ...move, alone: { asked: null, is } } }
    return true
  }
  if (hold?.promotion.fence.claim.epoch === epoch) recorded(turn, hold, alone, outcome)
  return false
}

function noteRecord(turn: Turn, epoch: number, alone: Region | null, revision: string): void {
  const view = turn.state.record
  if (view?.record?.epoch !== epoch) return
  turn.state = { ...turn.state, record: { ...view, record: { ...view.record, alone }, revision } }
}

// ---- while an epoch is held

/** The epoch has begun with a primary that commits alone; null in worlds of other sizes. */
export function firstPairing(alone: Alone | null, now: number): Pairing | null {
  if (alone === null) return null
  const orders = { turn: 0, isBusy: false, nextMs: now }
  return { alone, isTogether: false, way: 'alone', ...orders, markLsn: null, markMs: now, keptSinceMs: null }
}

/** The primary has told where its WAL ends, and up to where the other node has flushed it. */
export function noteFollower(turn: Turn, region: Region): void {
  const { hold, agents } = turn.state
  const end = agents[region]?.status.position?.lsn ?? null
  if (hold?.pairing == null || hold.promotion.region !== region || end === null) return
  const { markLsn, markMs, keptSinceMs } = hold.pairing
  const flushed = agents[region]?.status.followers[0]?.flushLsn ?? null
  const hasKept = flushed !== null && (markLsn === null || compareLsns(flushed, markLsn) >= 0)
  const isBehind = turn.now - markMs > timings.behindMs
  const pace = hasKept
    ? { markLsn: end, markMs: turn.now, keptSinceMs: isBehind ? null : (keptSinceMs ?? turn.now) }
    : { markLsn: markLsn ?? end, markMs, keptSinceMs: isBehind ? null : keptSinceMs }
  change(turn, hold, pace)
}

function change(turn: Turn, hold: Hold, changed: Partial<Pairing>): void {
  if (hold.pairing === null) return
  turn.state = { ...turn.state, hold: { ...hold, pairing: { ...hold.pairing, ...changed } } }
}

/** On each tick: what is to be changed next, one thing at a time. */
export function supervisePairing(turn: Turn): void {
  const { hold } = turn.state
  if (hold?.pairing == null || !hold.active || hold.pairing.isBusy || turn.now < hold.pairing.nextMs) return
  const { alone, isTogether, way } = hold.pairing
  const wish = wishOf(turn.state, hold, hold.pairing, turn.now)
  if (wish === 'alone' && alone === null) record(turn, hold, hold.promotion.region)
  else if (wish === 'alone' && way !== 'alone') order(turn, hold, alone)
  else if (wish === 'together' && way !== 'together') order(turn, hold, null)
  else if (wish === 'together' && !isTogether) record(turn, hold, null)
}

/** Who should confirm; null: it stays as it is. */
function wishOf(state: State, { promotion }: Hold, pairing: Pairing, now: number): Pairing['way'] {
  const { region: primary, fence } = promotion
  // One that is silent may be lost itself, and one that hangs is failed over from: only a primary at work tells that the other is behind.
  const view = state.agents[primary]
  if (view === undefined || now - view.receivedMs > timings.witnessMs || !isAtWork(view.status)) return null
  const heardMs = view.receivedMs
  if (heardMs - pairing.markMs > timings.behindMs) return 'alone'
  const other = state.settings.regions.find((each) => each !== primary)
  if (other === undefined || pairing.keptSinceMs === null || now - pairing.keptSinceMs < timings.keptUpMs) return null
  const isBeside = agentSilenceMs(state, other, now) <= timings.reachableMs && isFit(state, other)
  return isBeside && follows(state, { region: other, primary, epoch: fence.claim.epoch }) ? 'together' : null
}

function isAtWork({ state, responsive, position }: AgentStatus): boolean {
  return state === 'primary' && responsive && position !== null
}

/** From the moment on in which the record may name nobody any more, the node must not be told to commit alone. */
function record(turn: Turn, hold: Hold, alone: Region | null): void {
  const known = turn.state.record?.record ?? null
  const { claim } = hold.promotion.fence
  if (known?.epoch !== claim.epoch || known.state !== 'active') return
  change(turn, hold, { isBusy: true, alone: null, isTogether: false })
  swap(turn, claim, { ...known, alone }, hold.revision)
}

function recorded(turn: Turn, hold: Hold, alone: Region | null, outcome: SwapOutcome): void {
  if (outcome.result !== 'won') {
    // What it says now is read first.
    change(turn, hold, { isBusy: false, nextMs: turn.now + timings.confirmRetryMs })
    turn.effects.push({ kind: 'read-record' })
    return
  }
  const { claim } = hold.promotion.fence
  const evidence = alone === null ? null : aloneFromSwap(claim.epoch, alone, outcome.revision)
  change(turn, { ...hold, revision: outcome.revision }, { isBusy: false, alone: evidence, isTogether: alone === null })
  const reason =
    alone === null
      ? 'Each commit is confirmed by both nodes: either can be lost'
      : `The other node is behind: ${alone} commits alone, and nobody can take over from it`
  announce(turn, alone === null ? 'together' : 'alone', reason, claim.epoch, { region: alone })
}

function order(turn: Turn, hold: Hold, alone: Alone | null): void {
  const next = (hold.pairing?.turn ?? 0) + 1
  change(turn, hold, { isBusy: true, turn: next, way: null })
  turn.effects.push({ kind: 'confirm', promotion: hold.promotion, turn: next, alone })
}

/** @param way what the node does now; null: that isn't known */
export function onConfirmReply(turn: Turn, epoch: number, replied: number, way: Pairing['way']): void {
  const { hold } = turn.state
  if (hold?.pairing == null || hold.promotion.fence.claim.epoch !== epoch || hold.pairing.turn !== replied) return
  const nextMs = way === null ? turn.now + timings.confirmRetryMs : turn.now
  change(turn, hold, { isBusy: false, way, nextMs })
}

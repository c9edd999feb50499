// One Postgres node under orders: promise, promote, follow. Decisions are in decisions.ts; this is the order of the steps around them,
// one order at a time. The agent carries them out, and so does the simulator.
import type { FollowReply, NodeState } from '#protocol/agent.ts'
import type { RestoreOrder, RestoreReply } from '#protocol/backups.ts'
import type { History, Position } from '#protocol/epoch.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { asks } from '#runtime/procedure.ts'
import { Confirming } from './confirming.ts'
import {
  canonicalLsn,
  decideFollow,
  decidePromise,
  decidePromote,
  quorumStandbys,
  rebuildSteps,
  resolveAhead,
  rewoundFarEnough,
  settleAhead,
  standing,
  type ConfirmOrder,
  type Duty,
  type FollowDecision,
  type FollowOrder,
  type Kept,
  type NodeView,
  type PromoteOrder,
  type RebuildStep,
} from './decisions.ts'
import { positionAt } from './history.ts'
import type { Begun, FirstCommit, NodeCommands, NodePorts, Steps, Stop, StopSignal } from './node-commands.ts'
import { Refused, Superseded } from './refused.ts'
import type { StreamStart } from './replication-anticipation.ts'
import { Restoring } from './restoring.ts'
import { Straying } from './straying.ts'
import { Turns } from './turns.ts'

/** A walreceiver that outlives this time is ended with the whole of Postgres. */
const cutTimeoutMs = 1000
/** A promise is answered without a position if the end of the WAL isn't known by then; at once, where Postgres has to start for it. */
const positionTimeoutMs = 2000
const primaryLookMs = 100

type Copying = 'rewind' | 'basebackup'
export type Standing = ReturnType<typeof standing>

/** A search for the end of the WAL, once no more can arrive. */
type Search = { isOver: boolean }

export class NodeSteps<Signal extends StopSignal> {
  readonly #ports: NodePorts<Signal>
  readonly #ask = asks<NodeCommands<Signal>>()
  #kept: Kept
  #commit: CommitMode
  #duty: Duty = { kind: 'none' }
  /** Of orders, and of changes of what is kept. */
  readonly #turns: Turns<Signal>
  readonly #saves: Turns<Signal>
  #search: Search | null = null
  #endLsn: string | null = null
  /** Ends what runs on in the background under the present promise. */
  #background: Stop<Signal>
  #copying: Copying | null = null
  #first: FirstCommit | null = null
  #isPromoting = false
  readonly #restoring: Restoring<Signal>
  readonly #straying: Straying<Signal>
  readonly #confirming: Confirming<Signal>

  constructor(ports: NodePorts<Signal>, kept: Kept, commit: CommitMode) {
    this.#ports = ports
    this.#kept = kept
    this.#commit = commit
    this.#turns = new Turns(ports)
    this.#saves = new Turns(ports)
    this.#background = ports.newStop()
    this.#confirming = new Confirming(ports)
    this.#straying = new Straying(ports)
    this.#restoring = new Restoring(ports, {
      view: () => this.view(),
      raise: (epoch) => this.#raise(epoch),
      keep: (change) => this.#keep(change),
      forgetEnd: () => this.#forgetEnd(),
      background: () => this.#background.signal,
    })
  }

  get kept(): Kept {
    return this.#kept
  }

  get duty(): Duty {
    return this.#duty
  }

  get isCopying(): boolean {
    return this.#copying !== null
  }

  get epochCommitted(): boolean {
    const result = this.#first?.result ?? null
    return this.#duty.kind === 'primary' && result !== null && !(result instanceof Error)
  }

  view(): NodeView {
    return { region: this.#ports.region, kept: this.#kept, duty: this.#duty, endLsn: this.#endLsn }
  }

  state(): NodeState {
    if (this.#isPromoting) return 'promoting'
    if (this.#restoring.isUnderWay || (this.#copying !== null && this.#kept.incomplete !== null)) return 'rewinding'
    const server = this.#ports.serverState()
    if (server !== 'up') return server
    return this.#duty.kind === 'primary' ? 'primary' : 'standby'
  }

  /** Where the node stands; null while it is incomplete, or nothing is known of its WAL. @param seenLsn at the last look */
  positionFrom(seenLsn: string | null): Position | null {
    const lsn = this.#endLsn ?? seenLsn
    return lsn === null || this.#kept.incomplete !== null ? null : positionAt(this.#kept.history, lsn)
  }

  /** Postgres ended by itself: whatever it was told to be, it is that no more. */
  postgresCrashed(): void {
    if (this.#copying !== null || this.#restoring.isUnderWay) return
    const was = this.#duty.kind
    this.#duty = { kind: 'none' }
    this.#first = null
    this.#forgetEnd()
    this.#endBackground(new Error('Postgres ended'))
    this.#ports.note('agent-crashed', this.#kept.promised, 'Postgres ended by itself', { was })
  }

  shutDown(): void {
    this.#endBackground(new Error('the agent ends'))
  }

  // ---- orders

  /** Starts Postgres as a standby without a source; an incomplete cluster stays down until an order comes. */
  *boot(): Steps<Signal, void> {
    yield* this.#turns.inTurn(() => this.#revive())
  }

  /** @throws Refused, Superseded */
  *promise(epoch: number): Steps<Signal, Standing> {
    this.#interruptBelow(epoch)
    const { waitMs, isNew } = yield* this.#turns.inTurn(() => this.#promiseInTurn(epoch))
    yield* this.#awaitEnd(waitMs, null)
    const stands = standing(this.#kept, this.#endLsn)
    const { position, consistent } = stands
    // A node that is starting is asked again and again.
    if (isNew || position !== null)
      this.#ports.note('agent-promised', epoch, `below epoch ${epoch} this node neither takes WAL nor is primary`, {
        position,
        consistent,
      })
    return stands
  }

  *#promiseInTurn(epoch: number): Steps<Signal, { readonly waitMs: number; readonly isNew: boolean }> {
    const decision = decidePromise(this.view(), epoch)
    this.#ports.decided('promise', decision.kind)
    if (decision.kind === 'refuse') throw new Refused(this.#kept.promised, decision.reason)
    const isNew = decision.kind === 'raise'
    const staysUp = this.#ports.serverState() === 'up' && !(isNew && decision.stopPrimary)
    yield* isNew ? this.#raise(epoch) : this.#locate()
    return { waitMs: staysUp ? positionTimeoutMs : 0, isNew }
  }

  /** Nothing was ever confirmed by an earlier disk of this node. @throws Refused */
  *beOriginal(disk: string): Steps<Signal, void> {
    if (disk !== this.#kept.disk) throw new Refused(this.#kept.promised, `the disk is ${this.#kept.disk}, saw ${disk}`)
    if (this.#kept.empty) yield* this.#keep({ empty: false })
  }

  /** Returns once the epoch's first commit has its quorum. @throws Refused, Superseded */
  *promote(order: PromoteOrder, commit: CommitMode): Steps<Signal, Begun> {
    const first = yield* this.#turns.inTurn((signal) => this.#promoteInTurn(order, commit, signal))
    if (first?.epoch !== order.epoch)
      throw new Refused(this.#kept.promised, `epoch ${order.epoch} has ended on this node`)
    yield* this.#turns.until(() => first.result !== null)
    if (first.result instanceof Error) throw first.result
    return first.result as Begun
  }

  *#promoteInTurn(order: PromoteOrder, commit: CommitMode, signal: Signal): Steps<Signal, FirstCommit | null> {
    yield* this.#awaitEnd(positionTimeoutMs, signal)
    const decision = decidePromote(this.view(), order)
    this.#ports.decided('promote', decision.kind)
    if (decision.kind === 'refuse') throw new Refused(this.#kept.promised, decision.reason)
    if (decision.kind === 'promote') yield* this.#becomePrimary(order.epoch, commit, decision, signal)
    return this.#first
  }

  /** Returns once commits are confirmed as the order says. @throws Refused, Superseded */
  *confirm(order: ConfirmOrder): Steps<Signal, void> {
    yield* this.#turns.inTurn((signal) => this.#confirming.take(order, this.view(), signal))
    yield* this.#confirming.settle(order, this.#background.signal)
  }

  /** @throws Refused, Superseded */
  *follow(order: FollowOrder): Steps<Signal, FollowReply['way']> {
    this.#interruptBelow(order.epoch)
    return yield* this.#turns.inTurn((signal) => this.#followInTurn(order, signal))
  }

  *#followInTurn(order: FollowOrder, signal: Signal): Steps<Signal, FollowReply['way']> {
    let decision = this.#decideFollow(order)
    // A primary has more than any backup.
    if (decision.kind === 'adopt' || (decision.kind !== 'refuse' && this.#restoring.isUnderWay)) {
      yield* this.#raise(order.epoch)
      decision = this.#decideFollow(order)
    }
    if (decision.kind === 'locate') {
      yield* this.#locate()
      yield* this.#awaitEnd(positionTimeoutMs, signal)
      decision = this.#decideFollow(order)
    }
    switch (decision.kind) {
      case 'refuse':
        throw new Refused(this.#kept.promised, decision.reason)
      case 'adopt':
      case 'locate':
        throw new Refused(this.#kept.promised, 'the end of the WAL is not known: Postgres is not up yet; ask again')
      case 'repeat':
        return yield* this.#repeat(order, signal)
      case 'attach':
        yield* this.#attach(order, signal)
        return 'attach'
      case 'rewind':
        return this.#startCopy(order, decision.forkLsn)
      case 'basebackup':
        break
    }
    return this.#startCopy(order, null)
  }

  #decideFollow(order: FollowOrder): FollowDecision {
    const decision = decideFollow(this.view(), order)
    this.#ports.decided('follow', decision.kind)
    return decision
  }

  /** Whoever has the turn may be waiting for something that a higher epoch makes pointless. */
  #interruptBelow(epoch: number): void {
    if (epoch > this.#kept.promised) this.#turns.interrupt(new Superseded(epoch))
  }

  /** Changes what is kept, on disk first; one change after another, each upon the last. */
  *#keep(change: Partial<Kept>): Steps<Signal, void> {
    yield* this.#saves.inTurn(() => this.#save(change))
    this.#ports.changed()
  }

  *#save(change: Partial<Kept>): Steps<Signal, void> {
    const next = { ...this.#kept, ...change }
    yield* this.#ask('save', next)
    this.#kept = next
  }

  // ---- promise

  /** Rule 1, in turn. */
  *#raise(epoch: number): Steps<Signal, void> {
    this.#ports.cutStream()
    this.#endBackground(new Superseded(epoch))
    yield* this.#turns.until(() => this.#copying === null && !this.#restoring.isUnderWay)
    const wasPrimary = this.#duty.kind === 'primary'
    this.#duty = { kind: 'none' }
    this.#first = null
    // Nothing is answered before both are done, and a node that is cut off for nothing does no harm.
    yield* this.#turns.sideBySide(this.#keep({ promised: epoch }), this.#cut(wasPrimary))
  }

  *#cut(wasPrimary: boolean): Steps<Signal, void> {
    if (wasPrimary || this.#kept.incomplete !== null) yield* this.#ask('stop', 'immediate')
    yield* this.#revive()
  }

  #endBackground(reason: Error): void {
    this.#confirming.end(reason)
    this.#background.abort(reason)
    this.#background = this.#ports.newStop()
    this.#ports.wake()
  }

  /** Postgres up without a source, if its cluster is consistent. */
  *#revive(): Steps<Signal, void> {
    if (this.#kept.incomplete === null) yield* this.#makeBare()
    else this.#forgetEnd()
  }

  /** Sees to it that the end of the WAL is sought, unless it is known, or WAL arrives. A search that failed is begun again. */
  *#locate(): Steps<Signal, void> {
    const state = this.#ports.serverState()
    if (state === 'starting' && this.#search !== null) return
    if (state !== 'up') yield* this.#revive()
    else if (this.#duty.kind === 'none' && this.#kept.incomplete === null && this.#search === null) this.#seekEnd()
  }

  /** Takes the source away and sees to it that no WAL arrives; Postgres is started if it was down. */
  *#makeBare(): Steps<Signal, void> {
    const { serverState } = this.#ports
    this.#endLsn = null
    this.#forgetStream()
    yield* this.#configure(0, null, null)
    if (serverState() === 'up') {
      this.#ports.reload()
      try {
        yield* this.#ask('awaitNoReceiver', cutTimeoutMs)
      } catch (error) {
        const reason = `Postgres could not be cut off from its source in time and is stopped: ${(error as Error).message}`
        this.#ports.note('agent-cut-late', this.#kept.promised, reason)
        yield* this.#ask('stop', 'immediate')
      }
    }
    if (serverState() === 'stopped' || serverState() === 'crashed') yield* this.#ask('start')
    this.#seekEnd()
  }

  #forgetEnd(): void {
    this.#search = null
    this.#endLsn = null
  }

  #forgetStream(): void {
    this.#straying.forget()
    this.#ports.forgetStream()
  }

  #seekEnd(): void {
    const search = { isOver: false }
    this.#search = search
    this.#ports.begin(this.#findEnd(search, this.#background.signal))
  }

  *#findEnd(search: Search, signal: Signal): Steps<Signal, void> {
    try {
      if (this.#ports.serverState() !== 'up') yield* this.#ask('ready', this.#straying.isLeftBehind, signal)
      yield* this.#ask('awaitNoReceiver', cutTimeoutMs)
      const endLsn = canonicalLsn(yield* this.#ask('findEndOfWal', signal))
      const { history, ahead } = this.#kept
      if (ahead !== null) {
        const forks = yield* this.#ask('readForks')
        yield* this.#keep({ history: resolveAhead(history, ahead, forks), ahead: null })
      }
      if (this.#search === search) this.#endLsn = endLsn
      this.#ports.changed()
    } catch (error) {
      // Whoever needs it asks again.
      if (this.#search === search) this.#search = null
      this.#ports.note('agent-end-not-found', this.#kept.promised, `the end of the WAL: ${(error as Error).message}`)
    }
    search.isOver = true
    this.#ports.wake()
  }

  *#awaitEnd(withinMs: number, signal: Signal | null): Steps<Signal, void> {
    const search = this.#search
    if (search !== null) yield* this.#turns.until(() => search.isOver, withinMs, signal)
  }

  /** @param epoch whose followers confirm commits; 0 while the node is no primary */
  #configure(epoch: number, follow: FollowOrder | null, start: StreamStart | null): Steps<Signal, void> {
    const standbys = this.#commit === 'quorum' ? quorumStandbys(this.#ports.regions, this.#ports.region, epoch) : ''
    return this.#ask('configure', this.#commit, standbys, follow, start)
  }

  // ---- promotion

  *#becomePrimary(
    epoch: number,
    commit: CommitMode,
    { startLsn, history }: { readonly startLsn: string; readonly history: History },
    signal: Signal,
  ): Steps<Signal, void> {
    if (commit !== this.#commit) yield* this.#changeCommitMode(commit, startLsn, signal)
    // Not a byte of the epoch may be on disk before its beginning is.
    yield* this.#turns.sideBySide(
      this.#keep({ history, begun: epoch, empty: false }),
      this.#configure(epoch, null, null),
    )
    this.#duty = { kind: 'primary', epoch }
    this.#isPromoting = true
    this.#ports.changed()
    try {
      signal.throwIfAborted()
      this.#ports.reload()
      yield* this.#ask('promotePostgres', epoch, startLsn, signal)
    } catch (error) {
      this.#duty = { kind: 'none' }
      this.#isPromoting = false
      const reason = `the promotion failed: ${(error as Error).message}`
      this.#ports.note('agent-not-promoted', epoch, `${reason}; Postgres is stopped and started as a standby`)
      yield* this.#ask('stop', 'immediate')
      yield* this.#revive()
      throw new Refused(this.#kept.promised, `${reason}; take a new epoch`)
    }
    this.#isPromoting = false
    this.#forgetEnd()
    this.#ports.note(
      'agent-promoted',
      epoch,
      `Postgres takes writes from ${startLsn} on; the first commit waits for its quorum`,
    )
    this.#first = { epoch, result: null }
    const begun = { epoch, startLsn, history, promotedNs: this.#ports.nowNs() }
    this.#ports.begin(this.#commitFirst(this.#first, begun, this.#background.signal))
    this.#ports.changed()
  }

  /** Synchronous standbys are set from the start of Postgres or not at all, so that no commit falls into a gap. */
  *#changeCommitMode(commit: CommitMode, startLsn: string, signal: Signal): Steps<Signal, void> {
    this.#commit = commit
    yield* this.#ask('stop', 'fast')
    yield* this.#makeBare()
    yield* this.#awaitEnd(positionTimeoutMs, signal)
    if (this.#endLsn !== startLsn)
      throw new Refused(
        this.#kept.promised,
        `expected the WAL to end at ${startLsn} after a restart, saw ${this.#endLsn}`,
      )
  }

  *#commitFirst(first: FirstCommit, begun: Omit<Begun, 'committedNs'>, signal: Signal): Steps<Signal, void> {
    try {
      yield* this.#confirming.begin(begun.epoch, this.#commit)
      yield* this.#ask('commitEpoch', begun.epoch, signal)
      first.result = { ...begun, committedNs: this.#ports.nowNs() }
      this.#ports.note('agent-committed', begun.epoch, 'the first commit of the epoch has its quorum')
      this.#ports.changed()
    } catch (error) {
      first.result = new Refused(this.#kept.promised, `the first commit had no quorum: ${(error as Error).message}`)
    }
    this.#ports.wake()
  }

  /** Begins it, or tells how it stands. @throws Refused, also once for each restore that has failed; Superseded */
  *restore(order: RestoreOrder): Steps<Signal, RestoreReply> {
    this.#interruptBelow(order.epoch)
    return { isDone: yield* this.#turns.inTurn(() => this.#restoring.take(order, this.#commit)) }
  }

  // ---- following

  #beginFollowing({ epoch, primary }: FollowOrder): void {
    this.#duty = { kind: 'follower', epoch, primary }
    this.#forgetEnd()
    this.#forgetStream()
    this.#ports.changed()
  }

  *#attach(order: FollowOrder, signal: Signal): Steps<Signal, void> {
    this.#ports.prepareStream(order)
    const endLsn = this.#endLsn
    const timeline = Math.max(1, ...(yield* this.#ask('readForks')).map((fork) => fork.timeline))
    // Before the first byte arrives, the node must know to which epoch it belongs.
    yield* this.#keep({ history: order.history, ahead: order.ahead ? { epoch: order.epoch, timeline } : null })
    this.#beginFollowing(order)
    const start = order.ahead ? null : yield* this.#ask('expectTimeline', order.epoch, endLsn, signal)
    yield* this.#configure(0, order, start)
    this.#ports.reload()
    this.#ports.note('agent-attach', order.epoch, `takes WAL from ${order.primary}: its own is a prefix`)
  }

  /** The same order once more. A follower that can't be attached to a living primary needs a fresh copy. */
  *#repeat(order: FollowOrder, signal: Signal): Steps<Signal, FollowReply['way']> {
    if (this.#copying !== null) return this.#copying
    const forks = this.#kept.ahead === null ? [] : yield* this.#ask('readForks')
    const settled = settleAhead(this.#kept, order, forks)
    this.#ports.decided('settle', settled.kind)
    if (settled.kind === 'refuse') throw new Refused(this.#kept.promised, settled.reason)
    if (settled.kind === 'settle') yield* this.#keep({ history: order.history, ahead: null })
    if (!(yield* this.#straying.isLost(order.primary, signal))) return this.#ports.isStreaming() ? 'already' : 'attach'
    return this.#startCopy(order, null)
  }

  #startCopy(order: FollowOrder, forkLsn: string | null): Copying {
    const way = forkLsn === null ? 'basebackup' : 'rewind'
    const endLsn = this.#endLsn
    this.#beginFollowing(order)
    this.#copying = way
    this.#ports.note('agent-rebuild', order.epoch, `becomes a copy of ${order.primary} by ${way}`, { forkLsn, endLsn })
    this.#ports.begin(this.#copy(order, forkLsn, endLsn, this.#background.signal))
    return way
  }

  *#copy(order: FollowOrder, forkLsn: string | null, endLsn: string | null, signal: Signal): Steps<Signal, void> {
    const { epoch, primary } = order
    try {
      for (const step of rebuildSteps(forkLsn, endLsn)) yield* this.#copyStep(step, order, signal)
      this.#ports.note('agent-streaming', epoch, `consistent again, streams from ${primary}`)
    } catch (error) {
      this.#duty = { kind: 'none' }
      this.#ports.note('agent-rebuild-ended', epoch, `not consistent: ${(error as Error).message}`)
      if (this.#kept.incomplete !== null) yield* this.#ask('stop', 'immediate')
    }
    this.#copying = null
    this.#ports.changed()
    this.#ports.wake()
  }

  *#copyStep(step: RebuildStep, order: FollowOrder, signal: Signal): Steps<Signal, void> {
    const { epoch, primary, history } = order
    switch (step.kind) {
      case 'export':
        yield* this.#ask('exportTail', epoch, step.fromLsn, step.toLsn)
        return
      case 'await-primary':
        // For the promotion, not for the epoch's first commit: that commit may be waiting for this very node.
        while (!(yield* this.#ask('seesPrimary', primary, signal))) {
          signal.throwIfAborted()
          yield* this.#ask('pause', primaryLookMs)
        }
        return
      case 'mark':
        yield* this.#keep({ incomplete: { epoch, primary } })
        return
      case 'copy':
        yield* this.#becomeCopy(order, step.forkLsn, signal)
        return
      case 'await-stream':
        yield* this.#straying.awaitStream(primary, signal)
        return
      case 'unmark':
        yield* this.#keep({ incomplete: null, empty: false, history, ahead: null })
    }
  }

  /** By a rewind to `forkLsn`, if that goes back far enough, else (or if it is null) by a base backup. */
  *#becomeCopy(order: FollowOrder, forkLsn: string | null, signal: Signal): Steps<Signal, void> {
    const { primary } = order
    yield* this.#ask('stop', 'fast')
    const isRewound = forkLsn !== null && rewoundFarEnough(yield* this.#ask('rewind', primary, signal), forkLsn)
    if (!isRewound) yield* this.#ask('baseBackup', primary, signal)
    signal.throwIfAborted()
    yield* this.#configure(0, order, null)
    yield* this.#ask('start')
    yield* this.#ask('ready', this.#straying.isLeftBehind, signal)
  }
}

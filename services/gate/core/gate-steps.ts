// The gate's part in a failover: what it knows of the region's right to write, how it watches Postgres, what a drain waits for, and the
// way of each write. The steps that the gate carries out, and the simulator too.
import { type Permit, type PermitRequest, permitValidMs, type WriteRegion } from '#protocol/permit.ts'
import { asks } from '#runtime/procedure.ts'
import { judge } from './acknowledge.ts'
import type { Answer, GateCommands, GatePorts, Steps } from './gate-commands.ts'
import {
  type Accepted,
  acceptPermit,
  acceptPromotion,
  acceptWriteRegion,
  type Authority,
  knownPrimary,
  noAuthority,
  permittedEpoch,
} from './authority.ts'
import type { Drain, DrainRequest } from './drain.ts'
import { isStale, noProbe, type Probe, probeFrom, type Readiness, readyForWrites } from './readiness.ts'
import { type Tried, WritePath } from './write-path.ts'

/** Interval between checks of Postgres and of the app. */
export const checkIntervalMs = 500
/** Below the time that a controller gives a drain, so that it learns the reason. */
const settleTimeoutMs = 1500
/** Postgres answered so lately: it is taken to be there. */
const answerValidMs = 2000

export class GateSteps<Write> {
  readonly #ports: GatePorts<Write>
  readonly #ask = asks<GateCommands<Write>>()
  readonly #path: WritePath<Write>
  #authority: Authority
  #probe: Probe = noProbe
  #replayed = ''
  #answeredMs = Number.NEGATIVE_INFINITY
  #looksBegun = 0
  #looksEnded = 0
  #isProbing = false
  #wasReady = false

  constructor(ports: GatePorts<Write>) {
    this.#ports = ports
    this.#authority = noAuthority(ports.region)
    this.#path = new WritePath({
      nowMs: ports.nowMs,
      authority: () => this.#authority,
      isReady: () => this.readiness().ready,
      isPromoted: () => this.#probe.promotedEpoch > 0,
      look: () => this.look(),
      writeHere: (write, deadlineMs) => this.#writeHere(write, deadlineMs),
      refuse: (reason) => this.#refuse(reason),
      reopen: () => ports.start(this.#reopen()),
      decided: ports.decided,
    })
  }

  // ---- what it knows

  get authority(): Authority {
    return this.#authority
  }

  /** False while the WAL must come to rest, and while another region is the write region. */
  get mayWrite(): boolean {
    return this.#path.door().kind === 'open'
  }

  /** Whom the region's role goes to; null if nobody drains it. */
  get drainingTo(): ReturnType<WritePath<Write>['drainingTo']> {
    return this.#path.drainingTo()
  }

  /** The epoch of a permit that is valid now; null without one. */
  get permittedEpoch(): number | null {
    return permittedEpoch(this.#authority, this.#ports.nowNs())
  }

  get isAnswering(): boolean {
    return this.#ports.nowMs() - this.#answeredMs < answerValidMs
  }

  /** Might reads be old? */
  get isStale(): boolean {
    return isStale(this.#authority, this.#probe, this.#ports.commit, this.#ports.nowNs())
  }

  readiness(): Readiness {
    if (!this.#ports.isServing()) return { ready: false, reason: 'the app of this region does not answer' }
    return readyForWrites(this.#authority, this.#probe, this.#ports.commit, this.#ports.nowNs())
  }

  // ---- what it is told

  /** From here on a permit counts that answers it. */
  requestPermit(): PermitRequest {
    const { nowNs, run } = this.#ports
    return { run, atNs: String(nowNs()) }
  }

  /** False if a higher epoch is known, or if it isn't meant for this region and run. */
  takePermit(permit: Permit): boolean {
    const { dataSet, run } = this.#ports
    return permit.dataSet === dataSet && this.#take(acceptPermit(this.#authority, permit, run))
  }

  /** False if a higher epoch is known. */
  takeWriteRegion(told: WriteRegion): boolean {
    if (told.dataSet !== this.#ports.dataSet) return false
    return this.#take(acceptWriteRegion(this.#authority, told, this.#ports.nowNs(), permitValidMs))
  }

  #take({ accepted, authority }: Accepted): boolean {
    if (!accepted) return false
    const { region, note, relay, start } = this.#ports
    const before = this.#authority
    const wasPermitted = this.permittedEpoch
    this.#authority = authority
    const [from, to] = [knownPrimary(before), knownPrimary(authority)]
    const isNew = before.epoch !== authority.epoch || from !== to
    if (from === region && to !== region) this.#path.movedAway()
    if (isNew) {
      note('write-region', authority.epoch, `the write region is ${to ?? 'unknown'}`)
      start(this.look())
    }
    const isPermitted = wasPermitted !== this.permittedEpoch
    if (isPermitted) relay()
    if (isNew || isPermitted) this.changed()
    return true
  }

  /** Something has changed that writes may be waiting for. */
  changed(): void {
    const { ready, reason } = this.readiness()
    if (ready !== this.#wasReady)
      this.#ports.note(ready ? 'ready' : 'not-ready', this.#authority.epoch, `for writes: ${reason}`)
    this.#wasReady = ready
    this.#path.noteFacts()
    this.#ports.wake()
  }

  // ---- Postgres

  /** Watches the region's Postgres for as long as the gate runs. */
  *watch(): Steps<Write, void> {
    while (!this.#ports.isStopped()) {
      yield* this.look()
      yield* this.#ask('untilNextCheck')
    }
  }

  /** Ends after a look that began now: one that is under way may have begun before what is to be seen. */
  *look(): Steps<Write, void> {
    const wanted = this.#looksBegun + 1
    const isFree = (): boolean => this.#looksBegun === this.#looksEnded
    while (this.#looksEnded < wanted) {
      if (isFree()) yield* this.#lookOnce()
      else yield* this.#ask('until', () => isFree() || this.#looksEnded >= wanted, Number.POSITIVE_INFINITY)
    }
  }

  *#lookOnce(): Steps<Write, void> {
    const { dataSet, nowMs, nowNs, start, warn } = this.#ports
    this.#looksBegun += 1
    const askedNs = nowNs()
    let reason = 'expected an answer of Postgres in time, saw none'
    let seen
    try {
      seen = yield* this.#ask('lookAtPostgres')
    } catch (error) {
      // Whereas one that is only slow is waited for a little longer.
      this.#answeredMs = Number.NEGATIVE_INFINITY
      reason = (error as Error).message
      seen = null
    }
    if (seen === null) {
      if (this.#probe.isPrimary) warn(reason)
      this.#probe = noProbe
    } else {
      this.#answeredMs = nowMs()
      const hasReplayed = seen.replayed !== this.#replayed
      this.#replayed = seen.replayed
      this.#probe = probeFrom(this.#probe, seen, this.#authority, hasReplayed, askedNs)
      if (seen.isPrimary) start(this.#probeCommits())
      this.#take(acceptPromotion(this.#authority, dataSet, this.#probe.promotedEpoch))
    }
    this.#looksEnded += 1
    this.changed()
  }

  /** One at a time: a commit that hangs is neither cancelled nor joined by a second one. */
  *#probeCommits(): Steps<Write, void> {
    if (this.#isProbing || !this.mayWrite) return
    this.#isProbing = true
    const sentNs = this.#ports.nowNs()
    try {
      // From its beginning on a drain sees the transaction and waits for it; before it, this one sees the drain.
      yield* this.#ask('beginProbe')
      const isConfirmed = yield* this.#ask('endProbe', this.mayWrite)
      if (isConfirmed && this.#probe.isPrimary) {
        this.#probe = { ...this.#probe, committedNs: sentNs, freshNs: sentNs }
        this.changed()
      }
    } catch {
      // The next look says what is wrong.
    } finally {
      this.#isProbing = false
    }
  }

  // ---- drains

  /**
   * Ends when every write in flight has its commit record in the WAL; from then on nothing is written.
   * @returns a position that covers them all; null: refused, since the epoch is known already. @throws if they did not settle in time
   */
  *drain(request: DrainRequest): Steps<Write, string | null> {
    const { dataSet, nowMs, note, start, turnAway } = this.#ports
    const drain = request.dataSet === dataSet ? this.#path.beginDrain(request) : null
    if (drain === null) return null
    note('drain', request.epoch, `asked to hand writes over to ${request.forwardTo}`)
    start(this.#endInTime(drain))
    turnAway('writes are being handed over')
    this.changed()
    try {
      const lsn = yield* this.#ask('settle', nowMs() + Math.min(settleTimeoutMs, request.holdMs))
      note('drained', request.epoch, `every write in flight lies below ${lsn}`)
      return lsn
    } catch (error) {
      this.undrain()
      throw error
    }
  }

  *#reopen(): Steps<Write, void> {
    yield* this.#ask('reopen')
  }

  *#endInTime(drain: Drain): Steps<Write, void> {
    yield* this.#ask('pause', drain.request.holdMs)
    if (this.#path.has(drain)) this.undrain()
  }

  undrain(): void {
    if (!this.#path.endDrain()) return
    const { note, relay, start } = this.#ports
    note('drain-ended', this.#authority.epoch, 'writes are no longer held')
    start(this.look())
    relay()
    this.changed()
  }

  // ---- writes

  /** @param holdMs above 0: another gate has handed the write over, and it is kept so long until this region is ready for it */
  write(write: Write, holdMs: number): Steps<Write, Answer> {
    return this.#path.pass(write, holdMs)
  }

  *#writeHere(write: Write, deadlineMs: number): Steps<Write, Tried> {
    const { commit, decided, relay } = this.#ports
    if (commit === 'async' && this.permittedEpoch === null)
      return { answer: this.#refuse('no valid permit'), isUntouched: false }
    const served = yield* this.#ask('serve', write, deadlineMs)
    const verdict = judge(served, commit, this.permittedEpoch)
    decided('verdict', `${served.kind} ${verdict.outcome}`)
    if (verdict.outcome !== 'ok') {
      const { status, ...told } = verdict
      const body = { ...told, primary: knownPrimary(this.#authority) }
      return { answer: { status, body }, isUntouched: served.kind === 'not-done' }
    }
    relay()
    return { answer: { status: verdict.status, body: verdict.reply }, isUntouched: false }
  }

  #refuse(reason: string): Answer {
    const primary = knownPrimary(this.#authority)
    return { status: 503, body: { error: 'not-here', outcome: 'failed', reason, primary } }
  }
}

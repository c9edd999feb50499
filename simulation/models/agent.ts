// A node: the agent and its Postgres, in one container. The steps are those that ship (orchestrator/agent/core/node-steps.ts); this is
// what they meet: a disk that takes its time, a Postgres that starts, ends, streams and is copied.
import {
  followerName,
  type ConfirmOrder,
  type FollowOrder,
  type Kept,
  type PromoteOrder,
} from '#orchestrator/agent/core/decisions.ts'
import type {
  NodeCommands,
  NodePorts,
  ServerState,
  Steps as NodeStepsOf,
} from '#orchestrator/agent/core/node-commands.ts'
import { NodeSteps } from '#orchestrator/agent/core/node-steps.ts'
import { paceOf } from '#orchestrator/agent/core/pacing.ts'
import { Lateness } from '#orchestrator/controller/core/lateness.ts'
import { Refused } from '#orchestrator/agent/core/refused.ts'
import type { AgentStatus, FollowReply, PromiseReply } from '#protocol/agent.ts'
import type { RestoreOrder, RestoreReply } from '#protocol/backups.ts'
import type { History } from '#protocol/epoch.ts'
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import type { Chance } from '#runtime/chance.ts'
import { type Ending, simulate, type Simulated, taking } from '../carry-out.ts'
import type { Coverage } from '../coverage.ts'
import type { Checker } from '../invariants.ts'
import type { Network } from '../network.ts'
import { Process } from '../process.ts'
import { Stop, type Steps } from '../steps.ts'
import type { Timeline } from '../timeline.ts'
import { Waits } from '../waits.ts'
import { statusOf } from './agent-status.ts'
import type { Archive } from './archive.ts'
import { Disk } from './disk.ts'
import { Postgres } from './postgres.ts'
import { lsnText, type WalRecord } from './wal.ts'

export interface AgentPorts {
  readonly regions: readonly Region[]
  readonly region: Region
  readonly site: number
  readonly commit: CommitMode
  readonly walKept: number | null
  readonly network: Network
  readonly timeline: Timeline
  readonly chance: Chance
  readonly coverage: Coverage
  readonly checker: Checker
  readonly archive: Archive | null
  readonly trace: (site: number, text: string) => void
  readonly nodeOf: (region: Region) => Agent
  readonly sendHeartbeat: (status: AgentStatus, lateMs: number) => void
}

const promotionTimeoutMs = 10_000

/** What Postgres finds when it reads its settings. */
interface Settings {
  readonly standbys: string
  readonly follow: FollowOrder | null
}

export class Agent {
  readonly process: Process
  readonly postgres: Postgres
  readonly disk: Disk
  readonly region: Region
  readonly #ports: AgentPorts
  readonly #waits: Waits
  readonly #commands: Simulated<NodeCommands<Stop>>
  #steps: NodeSteps<Stop>
  #settings: Settings
  /** Until Postgres takes connections, unless it is stopped before; another start is another object. */
  #starting: object | null = null
  #hasReceiver = false
  /** Of what a broken-off copy has left, its source has the original; what the node itself had was exported before that one. */
  #hasOwnData = true
  /** What a copy is about to take the place of. */
  #replaced: readonly WalRecord[] | null = null
  #incarnation = 0
  #isHeartbeatDue = false
  #lateMs = 0
  #status: AgentStatus | null = null
  #hasCrashed = false
  /** Orders that came before the agent was up. */
  #early: (() => void)[] | null = null
  /** What a rebuild has put into files before it threw anything away. */
  readonly exported = new Set<WalRecord>()

  constructor(ports: AgentPorts) {
    this.#ports = ports
    this.region = ports.region
    this.disk = new Disk(this.region)
    this.process = new Process(ports.site, `postgres.${this.region}`, ports.timeline, ports.chance)
    this.#waits = new Waits(this.process)
    this.#settings = { standbys: '', follow: null }
    this.postgres = new Postgres({
      site: ports.site,
      process: this.process,
      network: ports.network,
      chance: ports.chance,
      walKept: ports.walKept,
      appended: (_, name) => ports.checker.appended(this.region, name),
      flushed: () => (this.#status = null),
      changed: () => this.#changed(),
    })
    this.#commands = this.#simulated()
    this.#steps = this.#newSteps()
  }

  #newSteps(): NodeSteps<Stop> {
    const { coverage, commit } = this.#ports
    const ports: NodePorts<Stop> = {
      regions: this.#ports.regions,
      region: this.region,
      serverState: () => this.#serverState(),
      isStreaming: () => this.postgres.isUp && this.postgres.isStreaming,
      turnedAway: () => this.postgres.turnedAway,
      nowMs: () => this.process.now,
      nowNs: () => '0',
      newStop: () => new Stop(),
      begin: (steps) => this.#run(steps, () => {}),
      cutStream: () => this.postgres.setSource(null),
      prepareStream: () => {},
      forgetStream: () => {},
      reload: () => this.#readSettings(),
      changed: () => this.#changed(),
      wake: () => this.#waits.wake(),
      note: (_kind, _epoch, reason) => this.#trace(reason),
      decided: (what, kind) => coverage.count(`${what} decision`, kind),
    }
    return new NodeSteps(ports, this.disk.load(), commit)
  }

  #run<Result>(
    steps: NodeStepsOf<Stop, Result>,
    done: (result: Result) => void,
    failed?: (error: Error) => void,
  ): void {
    simulate(steps, this.#commands, done, failed)
  }

  // ---- the container

  boot(): void {
    this.#incarnation += 1
    this.#hasCrashed = false
    this.#starting = null
    this.#replaced = null
    this.#status = null
    this.#steps = this.#newSteps()
    this.#early = []
    this.process.after(this.#ports.chance.between(50, 400), () => {
      this.#run(this.#steps.boot(), () => {})
      for (const order of this.#early ?? []) order()
      this.#early = null
    })
    const lateness = new Lateness()
    this.process.onBeat(({ lateMs, isDue }) => {
      this.#lateMs = lateness.observe(this.process.now, lateMs)
      if (isDue(paceOf(this.status(), this.#ports.regions, this.#ports.commit).heartbeatMs)) this.#heartbeat()
    })
  }

  #whenUp(order: () => void): void {
    if (this.#early === null) order()
    else this.#early.push(order)
  }

  kill(): void {
    this.postgres.stop(true)
    this.process.kill()
    this.#waits.forget()
  }

  /** The node dies with all that it had on disk. */
  loseDisk(): void {
    this.kill()
    this.disk.lose()
    this.postgres.empty()
  }

  /** The postmaster alone ends; the agent notices at once. */
  crashPostgres(): void {
    if (!this.process.isUp || !this.postgres.isUp) return
    this.postgres.stop(true)
    this.#hasCrashed = true
    this.#steps.postgresCrashed()
    this.#changed()
  }

  // ---- what it tells

  get isConsistent(): boolean {
    const { incomplete, empty } = this.#steps.kept
    return incomplete === null && !empty
  }

  get isRebuilding(): boolean {
    return this.#steps.isCopying
  }

  get isPrimary(): boolean {
    return this.postgres.isUp && this.postgres.role === 'primary' && this.#steps.duty.kind === 'primary'
  }

  get isStreaming(): boolean {
    return this.#steps.duty.kind === 'follower' && this.postgres.isUp && this.postgres.isStreaming
  }

  #serverState(): ServerState {
    if (this.postgres.isUp) return 'up'
    if (this.#starting !== null) return 'starting'
    return this.#hasCrashed ? 'crashed' : 'stopped'
  }

  status(): AgentStatus {
    this.#status ??= statusOf(this, this.#steps, this.#ports.regions, this.#incarnation)
    return this.#status
  }

  #changed(): void {
    this.#status = null
    if (this.#isHeartbeatDue || !this.process.isUp) return
    this.#isHeartbeatDue = true
    this.process.after(0, () => {
      this.#isHeartbeatDue = false
      this.#heartbeat()
    })
  }

  #heartbeat(): void {
    this.#ports.sendHeartbeat(this.status(), this.#lateMs)
  }

  #trace(text: string): void {
    this.#ports.trace(this.#ports.site, `node ${this.region}: ${text}`)
  }

  // ---- orders

  promise(epoch: number, answer: (reply: PromiseReply | Refused) => void): void {
    const promised = (stands: Omit<PromiseReply, 'region' | 'epoch' | 'atNs'>): void => {
      this.#ports.checker.promised(this.region, epoch)
      answer({ region: this.region, epoch, ...stands, atNs: '0' })
    }
    this.#whenUp(() => this.#run(this.#steps.promise(epoch), promised, this.#refusing(answer)))
  }

  /** Its disk was there before the first epoch. */
  original(disk: string): void {
    this.#whenUp(() =>
      this.#run(
        this.#steps.beOriginal(disk),
        () => {},
        () => {},
      ),
    )
  }

  promote(order: PromoteOrder, answer: (reply: { history: History } | Refused) => void): void {
    this.#whenUp(() => this.#run(this.#steps.promote(order, this.#ports.commit), answer, this.#refusing(answer)))
  }

  confirm(order: ConfirmOrder, answer: (reply: { confirmed: true } | Refused) => void): void {
    const confirmed = (): void => answer({ confirmed: true })
    this.#whenUp(() => this.#run(this.#steps.confirm(order), confirmed, this.#refusing(answer)))
  }

  follow(order: FollowOrder, answer: (reply: FollowReply | Refused) => void): void {
    const followed = (way: FollowReply['way']): void => answer({ epoch: order.epoch, way })
    this.#whenUp(() => this.#run(this.#steps.follow(order), followed, this.#refusing(answer)))
  }

  restore(order: RestoreOrder, answer: (reply: RestoreReply | Refused) => void): void {
    this.#whenUp(() => this.#run(this.#steps.restore(order), answer, this.#refusing(answer)))
  }

  #refusing(answer: (reply: Refused) => void): (error: Error) => void {
    return (error) => answer(error instanceof Refused ? error : new Refused(this.#steps.kept.promised, error.message))
  }

  reach(lsn: number, withinMs: number, answer: (reached: boolean) => void): void {
    const untilMs = this.process.now + withinMs
    const look = (): void => {
      if (this.postgres.isUp && this.postgres.replayedLsn >= lsn) answer(true)
      else if (this.process.now > untilMs) answer(false)
      else this.process.after(10, look)
    }
    look()
  }

  // ---- what the steps ask for

  #simulated(): Simulated<NodeCommands<Stop>> {
    const { chance } = this.#ports
    const { process, postgres } = this
    return {
      save: taking(process, (kept) => this.#save(kept)),
      configure: (end, _commit, standbys, follow) => {
        this.#settings = { standbys, follow }
        end()
      },
      start: (end) => {
        this.#start()
        end()
      },
      stop: taking(process, () => this.#stop()),
      ready: taking(process, (isHopeless, stop) => this.#ready(isHopeless, stop)),
      awaitNoReceiver: taking(process, (withinMs) => this.#awaitNoReceiver(withinMs)),
      findEndOfWal: taking(process, (stop) => this.#findEndOfWal(stop)),
      readForks: (end) => end(postgres.forks),
      promotePostgres: taking(process, (epoch, startLsn, stop) => this.#promotePostgres(epoch, startLsn, stop)),
      commitEpoch: (end, epoch, stop) => this.#commitEpoch(end, epoch, stop),
      confirmItself: taking(process, (epoch) => this.#confirmsItself(followerName(this.region, epoch))),
      awaitOthersOnly: taking(process, () => this.#confirmsItself(null)),
      exportTail: taking(process, () => this.#exportTail()),
      seesPrimary: taking(process, (region, stop) => this.#asksPrimary(region, stop)),
      expectTimeline: (end) => process.after(chance.between(0, 60), () => end(null)),
      rewind: taking(process, (primary, stop) => this.#rewind(primary, stop)),
      restoreBackup: taking(process, (stop) => this.#restoreBackup(stop)),
      baseBackup: taking(process, (primary, stop) => this.#baseBackup(primary, stop)),
      until: (end, condition, withinMs, stop) => this.#waits.until(end, condition, withinMs, stop),
      pause: (end, ms) => process.after(ms, end),
    }
  }

  *#save(kept: Kept): Steps<void> {
    yield this.#ports.chance.between(1, 4) + this.postgres.slowDiskMs
    if (kept.incomplete !== null) this.#hasOwnData = this.disk.load().incomplete === null
    this.disk.save(kept)
  }

  #readSettings(): void {
    const { standbys, follow } = this.#settings
    this.postgres.setStandbyNames(standbys)
    this.#hasReceiver ||= follow !== null
    if (follow === null) return this.postgres.setSource(null)
    const { postgres } = this.#ports.nodeOf(follow.primary)
    this.postgres.setSource({ postgres, name: followerName(this.region, follow.epoch) })
  }

  #start(): void {
    if (this.#replaced !== null && this.#hasOwnData)
      this.#ports.checker.replaced(this.region, this.#replaced, this.postgres.wal, this.exported)
    this.#replaced = null
    const starting = {}
    this.#starting = starting
    this.process.after(this.#ports.chance.between(60, 400), () => {
      if (this.#starting !== starting) return
      if (this.postgres.hasGap) {
        this.postgres.turnedAway = { sinceMs: this.process.now, isRemoved: true }
        return
      }
      this.#starting = null
      this.#hasCrashed = false
      this.postgres.start()
      this.#readSettings()
      this.#changed()
    })
  }

  *#stop(): Steps<void> {
    yield this.#ports.chance.between(2, 30)
    this.#starting = null
    this.postgres.stop(false)
    this.#hasCrashed = false
  }

  *#ready(isHopeless: () => boolean, stop: Stop): Steps<void> {
    while (!this.postgres.isUp) {
      stop.throwIfAborted()
      if (isHopeless()) throw new Error('expected Postgres to get consistent, saw its source without the WAL for it')
      if (this.#starting === null) throw new Error('expected Postgres to come up, saw it end')
      yield 3
    }
  }

  /** It ends within milliseconds, or outlives its time. */
  *#awaitNoReceiver(withinMs: number): Steps<void> {
    if (!this.#hasReceiver) return
    const { chance } = this.#ports
    yield chance.between(3, 40)
    const outlives = chance.is(0.01)
    if (outlives) yield withinMs
    this.#hasReceiver = false
    if (outlives) throw new Error('expected no walreceiver, saw one')
  }

  *#findEndOfWal(stop: Stop): Steps<string> {
    yield this.#ports.chance.between(4, 40)
    while (this.postgres.replayedLsn < this.postgres.endLsn) {
      stop.throwIfAborted()
      if (!this.postgres.isUp) throw new Error('Postgres ended')
      yield 3
    }
    stop.throwIfAborted()
    return lsnText(this.postgres.replayedLsn)
  }

  *#promotePostgres(epoch: number, startLsn: string, stop: Stop): Steps<void> {
    const { chance, checker } = this.#ports
    const deadlineMs = this.process.now + promotionTimeoutMs
    let leftMs = chance.is(0.05) ? chance.between(200, 2000) : chance.between(30, 160)
    while (leftMs > 0) {
      const waitMs = Math.min(leftMs, 10)
      yield waitMs
      leftMs -= waitMs
      // Postgres finishes what it has begun, whether anybody still wants it or not.
      if (leftMs <= 0 && this.postgres.isUp) {
        const fork = this.postgres.promote(epoch)
        this.#trace(`Postgres takes writes in epoch ${epoch} from ${fork.forkLsn} on, timeline ${fork.timeline}`)
        checker.begun(this.region, epoch)
        if (fork.forkLsn !== startLsn)
          throw new Error(`expected the timeline to begin at ${startLsn}, saw ${fork.forkLsn}`)
      }
      stop.throwIfAborted()
      if (!this.postgres.isUp) throw new Error('Postgres ended')
      if (this.process.now > deadlineMs) throw new Error('expected Postgres to be primary, saw a standby')
    }
  }

  /** A connection begins, or Postgres notices that it has ended. */
  *#confirmsItself(name: string | null): Steps<void> {
    yield this.#ports.chance.between(2, 30)
    this.postgres.confirmItself(name)
  }

  #commitEpoch(end: Ending<void>, epoch: number, stop: Stop): void {
    let isCommitted = false
    const attempt = (): void => {
      if (stop.aborted) return
      if (!this.postgres.isUp) return this.process.after(20, attempt)
      const record = this.postgres.insert('epoch', [String(this.#ports.regions.indexOf(this.region))], epoch)
      this.postgres.commit(record, (how) => {
        if (how !== 'confirmed') return this.process.after(20, attempt)
        if (stop.aborted) return
        this.#ports.checker.committed(this.region, epoch, this.postgres.wal)
        isCommitted = true
        this.#waits.wake()
      })
    }
    attempt()
    this.#waits.until(end, () => isCommitted, Number.POSITIVE_INFINITY, stop)
  }

  *#exportTail(): Steps<void> {
    yield this.#ports.chance.between(10, 60)
    for (const record of this.postgres.wal) this.exported.add(record)
  }

  *#asksPrimary(region: Region, stop: Stop): Steps<boolean> {
    yield this.#ports.chance.between(80, 200)
    stop.throwIfAborted()
    return this.#seesPrimary(region)
  }

  #seesPrimary(region: Region): boolean {
    const { network, site } = this.#ports
    const other = this.#ports.nodeOf(region)
    return (
      other.process.isAtWork &&
      other.postgres.isUp &&
      other.postgres.role === 'primary' &&
      network.isUp(site, other.process.site, 'postgres') &&
      network.isUp(other.process.site, site, 'postgres')
    )
  }

  *#rewind(primary: Region, stop: Stop): Steps<string | null> {
    yield* this.#transfer(primary, this.#ports.chance.between(600, 2500), stop)
    const at = this.postgres.rewind(this.#ports.nodeOf(primary).postgres)
    return at === null ? null : lsnText(at)
  }

  *#baseBackup(primary: Region, stop: Stop): Steps<void> {
    yield* this.#transfer(primary, this.#ports.chance.between(1500, 5000), stop)
    this.postgres.baseBackup(this.#ports.nodeOf(primary).postgres)
  }

  *#restoreBackup(stop: Stop): Steps<History> {
    const { archive } = this.#ports
    if (archive === null) throw new Error('expected a world with backups')
    this.#replaced ??= [...this.postgres.wal]
    return yield* archive.restore(this.postgres, stop)
  }

  /** Data on its way from a running primary: broken off if that is lost from sight. */
  *#transfer(primary: Region, lastsMs: number, stop: Stop): Steps<void> {
    this.#replaced ??= [...this.postgres.wal]
    for (let leftMs = lastsMs; leftMs > 0; leftMs -= 100) {
      yield Math.min(100, leftMs)
      stop.throwIfAborted()
      if (!this.#seesPrimary(primary)) throw new Error(`the copy from ${primary} was broken off`)
    }
  }
}

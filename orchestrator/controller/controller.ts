// The controller's I/O shell: feeds inputs to the pure core and starts the resulting effects in order.
import type { Heartbeat } from '#services/shared/reference/heartbeat.ts'
import type { ControllerStatus, MoveReply } from '#services/shared/reference/controller.ts'
import type { Region } from '#schema/topology/sites.ts'
import { onBeat } from '#services/shared/clients/beat.ts'
import { monotonicMs } from '#util/clock.ts'
import type { EventLog } from '#util/event-log.ts'
import type { HeartbeatSender } from '#services/shared/clients/heartbeat.ts'
import type { Log } from '#util/log.ts'
import { messageOf } from '#util/errors.ts'
import { type CommandHandlers, runProcedure } from '#services/shared/procedure.ts'
import type { Effect } from './core/effects.ts'
import type { Input } from './core/inputs.ts'
import {
  type ControllerCommands,
  executeEffect,
  isNotification,
  type NotificationEffect,
} from './core/execute-effect.ts'
import { dueTasks, nextTickMs, type Task } from './core/pacing.ts'
import type { Settings } from './core/settings.ts'
import { heartbeatOf, isPostgresHealthy, pendingMove } from './core/self-report.ts'
import { initialState, ownEpoch, type State } from './core/state.ts'
import { step } from './core/step.ts'
import { LatenessTracker } from './core/lateness.ts'
import type { LocalProbes } from './probes.ts'
import type { RemoteCalls } from './calls.ts'
import type { EpochStore } from './epoch-store.ts'
import type { Publisher } from './publish.ts'

export interface ControllerPorts {
  readonly heartbeats: Pick<HeartbeatSender, 'send'>
  readonly calls: Omit<RemoteCalls, 'warm'>
  readonly store: Pick<EpochStore, keyof EpochStore>
  readonly publisher: Pick<Publisher, keyof Publisher>
  readonly probes: LocalProbes
  readonly events: EventLog
  readonly log: Log
}

export class Controller {
  readonly #settings: Settings
  readonly #ports: ControllerPorts
  readonly #lateness = new LatenessTracker()
  readonly #performer: CommandHandlers<ControllerCommands>
  readonly #requests = new Map<string, (reply: MoveReply) => void>()
  readonly #tasks: Readonly<Record<Task, () => Promise<void> | void>> = {
    heartbeat: () => this.#heartbeat(),
    probe: () => this.#probe(),
    lease: () => this.#renewLease(),
    leader: () => this.#leader(),
    read: () => this.#read(),
  }
  readonly #running = new Set<Task>()
  #extraTick: { readonly atMs: number; readonly timer: NodeJS.Timeout } | null = null
  #state: State
  #requestCount = 0
  #lastIdleMs = 0

  constructor(settings: Settings, ports: ControllerPorts) {
    this.#settings = settings
    this.#ports = ports
    this.#state = initialState(settings, monotonicMs())
    this.#performer = this.#commands()
  }

  /** Runs until the process ends. */
  start(): void {
    this.#runTasks(() => true)
    onBeat(({ lateMs, isDue }) => {
      this.#tick(lateMs)
      this.#runTasks(isDue)
    })
  }

  received(heartbeat: Heartbeat): void {
    if (heartbeat.from === 'agent')
      this.#dispatch({
        kind: 'agent-heartbeat',
        region: heartbeat.region,
        status: heartbeat.status,
        lateMs: heartbeat.lateMs,
      })
    else this.#dispatch({ kind: 'controller-heartbeat', heartbeat })
  }

  /** Call when the primary's gate has acknowledged that it is the write region. */
  steered(epoch: number, region: Region): void {
    this.#dispatch({ kind: 'steered', epoch, region })
  }

  /**
   * Runs an operator command. Reads etcd first, because the cached record is stale if this controller was paused.
   * Resolves with the outcome of the move, or after `withinMs` as `failed`.
   */
  async runCommand(
    command:
      | { kind: 'switchover'; to: Region; force?: boolean }
      | Omit<Extract<Input, { kind: 'failover' }>, 'request'>,
    withinMs: number,
  ): Promise<MoveReply> {
    this.#requestCount += 1
    const request = `${this.#settings.incarnation}-${this.#requestCount}`
    return new Promise<MoveReply>((resolve) => {
      const timer = setTimeout(() => {
        this.#requests.delete(request)
        const record = this.#state.record?.record
        const reason = `the move did not finish within ${withinMs} ms and may still be in progress; see GET /events`
        resolve({ outcome: 'failed', epoch: record?.epoch ?? 0, primary: record?.primary ?? null, reason })
      }, withinMs)
      this.#requests.set(request, (reply) => {
        clearTimeout(timer)
        this.#requests.delete(request)
        resolve(reply)
      })
      this.#logFailure(this.#read().then(() => this.#dispatch({ ...command, request })))
    })
  }

  status(): ControllerStatus {
    const state = this.#state
    const now = monotonicMs()
    return {
      region: this.#settings.region,
      incarnation: this.#settings.incarnation,
      epoch: state.record?.record ?? null,
      holdsEpoch: ownEpoch(state) !== null,
      etcd: { reachable: state.etcdReachable, leader: state.etcdLeader },
      suspects: [...heartbeatOf(state, now).suspects],
      agents: this.#settings.regions.map((region) => {
        const view = state.agents[region]
        return {
          region,
          receivedMsAgo: view === undefined ? null : Math.round(now - view.receivedMs),
          status: view?.status ?? null,
        }
      }),
      move: pendingMove(state, Math.round(now - this.#lastIdleMs)),
    }
  }

  #dispatch(input: Input): void {
    const now = monotonicMs()
    if (this.#state.move === null && this.#state.preflight === null) this.#lastIdleMs = now
    const { state, effects } = step(this.#state, input, now)
    this.#state = state
    for (const effect of effects) this.#perform(effect)
    const atMs = nextTickMs(state, now)
    if (atMs >= (this.#extraTick?.atMs ?? Infinity)) return
    clearTimeout(this.#extraTick?.timer)
    const timer = setTimeout(() => this.#tick(monotonicMs() - atMs), Math.ceil(atMs - now)).unref()
    this.#extraTick = { atMs, timer }
  }

  #tick(lateMs: number): void {
    clearTimeout(this.#extraTick?.timer)
    this.#extraTick = null
    this.#dispatch({ kind: 'tick', lateMs: this.#lateness.observe(monotonicMs(), lateMs) })
  }

  #perform(effect: Effect): void {
    if (isNotification(effect)) return this.#notify(effect)
    const result = runProcedure(executeEffect(effect), this.#performer)
    this.#logFailure(result.then((input) => input !== null && this.#dispatch(input)))
  }

  #notify(effect: NotificationEffect): void {
    const { publisher, events } = this.#ports
    switch (effect.kind) {
      case 'announce':
        return events.add(effect.event.kind, effect.event.epoch, effect.event.reason, effect.event.detail)
      case 'heartbeat':
        return this.#heartbeat()
      case 'answer':
        return this.#requests.get(effect.request)?.(effect.reply)
      case 'write-region':
        return publisher.writeRegion(effect.promotion.fence.claim.epoch, effect.promotion.region)
    }
  }

  #commands(): CommandHandlers<ControllerCommands> {
    const { calls, store } = this.#ports
    return {
      claim: (record, revision) => store.claim(record, revision),
      activate: (record, revision) => store.activate(record, revision),
      attachLeaderKey: async (epoch, revision) => {
        await store.attachLeaderKey(epoch, this.#settings.region, revision)
      },
      releaseLeaderKey: (epoch) => store.releaseLeaderKey(epoch),
      readRecord: () => this.#read(),
      readEtcdLeader: () => this.#leader(),
      moveLeader: (from, to) => store.moveLeader(from, to),
      promise: (region, epoch) => calls.promise(region, epoch),
      original: (region, disk) => calls.original(region, disk),
      promote: (region, epoch, disk) => calls.promote(region, epoch, disk),
      follow: (region, order) => calls.follow(region, order),
      confirm: (region, order) => calls.confirm(region, order),
      reach: (region, lsn, withinMs) => calls.reach(region, lsn, withinMs),
      checkGate: (region, to) => calls.checkGate(region, to),
      freeBytes: (region) => calls.freeBytes(region),
      drain: (region, epoch, forwardTo) => calls.drain(region, epoch, forwardTo),
      undrain: (region, epoch) => calls.undrain(region, epoch),
      requestPermit: (region) => calls.requestPermit(region),
      givePermit: (permit) => calls.givePermit(permit),
      fence: (region, epoch) => calls.fence('/fence', region, epoch),
      restore: (region, order) => calls.restore(region, order),
      provision: (region, epoch) => calls.provision(region, epoch),
      unfence: async (region, epoch) => {
        await calls.fence('/unfence', region, epoch)
      },
    }
  }

  #logFailure(work: Promise<unknown>): void {
    work.catch((error: unknown) =>
      this.#ports.log.debug({ reason: String(error) }, 'an effect failed and will be retried'),
    )
  }

  #heartbeat(): void {
    const { region: _region, incarnation: _incarnation, ...report } = heartbeatOf(this.#state, monotonicMs())
    this.#ports.heartbeats.send({ dataSet: this.#settings.dataSet, ...report })
  }

  async #probe(): Promise<void> {
    const found = await this.#ports.probes()
    this.#dispatch({ kind: 'local', probes: { ...found, postgres: isPostgresHealthy(this.#state, monotonicMs()) } })
  }

  async #renewLease(): Promise<void> {
    const renewed = await this.#ports.store.renewLease()
    if (renewed !== null) this.#dispatch({ kind: 'lease', ...renewed })
  }

  async #read(): Promise<void> {
    try {
      this.#dispatch({ kind: 'record', ...(await this.#ports.store.read()) })
    } catch (error) {
      this.#dispatch({ kind: 'record-unreadable', reason: messageOf(error) })
    }
  }

  async #leader(): Promise<void> {
    this.#dispatch({ kind: 'etcd-leader', leader: await this.#ports.store.leader() })
  }

  /** Skips a task whose previous run has not ended. Failures are only logged. */
  #runTasks(isDue: (periodMs: number) => boolean): void {
    for (const task of dueTasks(this.#state, monotonicMs(), isDue)) {
      const run = this.#running.has(task) ? undefined : this.#tasks[task]()
      if (run === undefined) continue
      this.#running.add(task)
      this.#logFailure(run.finally(() => this.#running.delete(task)))
    }
  }
}

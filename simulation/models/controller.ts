// One controller: the real core, fed and obeyed as orchestrator/controller/controller.ts does it.
import { Refused } from '#orchestrator/agent/core/refused.ts'
import type { Effect } from '#orchestrator/controller/core/effects.ts'
import { HeartbeatOrder } from '#orchestrator/controller/core/heartbeat-order.ts'
import type { Failure, Input } from '#orchestrator/controller/core/inputs.ts'
import { Lateness } from '#orchestrator/controller/core/lateness.ts'
import { type LeaseCommands, LeaseSteps } from '#orchestrator/controller/core/lease-steps.ts'
import { type ControllerCommands, isTold, obey, type Told } from '#orchestrator/controller/core/obey.ts'
import { dueTasks, nextTickMs } from '#orchestrator/controller/core/pacing.ts'
import { callLimits, type Settings, swapLimitMs, timings } from '#orchestrator/controller/core/settings.ts'
import { heartbeatOf, isPostgresWell } from '#orchestrator/controller/core/tell.ts'
import { initialState, type State } from '#orchestrator/controller/core/state.ts'
import { step } from '#orchestrator/controller/core/step.ts'
import type { FollowReply, PromiseReply } from '#protocol/agent.ts'
import type { RestoreReply } from '#protocol/backups.ts'
import type { History } from '#protocol/epoch.ts'
import { regionAt } from '#protocol/layout.ts'
import type { PermitRequest } from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import { ofStores, storeNames } from '#protocol/stores.ts'
import { call } from '../calls.ts'
import { type Ending, simulate, type Simulated } from '../carry-out.ts'
import type { Chance } from '#runtime/chance.ts'
import type { Clocks } from '../clocks.ts'
import type { Coverage } from '../coverage.ts'
import type { Checker } from '../invariants.ts'
import type { Network } from '../network.ts'
import { inSite, Process } from '../process.ts'
import type { Timeline } from '../timeline.ts'
import type { Agent } from './agent.ts'
import type { Gate } from './gate.ts'
import type { Bridge } from './bridge.ts'
import type { Etcd, Keys } from './etcd.ts'
import type { FenceDevice } from './fence-device.ts'
import type { Provisioner } from './provisioner.ts'
import { Waits } from '../waits.ts'
import { lsnNumber } from './wal.ts'

type ReceivedHeartbeat = Extract<Input, { readonly kind: 'agent-heartbeat' | 'controller-heartbeat' }>

/** A store without a model always answers. */
const allAnswer = { app: true, ...ofStores(storeNames, () => true) }

export type Phase = 'idle' | 'suspecting' | 'holding' | 'steered' | NonNullable<State['move']>['phase']

export interface ControllerPorts {
  readonly settings: Omit<Settings, 'region' | 'incarnation'>
  readonly site: number
  readonly tickMs: number
  readonly network: Network
  readonly timeline: Timeline
  readonly chance: Chance
  readonly clocks: Clocks
  readonly coverage: Coverage
  readonly checker: Checker
  readonly etcd: Etcd
  readonly keys: Keys
  readonly fence: FenceDevice
  readonly provisioner: Provisioner
  /** Those of the other data sets in the same container. */
  readonly gatesBeside: (gate: Gate) => readonly Gate[]
  readonly controllers: () => readonly Controller[]
  readonly agents: () => readonly Agent[]
  readonly gates: () => readonly Gate[]
  readonly bridges: () => readonly Bridge[]
  readonly phaseChanged: (phase: Phase, region: Region) => void
  readonly trace: (site: number, text: string) => void
  readonly answered: (request: string, done: boolean, reason: string) => void
}

export class Controller {
  readonly process: Process
  readonly region: Region
  readonly #ports: ControllerPorts
  #state: State
  #lateness = new Lateness()
  #extraTickMs = Infinity
  #incarnation = 0
  #seq = 0
  #phase: Phase = 'idle'
  #order = new HeartbeatOrder()
  /** When this run last heard each node say that it is a primary and answers, in simulated time. */
  #heardMs = new Map<Region, number>()
  /** Up to when the old primary of the present failover served, in simulated time: it was heard by whoever was asked, and acked. */
  #lostMs = Number.NEGATIVE_INFINITY
  #isReading = false
  #isRenewing = false
  readonly #commands: Simulated<ControllerCommands>
  readonly #waits: Waits
  #lease: LeaseSteps
  readonly #leaseCommands: Simulated<LeaseCommands>

  constructor(ports: ControllerPorts) {
    this.#ports = ports
    this.region = regionAt(ports.settings.electorate, ports.site)
    this.process = new Process(ports.site, `controller.${this.region}`, ports.timeline, ports.chance)
    this.#state = initialState(this.#settings(), 0)
    this.#commands = this.#simulated()
    this.#waits = new Waits(this.process)
    this.#lease = this.#newLease()
    this.#leaseCommands = this.#simulatedLease()
  }

  #newLease(): LeaseSteps {
    return new LeaseSteps({ nowMs: () => this.#now(), wake: () => this.#waits.wake() })
  }

  #settings(): Settings {
    return { ...this.#ports.settings, region: this.region, incarnation: `${this.region}${this.#incarnation}` }
  }

  #now(): number {
    return this.#ports.clocks.monotonicMs(this.#ports.site, this.process.now)
  }

  get state(): State {
    return this.#state
  }

  get phase(): Phase {
    return this.#phase
  }

  boot(): void {
    this.#incarnation += 1
    this.#state = initialState(this.#settings(), this.#now())
    this.#lateness = new Lateness()
    this.#extraTickMs = Infinity
    this.#order = new HeartbeatOrder()
    this.#heardMs = new Map()
    this.#waits.forget()
    this.#lease = this.#newLease()
    this.#isReading = false
    this.#isRenewing = false
    this.#phase = 'idle'
    const tasks = {
      heartbeat: () => this.#heartbeat(),
      probe: () => this.#probe(),
      lease: () => this.#renewLease(),
      leader: () => this.#askLeader(),
      read: () => this.#read(),
    }
    this.process.onBeat(({ lateMs, isDue }) => {
      this.#tick(lateMs)
      for (const task of dueTasks(this.#state, this.#now(), isDue)) tasks[task]()
    })
  }

  #tick(lateMs: number): void {
    this.#extraTickMs = Infinity
    this.take({ kind: 'tick', lateMs: this.#lateness.observe(this.#now(), lateMs) })
  }

  take(input: Input): void {
    const { state, effects } = step(this.#state, input, this.#now())
    const before = this.#state
    this.#state = state
    const goal = state.move?.goal
    if (goal?.kind === 'failover' && goal !== before.move?.goal)
      this.#lostMs = Math.min(this.#lastHeardMs(goal.old), this.#ports.checker.acks.at(-1)?.ackedMs ?? 0)
    if (state.move !== before.move || state.hold !== before.hold || state.suspicion !== before.suspicion)
      this.#notePhase()
    for (const effect of effects) this.#perform(effect)
    const atMs = nextTickMs(this.#state, this.#now(), this.#ports.tickMs)
    if (atMs >= this.#extraTickMs || !this.process.isUp) return
    this.#extraTickMs = atMs
    this.process.after(Math.ceil(atMs - this.#now()), () => {
      if (this.#extraTickMs === atMs) this.#tick(this.#now() - atMs)
    })
  }

  #notePhase(): void {
    const { move, hold, suspicion } = this.#state
    const phase: Phase =
      move?.phase ??
      (hold === null
        ? suspicion === null
          ? 'idle'
          : 'suspecting'
        : hold.steered && hold.active
          ? 'steered'
          : 'holding')
    if (suspicion !== null) this.#ports.coverage.count('suspicion', suspicion.rule)
    if (phase === this.#phase) return
    this.#phase = phase
    const goal = move === null ? '' : ` (${move.goal.kind})`
    this.#ports.coverage.count('controller phase', `${phase}${goal}`)
    this.#ports.phaseChanged(phase, this.region)
  }

  // ---- heartbeats

  receive(seq: number, input: ReceivedHeartbeat): void {
    const { region, incarnation } = input.kind === 'agent-heartbeat' ? input.status : input.heartbeat
    const from = input.kind === 'agent-heartbeat' ? 'agent' : 'controller'
    if (!this.#order.accept({ from, region, incarnation, seq })) return
    if (input.kind === 'agent-heartbeat' && input.status.state === 'primary' && input.status.responsive)
      this.#heardMs.set(region, this.process.now)
    this.take(input)
  }

  /** By this controller and by those that it hears. */
  #lastHeardMs(old: Region | null): number {
    if (old === null) return Number.NEGATIVE_INFINITY
    const isHeard = ({ region, state }: Controller): boolean => {
      const view = this.#state.controllers[region]
      const isSameRun = view?.heartbeat.incarnation === state.settings.incarnation
      return isSameRun && this.#now() - view.receivedMs <= timings.reachableMs
    }
    const asked = this.#ports.controllers().filter((each) => each.region !== old && (each === this || isHeard(each)))
    return Math.max(...asked.map((each) => each.#heardMs.get(old) ?? Number.NEGATIVE_INFINITY))
  }

  #heartbeat(): void {
    const { network, site } = this.#ports
    const input = { kind: 'controller-heartbeat', heartbeat: heartbeatOf(this.#state, this.#now()) } as const
    this.#seq += 1
    const seq = this.#seq
    for (const other of this.#ports.controllers()) {
      if (other === this) continue
      network.datagram(site, other.process.site, 'control', () =>
        other.process.deliver(() => other.receive(seq, input)),
      )
    }
  }

  #probe(): void {
    const { site } = this.#ports
    const app = inSite(this.#ports.gates(), site)?.process.isAtWork === true
    const kafka = inSite(this.#ports.bridges(), site)?.process.isAtWork === true
    const postgres = isPostgresWell(this.#state, this.#now())
    this.take({ kind: 'local', probes: { ...allAnswer, app, kafka, postgres } })
  }

  // ---- etcd

  #read(): void {
    if (this.#isReading) return
    this.#isReading = true
    const askedMs = this.#now()
    this.#ports.etcd.read(this.process, this.#ports.keys, callLimits.etcdMs, (reading, reason) => {
      this.#isReading = false
      if (reading === null) this.take({ kind: 'record-unreadable', reason })
      else this.take({ kind: 'record', askedMs, ...reading })
    })
  }

  #askLeader(): void {
    const done = (leader: Region | null): void => this.take({ kind: 'etcd-leader', leader })
    this.#ports.etcd.askLeader(this.process, callLimits.etcdMs, done)
  }

  #renewLease(): void {
    if (this.#isRenewing) return
    this.#isRenewing = true
    const ended = (): void => void (this.#isRenewing = false)
    simulate(
      this.#lease.renew(),
      this.#leaseCommands,
      (granted) => {
        ended()
        if (granted !== null) this.take({ kind: 'lease', ...granted })
      },
      ended,
    )
  }

  #simulatedLease(): Simulated<LeaseCommands> {
    const { etcd, keys } = this.#ports
    const { process } = this
    const { etcdMs } = callLimits
    const orFail =
      <Reply>(end: Ending<Reply>) =>
      (reply: Reply | null): void =>
        reply === null ? end.failed(new Error('etcd did not answer')) : end(reply)
    return {
      grant: (end) => etcd.grant(process, etcdMs, orFail(end)),
      keepAlive: (end, leaseId) => etcd.keepAlive(process, leaseId, etcdMs, orFail(end)),
      swap: (end, change) => etcd.swap(process, keys, change, swapLimitMs(change.expect), end),
      until: (end, condition) => this.#waits.until(end, condition, Number.POSITIVE_INFINITY),
    }
  }

  // ---- effects

  #perform(effect: Effect): void {
    const { coverage, checker } = this.#ports
    coverage.count('effect', effect.kind)
    checker.effect(effect, this.#state.settings.incarnation)
    if (effect.kind === 'promote') this.#notePromotion(effect)
    if (isTold(effect)) return this.#tell(effect)
    const taken = (input: Input | null): void => {
      if (input !== null) this.take(input)
    }
    // A call that fails ends what is done, and its rounds repeat it.
    simulate(obey(effect), this.#commands, taken, () => undefined)
  }

  #tell(effect: Told): void {
    const { coverage, site, trace } = this.#ports
    switch (effect.kind) {
      case 'announce':
        coverage.count('announcement', effect.event.kind)
        return trace(site, `controller ${this.region}: ${effect.event.kind}: ${effect.event.reason}`)
      case 'heartbeat':
        return this.#heartbeat()
      case 'answer':
        return this.#ports.answered(effect.request, effect.reply.done, effect.reply.reason)
      case 'write-region':
        return this.#writeRegion(effect.promotion.fence.claim.epoch, effect.promotion.region)
    }
  }

  #simulated(): Simulated<ControllerCommands> {
    const { etcd, keys, fence, network, provisioner, settings } = this.#ports
    const { process } = this
    const { confirmMs, etcdMs, fenceMs, followMs, permitMs, promiseMs, promoteMs, reachGraceMs, undrainMs } = callLimits
    return {
      claim: (end, record, expect) => simulate(this.#lease.claim(record, expect), this.#leaseCommands, end),
      activate: (end, record, expect) => simulate(this.#lease.activate(record, expect), this.#leaseCommands, end),
      attachHolder: (end, epoch, revision) =>
        simulate(this.#lease.attachHolder(epoch, this.region, revision), this.#leaseCommands, () => end()),
      releaseHolder: (_end, epoch) => etcd.removeHolder(process, keys, epoch, etcdMs),
      readRecord: () => this.#read(),
      askLeader: () => this.#askLeader(),
      moveLeader: (_end, _from, to) => etcd.moveLeader(process, to, 2 * etcdMs),
      promise: (end, region, epoch) =>
        this.#ask<PromiseReply>(region, promiseMs, (agent, answer) => agent.promise(epoch, answer), end),
      original: (_end, region, disk) => {
        const agent = this.#agent(region)
        network.message(this.#ports.site, agent.process.site, 'postgres', () =>
          agent.process.deliver(() => agent.original(disk)),
        )
      },
      promote: (end, region, epoch, disk) =>
        this.#ask<{ history: History }>(
          region,
          promoteMs,
          (agent, answer) => agent.promote({ epoch, disk }, answer),
          end,
        ),
      follow: (end, region, { ahead = false, ...order }) =>
        this.#ask<FollowReply>(region, followMs, (agent, answer) => agent.follow({ ...order, ahead }, answer), end),
      confirm: (end, region, order) =>
        this.#ask<{ confirmed: true }>(
          region,
          confirmMs,
          (agent, answer) => agent.confirm(order, answer),
          (outcome) => end('confirmed' in outcome),
        ),
      reach: (end, region, lsn) => {
        const { drainMs } = timings
        const serve = (answer: (reached: boolean) => void): void =>
          this.#agent(region).reach(lsnNumber(lsn), drainMs, answer)
        const to = this.#agent(region).process
        const route = { network, from: process, to, kind: 'postgres', timeoutMs: drainMs + reachGraceMs } as const
        call<boolean>({ ...route, serve, done: (reached) => end(reached === true) })
      },
      drain: (end, region, epoch, forwardTo) => {
        const { dataSet } = settings
        const request = { dataSet, epoch, forwardTo, holdMs: timings.drainHoldMs }
        this.#tellGate<{ lsn: string } | { reason: string }>(
          region,
          timings.drainMs,
          (gate, answer) => gate.drain(request, answer),
          (outcome, reason) => end(outcome ?? { reason }),
        )
      },
      undrain: (end, region) =>
        this.#tellGate<void>(
          region,
          undrainMs,
          (gate, answer) => answer(gate.undrain()),
          () => end(),
        ),
      requestPermit: (end, region) =>
        this.#tellGate<PermitRequest>(
          region,
          permitMs,
          (gate, answer) => answer(gate.requestPermit()),
          (request, reason) => (request === null ? end.failed(new Error(reason)) : end(request)),
        ),
      givePermit: (end, permit) => {
        const given = { dataSet: settings.dataSet, ...permit }
        this.#tellGate<PermitRequest | null>(
          permit.region,
          permitMs,
          (gate, answer) => answer(gate.takePermit(given) ? gate.requestPermit() : null),
          (next, reason) => (next === null ? end.failed(new Error(reason)) : end(next)),
        )
      },
      fence: (end, region, epoch) =>
        fence.order(process, 'fence', region, epoch, network, fenceMs, (fenced, reason) => end({ fenced, reason })),
      unfence: (end, region, epoch) => fence.order(process, 'unfence', region, epoch, network, fenceMs, () => end()),
      restore: (end, region, order) =>
        this.#ask<RestoreReply>(region, callLimits.restoreMs, (agent, answer) => agent.restore(order, answer), end),
      provision: (end, region, epoch) =>
        provisioner.ask(process, settings.electorate.indexOf(region), epoch, callLimits.provisionMs, end),
    }
  }

  #notePromotion({ fence }: Extract<Effect, { kind: 'promote' }>): void {
    const { move, settings } = this.#state
    this.#ports.coverage.count('fence way', fence.way)
    if (move === null) return
    const { goal } = move
    const acceptsLoss = settings.acceptDataLoss || (goal.kind === 'failover' && goal.acceptDataLoss)
    if (fence.way === 'loss-accepted') this.#ports.checker.lossAccepted(fence.claim.epoch, this.#ports.agents())
    const { clocks, site } = this.#ports
    const suspectedMs =
      goal.kind === 'failover' ? Math.max(this.#lostMs, clocks.simulatedMs(site, goal.suspectedMs)) : this.process.now
    this.#ports.checker.promoteOrdered(fence.claim.epoch, goal, suspectedMs, acceptsLoss)
  }

  #agent(region: Region): Agent {
    return this.#ports.agents()[this.#ports.settings.regions.indexOf(region)] as Agent
  }

  #tellGate<Reply>(
    region: Region,
    timeoutMs: number,
    serve: (gate: Gate, answer: (reply: Reply) => void) => void,
    done: (reply: Reply | null, reason: string) => void,
  ): void {
    const gate = this.#ports.gates()[this.#ports.settings.regions.indexOf(region)] as Gate
    const route = { network: this.#ports.network, from: this.process, to: gate.process, kind: 'control' } as const
    call<Reply>({ ...route, timeoutMs, serve: (answer) => serve(gate, answer), done })
  }

  #writeRegion(epoch: number, region: Region): void {
    const { network, settings } = this.#ports
    const told = { dataSet: settings.dataSet, epoch, region }
    for (const each of settings.regions) {
      this.#tellGate<boolean>(
        each,
        callLimits.writeRegionMs,
        (gate, answer) => {
          // As if it came to the wrong port as well: no other data set may take it.
          for (const other of this.#ports.gatesBeside(gate)) other.takeWriteRegion(told)
          answer(gate.takeWriteRegion(told))
        },
        (isTaken) => {
          if (isTaken === true && each === region) this.take({ kind: 'steered', epoch, region })
        },
      )
      const bridge = this.#ports.bridges()[settings.regions.indexOf(each)] as Bridge
      network.message(this.#ports.site, bridge.process.site, 'control', () =>
        bridge.process.deliver(() => bridge.learnEpoch(epoch)),
      )
    }
  }

  /** Calls to an agent, whose answers the core waits for. */
  #ask<Reply extends object>(
    region: Region,
    timeoutMs: number,
    serve: (agent: Agent, answer: (reply: Reply | Refused) => void) => void,
    done: (outcome: Reply | Failure) => void,
  ): void {
    const agent = this.#agent(region)
    const route = { network: this.#ports.network, from: this.process, to: agent.process, kind: 'postgres' } as const
    call<Reply | Refused>({
      ...route,
      timeoutMs,
      serve: (answer) => serve(agent, answer),
      done: (reply, reason) => {
        if (reply instanceof Refused) done({ promised: reply.promised, reason: reply.message })
        else done(reply ?? { promised: null, reason })
      },
    })
  }
}

// The gate of one region: the steps that ship (services/gate/core/gate-steps.ts), and what they meet: the region's app and Postgres, the other
// regions' gates, controllers.
import type { Answer, GateCommands, GatePorts, HandedOver, Served, Steps } from '#services/gate/core/gate-commands.ts'
import { checkIntervalMs, GateSteps } from '#services/gate/core/gate-steps.ts'
import type { DrainRequest } from '#services/gate/core/drain.ts'
import type { Permit, PermitRequest, WriteRegion } from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { call } from '../calls.ts'
import { type Ending, simulate, type Simulated } from '../carry-out.ts'
import type { Chance } from '#runtime/chance.ts'
import type { Clocks } from '../clocks.ts'
import type { Coverage } from '../coverage.ts'
import type { Network } from '../network.ts'
import { Process } from '../process.ts'
import type { Timeline } from '../timeline.ts'
import { Waits } from '../waits.ts'
import type { Agent } from './agent.ts'
import { serveWrite } from './shop.ts'
import { lookAt, Transaction } from './transaction.ts'
import { lsnText } from './wal.ts'

export interface GateModelPorts {
  readonly regions: readonly Region[]
  readonly region: Region
  readonly site: number
  readonly dataSet: string
  readonly commit: CommitMode
  readonly network: Network
  readonly timeline: Timeline
  readonly chance: Chance
  readonly clocks: Clocks
  readonly coverage: Coverage
  readonly agent: Agent
  readonly gates: () => readonly Gate[]
  /** The region has become ready for writes. */
  readonly ready: () => void
  readonly trace: (site: number, text: string) => void
}

const answerTimeoutMs = 1000

export class Gate {
  readonly process: Process
  readonly region: Region
  readonly #ports: GateModelPorts
  readonly #waits: Waits
  readonly #commands: Simulated<GateCommands<string>>
  #steps: GateSteps<string>
  #probe: Transaction | null = null

  constructor(ports: GateModelPorts) {
    this.#ports = ports
    this.region = ports.region
    this.process = new Process(ports.site, `gate.${this.region}`, ports.timeline, ports.chance)
    this.#waits = new Waits(this.process)
    this.#commands = this.#simulated()
    this.#steps = this.#newSteps()
  }

  #newSteps(): GateSteps<string> {
    const { commit, coverage, dataSet, site } = this.#ports
    const ports: GatePorts<string> = {
      region: this.region,
      dataSet,
      commit,
      run: `${this.region}-gate-${this.process.generation}`,
      nowNs: () => BigInt(Math.round(this.#nowMs() * 1e6)),
      nowMs: () => this.#nowMs(),
      isStopped: () => false,
      isServing: () => true,
      start: (steps) => this.#run(steps, () => {}),
      wake: () => this.#waits.wake(),
      relay: () => {},
      turnAway: () => {},
      note: (kind, epoch, reason) => {
        this.#ports.trace(site, `gate ${this.region}: ${kind} in epoch ${epoch}: ${reason}`)
        if (kind === 'ready') this.#ports.ready()
      },
      warn: () => {},
      decided: (what, kind) => coverage.count(what, kind),
    }
    return new GateSteps(ports)
  }

  #run<Result>(steps: Steps<string, Result>, done: (result: Result) => void, failed?: (error: Error) => void): void {
    simulate(steps, this.#commands, done, failed)
  }

  boot(): void {
    this.#waits.forget()
    // Postgres takes back what the last run has begun and did not commit, and its lock. What the app does goes on.
    if (this.#probe?.isAtWork === true) this.#probe.end()
    this.#ports.agent.postgres.holdsWrites = false
    this.#probe = null
    this.#steps = this.#newSteps()
    this.#run(this.#steps.watch(), () => {})
  }

  /** What the process reads as monotonic time; permits are measured by it. */
  #nowMs(): number {
    return this.#ports.clocks.monotonicMs(this.#ports.site, this.process.now)
  }

  // ---- what others see of it

  /** The epoch of a permit that is valid now, while it may write; null: its relay keeps still. */
  get permittedEpoch(): number | null {
    return this.#steps.mayWrite ? this.#steps.permittedEpoch : null
  }

  get isDraining(): boolean {
    return this.#steps.drainingTo !== null
  }

  get isReady(): boolean {
    return this.#steps.readiness().ready
  }

  // ---- what it is told

  requestPermit(): PermitRequest {
    return this.#steps.requestPermit()
  }

  takePermit(permit: Permit): boolean {
    return this.#counted('permit', this.#steps.takePermit(permit))
  }

  takeWriteRegion(told: WriteRegion): boolean {
    return this.#counted('write region', this.#steps.takeWriteRegion(told))
  }

  #counted(what: string, isTaken: boolean): boolean {
    this.#ports.coverage.count('authority', `${what} ${isTaken ? 'taken' : 'refused'}`)
    return isTaken
  }

  drain(request: DrainRequest, answer: (reply: { lsn: string } | { reason: string }) => void): void {
    const drained = (lsn: string | null): void => {
      this.#ports.coverage.count('drain', lsn === null ? 'refused' : 'accepted')
      answer(lsn === null ? { reason: 'refused: the epoch is known already' } : { lsn })
    }
    this.#run(this.#steps.drain(request), drained, ({ message }) => answer({ reason: message }))
  }

  undrain(): void {
    this.#steps.undrain()
  }

  /** @param holdMs above 0: another gate has handed the write over */
  write(key: string, holdMs: number, answer: (answer: Answer) => void): void {
    this.#run(this.#steps.write(key, holdMs), answer)
  }

  // ---- what the steps ask for

  #simulated(): Simulated<GateCommands<string>> {
    const { agent, regions } = this.#ports
    const { postgres } = agent
    return {
      lookAtPostgres: (end) =>
        this.#query(
          end,
          answerTimeoutMs,
          (answer) => answer(lookAt(postgres, regions)),
          () => end(null),
        ),
      beginProbe: (end) => this.#begin(end, answerTimeoutMs, (transaction) => (this.#probe = transaction)),
      endProbe: (end, commits) => {
        const probe = this.#probe as Transaction
        if (commits)
          return this.#query(end, Number.MAX_SAFE_INTEGER, (answer) =>
            probe.commit((way) => answer(way === 'confirmed')),
          )
        probe.end()
        end(false)
      },
      settle: (end, deadlineMs) => this.#settle(end, deadlineMs),
      reopen: (end) => {
        postgres.holdsWrites = false
        end()
      },
      serve: (end, key, deadlineMs) => this.#serve(end, key, deadlineMs),
      handOver: (end, to, key, holdMs, deadlineMs) => this.#handOver(end, to, key, holdMs, deadlineMs),
      until: (end, condition, withinMs) => this.#waits.until(end, condition, withinMs),
      untilNextCheck: (end) => this.process.after(checkIntervalMs, end),
      pause: (end, ms) => this.process.after(ms, end),
    }
  }

  /** Postgres is in the region: BEGIN takes no time, unless it hangs. */
  #begin(end: Ending<void>, withinMs: number, begun: (transaction: Transaction) => void): void {
    const { agent } = this.#ports
    if (agent.process.isFrozen)
      return this.process.after(withinMs, () => end.failed(new Error('BEGIN is not answered')))
    try {
      begun(new Transaction(agent.postgres))
    } catch (error) {
      return end.failed(error as Error)
    }
    end()
  }

  /** The app is in the region, and its Postgres too: one call stands for all between them. */
  #serve(end: Ending<Served>, key: string, deadlineMs: number): void {
    const { agent, chance, commit, network, regions, region } = this.#ports
    const done = (served: Served | null, reason: string): void => {
      if (served !== null) end(served)
      else end({ kind: reason === 'connection refused' ? 'not-done' : 'unanswered', reason })
    }
    const route = { network, from: this.process, to: agent.process, kind: 'postgres' } as const
    const timeoutMs = Math.max(1, deadlineMs - this.#nowMs())
    call<Served>({
      ...route,
      timeoutMs,
      serve: (answer) =>
        serveWrite({ postgres: agent.postgres, process: agent.process, chance, commit, regions, region }, key, answer),
      done,
    })
  }

  /** @param late what to do when no answer has come in time; absent: it fails */
  #query<Reply>(
    end: Ending<Reply>,
    withinMs: number,
    serve: (answer: (reply: Reply | Error) => void) => void,
    late: () => void = () => end.failed(new Error('expected an answer of Postgres, saw none')),
  ): void {
    const { agent, network } = this.#ports
    const answering = (answer: (reply: Reply | Error) => void): void => {
      try {
        serve(answer)
      } catch (error) {
        answer(error as Error)
      }
    }
    const done = (reply: Reply | Error | null, reason: string): void => {
      if (reply instanceof Error) end.failed(reply)
      else if (reply !== null) end(reply)
      else if (reason === 'time-out') late()
      else end.failed(new Error(reason))
    }
    const route = { network, from: this.process, to: agent.process, kind: 'postgres' } as const
    call<Reply | Error>({ ...route, timeoutMs: withinMs, serve: answering, done })
  }

  #settle(end: Ending<string>, deadlineMs: number): void {
    const { postgres } = this.#ports.agent
    postgres.holdsWrites = true
    const look = (): void => {
      const isAtRest =
        postgres.flushedLsn === postgres.endLsn && [...postgres.transactions].every((each) => !each.isAtWork)
      if (!postgres.isUp) end.failed(new Error('Postgres is down'))
      // As pg_logical_emit_message has it (XLogBeginInsert).
      else if (postgres.role !== 'primary') end.failed(new Error('cannot make new WAL entries during recovery'))
      else if (isAtRest) end(lsnText(postgres.flushedLsn))
      else if (this.#nowMs() > deadlineMs) end.failed(new Error('still at work'))
      else this.process.after(5, look)
    }
    this.process.after(1, look)
  }

  #handOver(end: Ending<HandedOver>, to: Region, key: string, holdMs: number, deadlineMs: number): void {
    const { gates, network, regions } = this.#ports
    const other = gates()[regions.indexOf(to)] as Gate
    const done = (answer: Answer | null): void => {
      if (answer === null) end({ kind: 'lost' })
      else end(answer.status === 503 ? { kind: 'refused' } : { kind: 'answered', answer })
    }
    const route = { network, from: this.process, to: other.process, kind: 'app' } as const
    const timeoutMs = Math.max(1, deadlineMs - this.#nowMs())
    call<Answer>({ ...route, timeoutMs, serve: (answer) => other.write(key, holdMs, answer), done })
  }
}

// The gate stands before its region's app and makes it safe over regions: it passes on a write only where the region may write, sends the
// others to where they belong, and says whether the region is ready. What it decides stands in core/gate-steps.ts; here it is carried out.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { FastifyInstance } from 'fastify'
import type { BusReply } from '#protocol/bus.ts'
import type { DataSet } from '#protocol/data-set.ts'
import type { Permit, PermitRequest, WriteRegion } from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { monotonicNs } from '#runtime/clock.ts'
import type { OpenKafka } from '#runtime/kafka.ts'
import { EventLog } from '#runtime/event-log.ts'
import type { Log } from '#runtime/log.ts'
import { carryOut, type Performer } from '#runtime/procedure.ts'
import type { Session } from '#runtime/postgres.ts'
import { connectRedis, type RedisPort } from '#runtime/redis.ts'
import { Waiting } from '#runtime/waiting.ts'
import { Cache } from './cache.ts'
import { createGateControl, type ControlDuties } from './control-listener.ts'
import type { Answer, GateCommands, Served, Steps } from './core/gate-commands.ts'
import { checkIntervalMs, GateSteps } from './core/gate-steps.ts'
import { cacheEpoch, knownPrimary } from './core/authority.ts'
import type { DrainRequest } from './core/drain.ts'
import type { Readiness } from './core/readiness.ts'
import { forwardRead, handOver, isAbsent } from './forward.ts'
import { createMetrics, type Metrics } from './metrics.ts'
import { PostgresWatch } from './postgres-watch.ts'
import { Projection } from './projection.ts'
import { createPublicListener, type FoundPage, type PublicDuties, type ReadReadiness } from './public-listener.ts'
import { type Page, RegionApp, type Write } from './region-app.ts'
import { Relay } from './relay.ts'

let nextCheck: Promise<void> | null = null

/** The periodic checks of all data sets share one timer, because waking the process costs more than a check. */
function untilNextCheck(): Promise<void> {
  nextCheck ??= sleep(checkIntervalMs, undefined, { ref: false }).finally(() => (nextCheck = null))
  return nextCheck
}

export interface GateOptions {
  readonly region: Region
  /** The regions of the other gates, Kafkas and bridges. */
  readonly others: readonly Region[]
  readonly dataSet: DataSet
  readonly commit: CommitMode
  readonly token: string
  readonly log: Log
  /** Opens a session of the gate's role; the duty goes into its application name. */
  readonly openPostgres: (duty: string) => Promise<Session>
  readonly openKafka: OpenKafka
  readonly kafka: string
  /** Null: the region has none, and so neither cache nor projection. */
  readonly redis: string | null
  readonly bridge: (region: Region) => string
  readonly gate: (region: Region) => string
  /** The region's own. */
  readonly app: string
  /** Called when the gate's readiness may have changed. */
  readonly onStateChange: () => void
}

const forwardReadMs = 1000

export class Gate implements PublicDuties, ControlDuties {
  readonly publicListener: FastifyInstance
  readonly controlListener: FastifyInstance
  readonly #options: GateOptions
  readonly events: EventLog
  readonly regions: readonly Region[]
  readonly #metrics: Metrics
  readonly #steps: GateSteps<Write>
  readonly #commands: Performer<GateCommands<Write>>
  readonly #watch: PostgresWatch
  readonly #waiting = new Waiting()
  readonly #app: RegionApp
  readonly #cache: Cache | null = null
  readonly #relay: Relay
  readonly #projection: Projection | null = null
  readonly #redis: readonly RedisPort[] = []
  /** Until the first look it is taken to answer. */
  #isServing = true
  #looking: Promise<boolean> | null = null
  #leavingUntilMs = 0
  #isStopped = false

  constructor(options: GateOptions) {
    const { region, dataSet, log } = options
    this.#options = options
    this.events = new EventLog('gate', region, dataSet.name, log)
    this.regions = [region, ...options.others]
    if (options.redis !== null) {
      const cacheRedis = connectRedis(options.redis, dataSet.place, 250)
      const projectionRedis = connectRedis(options.redis, dataSet.place, 5000)
      this.#redis = [cacheRedis, projectionRedis]
      this.#cache = new Cache(cacheRedis)
      this.#projection = new Projection({ ...options, redis: projectionRedis })
    }
    this.#watch = new PostgresWatch(options.openPostgres)
    this.#app = new RegionApp(options.app)
    this.#commands = this.#performer()
    this.#steps = this.#newSteps()
    this.#relay = new Relay({
      ...options,
      permittedEpoch: () => (this.#steps.mayWrite ? this.#steps.permittedEpoch : null),
    })
    this.#metrics = createMetrics({
      bus: async () => await this.bus(),
      epoch: () => this.epoch(),
      ready: () => this.readyForWrites().ready,
    })
    this.publicListener = createPublicListener(this)
    this.controlListener = createGateControl(options.token, this)
  }

  #newSteps(): GateSteps<Write> {
    const { commit, dataSet, log, region } = this.#options
    return new GateSteps({
      region,
      dataSet: dataSet.name,
      commit,
      run: randomUUID(),
      nowNs: monotonicNs,
      nowMs: () => performance.now(),
      isStopped: () => this.#isStopped,
      isServing: () => this.#isServing,
      start: (steps) => void this.#carryOut(steps),
      wake: () => {
        this.#waiting.wake()
        this.#options.onStateChange()
      },
      relay: () => this.#relay.wake(),
      turnAway: (reason) => this.#app.turnAway(reason),
      note: (kind, epoch, reason) => this.events.add(kind, epoch, reason),
      warn: (reason) => log.warn({ reason }, 'postgres does not answer'),
      decided: () => undefined,
    })
  }

  #performer(): Performer<GateCommands<Write>> {
    const watch = this.#watch
    return {
      lookAtPostgres: () => watch.lookAtPostgres(),
      beginProbe: () => watch.beginProbe(),
      endProbe: (commits) => watch.endProbe(commits),
      settle: (deadlineMs) => watch.settle(deadlineMs),
      reopen: () => watch.reopen(),
      serve: (write, deadlineMs) => this.#serve(write, deadlineMs),
      handOver: (to, write, holdMs, deadlineMs) => handOver(this.#options.gate(to), write, holdMs, deadlineMs),
      until: (condition, withinMs) => this.#waiting.until(condition, withinMs),
      untilNextCheck,
      pause: (ms) => sleep(ms, undefined, { ref: false }),
    }
  }

  #carryOut<Result>(steps: Steps<Write, Result>): Promise<Result> {
    return carryOut(steps, this.#commands)
  }

  async #serve(write: Write, deadlineMs: number): Promise<Served> {
    const served = await this.#app.write(write, deadlineMs)
    // It may be dead: that is found out now, and not at the next look.
    if (served.kind === 'not-done') void this.#lookAtApp()
    return served
  }

  start(): void {
    void this.#carryOut(this.#steps.watch())
    void this.#watchApp()
    this.#relay.start()
    this.#projection?.start()
  }

  async #watchApp(): Promise<void> {
    while (!this.#isStopped) {
      await this.#lookAtApp()
      await untilNextCheck()
    }
  }

  /** One look at a time, however many requests have failed. */
  async #lookAtApp(): Promise<void> {
    this.#looking ??= this.#app.isAlive().finally(() => (this.#looking = null))
    const isAlive = await this.#looking
    if (isAlive === this.#isServing) return
    this.#isServing = isAlive
    this.#steps.changed()
  }

  isAppAlive(): boolean {
    return this.#isServing
  }

  async stop(): Promise<void> {
    await this.publicListener.close()
    await this.controlListener.close()
    this.#isStopped = true
    this.#watch.close()
    await Promise.all([this.#relay.stop(), this.#projection?.stop()])
    await this.#app.close()
    for (const redis of this.#redis) redis.disconnect()
  }

  epoch(): number {
    return this.#steps.authority.epoch
  }

  primary(): Region | null {
    return knownPrimary(this.#steps.authority)
  }

  requestPermit(): PermitRequest {
    return this.#steps.requestPermit()
  }

  takePermit(permit: Permit): boolean {
    return this.#steps.takePermit(permit)
  }

  takeWriteRegion(writeRegion: WriteRegion): boolean {
    return this.#steps.takeWriteRegion(writeRegion)
  }

  async drain(request: DrainRequest): ReturnType<ControlDuties['drain']> {
    const lsn = await this.#carryOut(this.#steps.drain(request))
    return lsn === null ? null : { inFlight: this.#watch.committing, lsn, atNs: String(monotonicNs()) }
  }

  undrain(): void {
    this.#steps.undrain()
  }

  leave(forMs: number): void {
    this.#leavingUntilMs = performance.now() + forMs
  }

  async write(write: Write, holdMs: number): Promise<Answer> {
    const endTimer = this.#metrics.writeSeconds.startTimer()
    const answer = await this.#carryOut(this.#steps.write(write, holdMs))
    endTimer()
    const outcome = answer.status < 300 ? 'ok' : answer.status === 504 ? 'unknown' : 'failed'
    this.#metrics.writes.inc({ outcome })
    return answer
  }

  async read(path: string, isForwarded: boolean): Promise<FoundPage> {
    const epoch = cacheEpoch(this.#steps.authority, monotonicNs())
    const permitted = epoch !== null
    const found = (page: Page, source: FoundPage['source']): FoundPage => {
      this.#metrics.reads.inc({ source })
      return { page, source, permitted }
    }
    // Even a read may make Postgres write (hint bits); and the Postgres of a region that is drained is about to stop.
    const early = isForwarded || this.#steps.drainingTo === null ? null : await this.#readElsewhere(path)
    if (early !== null && !isAbsent(early)) return found(early, 'forwarded')
    const cached = epoch === null || this.#cache === null ? null : await this.#cache.get(path, epoch)
    if (cached !== null) return found(cached, 'cache')
    let here: Page | null = null
    let reason: unknown = new Error('it is not here, and no region that would know of it can be asked')
    try {
      here = await this.#app.read(path)
      if (epoch !== null && here.status === 200 && here.maxAgeS > 0) void this.#cache?.put(path, here, epoch)
    } catch (error) {
      reason = error
      void this.#lookAtApp()
      void this.#carryOut(this.#steps.look())
    }
    // What a standby doesn't know may be on its way to it: an order that was acknowledged must be found.
    if (here !== null && (!isAbsent(here) || isForwarded || this.#isFreshPrimary())) return found(here, 'app')
    const elsewhere = isForwarded ? null : await this.#readElsewhere(path)
    if (elsewhere === null) throw reason
    return found(elsewhere, 'forwarded')
  }

  #isFreshPrimary(): boolean {
    return this.primary() === this.#options.region && !this.#steps.isStale
  }

  /** From the write region, or the one that is about to be, else from any other; null if none answers in time. */
  async #readElsewhere(path: string): Promise<Page | null> {
    const { gate, others } = this.#options
    const first = this.#steps.drainingTo ?? this.primary()
    const inOrder = [...others.filter((each) => each === first), ...others.filter((each) => each !== first)]
    return await forwardRead(inOrder.map(gate), path, performance.now() + forwardReadMs)
  }

  readyForWrites(): Readiness {
    return this.#steps.readiness()
  }

  readyForReads(): ReadReadiness {
    const to = this.#steps.drainingTo
    if (to !== null) return { state: 'none', reason: `the region hands its role over to ${to}` }
    if (performance.now() < this.#leavingUntilMs && this.primary() !== this.#options.region)
      return { state: 'none', reason: 'the region is about to be scaled down' }
    if (!this.#isServing) return { state: 'none', reason: 'the app of this region does not answer' }
    if (!this.#steps.isAnswering) return { state: 'none', reason: 'Postgres of this region does not answer' }
    if (this.#steps.isStale)
      return { state: 'stale', reason: 'Postgres answers, and may be cut off: nothing new has come for a while' }
    return { state: 'fresh', reason: 'Postgres answers' }
  }

  async metrics(): ReturnType<PublicDuties['metrics']> {
    const { registry } = this.#metrics
    return { type: registry.contentType, text: await registry.metrics() }
  }

  async bus(): Promise<BusReply> {
    return {
      region: this.#options.region,
      projection: (await this.#projection?.counts()) ?? null,
      relay: this.#relay.status(),
    }
  }
}

// Collects a drill's events, operations and samples by polling the stack and the clients. Also records the
// harness's own events, and reports any data that could not be collected.
import type { LoadPlan, Operation } from '#protocol/operation.ts'
import type { Sample } from '#protocol/sample.ts'
import type { Area } from '#protocol/sites.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { HostClocks } from '#world/host-clocks.ts'
import { countArrivalsBefore } from '#runtime/arrivals.ts'
import type { DrillLines } from '#harness/record/drill-folder.ts'
import { sortByTime } from '#protocol/nanoseconds.ts'
import type { AreaLoad } from '#harness/measure/record.ts'
import { repeat } from '#runtime/repeat.ts'
import type { DataSet } from '#protocol/data-set.ts'
import { CpuWaitReader } from './cpu-wait-reader.ts'
import { EventReader } from './event-reader.ts'
import { clientOf } from './load.ts'
import { MachineLoad } from './machine-load.ts'
import { OperationReader } from './operation-reader.ts'
import { takeSample } from './sampler.ts'
import { WorldClock } from './world-clock.ts'
import { type EventSource, eventSourcesOf } from './event-sources.ts'

/** Minimum interval between polls of one host, so that a failover's events arrive in a few batches. */
const pollMs = 500
/** Interval for operations that are only recorded. Steps that need the latest ones call `catchUp`. */
const recordMs = 2000
const sampleMs = 1000
const clockMs = 10_000
/** Processes keep their own history, so this period does not affect the resolution. */
const cpuWaitMs = 10_000
/** How long `finish` retries a host that does not respond. */
const finishTimeoutsMs = { operations: 30_000, events: 10_000 }

export type AreaLoads = Readonly<Record<Area, AreaLoad>>

export class Collector {
  readonly clock: WorldClock
  readonly hostClocks = new HostClocks()
  loadBeganNs = 0n
  readonly #world: RunningWorld
  readonly #dataSet: DataSet
  readonly #files: DrillLines
  readonly #patienceMs: typeof finishTimeoutsMs
  readonly #events = new Map<string, TimelineEvent>()
  readonly #operations: Operation[] = []
  readonly #samples: Sample[] = []
  readonly #machine = new MachineLoad()
  readonly #cpuWait: CpuWaitReader
  readonly #readers: ReadonlyMap<Area, OperationReader>
  #eventReaders: ReadonlyMap<EventSource, EventReader> = new Map()
  #inOrder: readonly TimelineEvent[] | null = null
  #eventErrors: readonly string[] = []
  readonly #stopping = new AbortController()
  #sinceNs = 0n
  #running: Promise<unknown> = Promise.resolve()
  #others: readonly Collector[] = []

  constructor(
    world: RunningWorld,
    dataSet: DataSet,
    areas: readonly Area[],
    files: DrillLines,
    patience = finishTimeoutsMs,
  ) {
    this.#world = world
    this.#dataSet = dataSet
    this.#cpuWait = new CpuWaitReader(world, dataSet, this.hostClocks)
    this.#files = files
    this.#patienceMs = patience
    this.clock = new WorldClock(() => world.wan.clockNs())
    this.#readers = new Map(areas.map((area) => [area, this.#readerOf(area)]))
  }

  /**
   * @param sinceNs older events belong to earlier drills of the same world
   * @param hasAbortConditions they are evaluated on the collected operations, which are then fetched more often
   */
  start(sinceNs: bigint, hasAbortConditions = false): void {
    this.#sinceNs = sinceNs
    const sources = eventSourcesOf(this.#world.topology).filter(
      ({ dataSet }) => dataSet === undefined || dataSet === this.#dataSet.name,
    )
    this.#eventReaders = new Map(sources.map((source) => [source, this.#eventReaderOf(source)]))
    this.#machine.start()
    const { signal } = this.#stopping
    // Not awaited: `finish` reads the remaining events itself instead of waiting for the long polls.
    for (const reader of this.#eventReaders.values())
      repeat({ everyMs: pollMs, immediate: true, signal }, () => reader.poll())
    this.#running = Promise.all([
      ...[...this.#readers.values()].map(
        ({ read }) => repeat({ everyMs: hasAbortConditions ? pollMs : recordMs, immediate: true, signal }, read).ended,
      ),
      repeat({ everyMs: clockMs, immediate: true, signal }, () => this.clock.query()).ended,
      repeat({ everyMs: sampleMs, immediate: true, signal }, () => this.#sample()).ended,
      this.#world.topology.swarm &&
        repeat({ everyMs: sampleMs, immediate: true, signal }, () => this.hostClocks.update(this.#world)).ended,
      repeat({ everyMs: cpuWaitMs, immediate: true, signal }, () => this.#cpuWait.fetch(sinceNs)).ended,
    ])
  }

  /** Copies harness events to the collectors of the drill's other data sets. */
  shareEventsWith(others: readonly Collector[]): void {
    this.#others = others
  }

  /** Starts collecting the operations of `plan`. */
  loadBegins(plan: LoadPlan): void {
    this.loadBeganNs = BigInt(plan.startNs)
    for (const reader of this.#readers.values()) reader.begin(plan)
  }

  /**
   * Stops the load, if any, at `untilNs` (exclusive), reads the remaining data and stops polling. Unresponsive hosts
   * are retried until a timeout.
   * @returns per area, the planned and sent operation counts, and the reason if any operations are missing
   */
  async finish(
    end: { readonly plan: LoadPlan; readonly untilNs: bigint } | null,
    lostRegions: readonly string[] = [],
  ): Promise<AreaLoads> {
    const loads = end === null ? {} : await this.#finishLoad(end.plan, end.untilNs)
    this.#stopping.abort()
    await this.#running
    await this.#cpuWait.fetch(this.#sinceNs)
    await this.#sample()
    this.#machine.stop()
    const giveUpAtMs = performance.now() + this.#patienceMs.events
    const eventErrors = await Promise.all(
      [...this.#eventReaders].map(async ([{ host, isRequired }, reader]) => {
        const isLost = lostRegions.some((region) => host.endsWith(`.${region}`))
        const reason = await reader.finish(isLost ? 0 : giveUpAtMs)
        return isRequired && !isLost ? reason : null
      }),
    )
    this.#eventErrors = eventErrors.filter((each) => each !== null)
    return loads
  }

  async #finishLoad(plan: LoadPlan, untilNs: bigint): Promise<AreaLoads> {
    const giveUpAtMs = performance.now() + plan.timeoutMs + this.#patienceMs.operations
    const loads = await Promise.all(
      [...this.#readers].map(async ([area, reader]) => {
        const planned = (): number => countArrivalsBefore(this.#dataSet.topology, plan, area, untilNs)
        return [area, await reader.finish({ untilNs, planned, giveUpAtMs })] as const
      }),
    )
    for (const [area, reader] of this.#readers)
      if (reader.repeated > 0)
        await this.#tryNote(
          'repeated',
          `client.${area} reported ${reader.repeated} operations twice; the duplicates were ignored`,
        )
    return Object.fromEntries(loads)
  }

  /** Fetches everything that the clients and the stack recorded before this call. */
  async catchUp(): Promise<void> {
    const readers = [...this.#readers.values(), ...this.#eventReaders.values()]
    await Promise.all(readers.map((reader) => reader.read().catch(() => {})))
  }

  /** Records a harness event. If the WAN's clock is unreachable, the time is an estimate with an error bound. */
  async note(kind: string, reason: string, detail: Record<string, unknown> = {}, atNs?: bigint): Promise<bigint> {
    const { atNs: whenNs, errorNs } = atNs === undefined ? await this.clock.now() : { atNs, errorNs: 0n }
    const about = errorNs === 0n ? {} : { giveOrTakeMs: Number(errorNs) / 1e6 }
    const event: TimelineEvent = {
      atNs: whenNs.toString(),
      source: 'harness',
      site: 'harness',
      kind,
      reason,
      detail: { ...detail, ...about },
    }
    for (const collector of [this, ...this.#others]) collector.#keep(event)
    return whenNs
  }

  async #tryNote(kind: string, reason: string): Promise<void> {
    // The event is dropped if no timestamp is available.
    await this.note(kind, reason).catch(() => {})
  }

  get operations(): readonly Operation[] {
    return this.#operations
  }

  /** Returns the operations that completed at or after `ns`, ordered by area. */
  endedSince(ns: bigint): readonly Operation[] {
    return [...this.#readers.values()].flatMap((reader) => reader.endedSince(ns))
  }

  /** Counts an area's hanging operations that were scheduled in the given interval. */
  hangingIn(area: Area, fromNs: bigint, untilNs: bigint): number {
    return this.#readers.get(area)?.hangingIn(fromNs, untilNs) ?? 0
  }

  /** Time since the least recently read of `areas` was last up to date. */
  readAgoMs(areas: readonly Area[]): number {
    const nowMs = performance.now()
    return Math.max(0, ...areas.map((area) => nowMs - (this.#readers.get(area)?.readAtMs ?? nowMs)))
  }

  /** Returns the areas that were up to date within the last `agoMs`. */
  areasRead(agoMs: number): readonly Area[] {
    const sinceMs = performance.now() - agoMs
    return [...this.#readers].flatMap(([area, { readAtMs }]) => (readAtMs >= sinceMs ? [area] : []))
  }

  get events(): readonly TimelineEvent[] {
    this.#inOrder ??= sortByTime([...this.#events.values()])
    return this.#inOrder
  }

  /** One message for each required source whose events are incomplete. Set by `finish`. */
  get eventErrors(): readonly string[] {
    return this.#eventErrors
  }

  get samples(): readonly Sample[] {
    return this.#samples
  }

  async #sample(): Promise<void> {
    const sample = await takeSample(this.#world, this.#dataSet, this.#machine)
    if (sample === null) return
    sample.cpuWait = this.#cpuWait.take()
    this.#samples.push(sample)
    this.#files.sample(sample)
  }

  #readerOf(area: Area): OperationReader {
    return new OperationReader({
      layout: this.#dataSet.topology,
      area,
      client: clientOf(this.#world, area, this.#dataSet.controlPort),
      gateway: () => this.clock.query(),
      keep: (batch) => {
        for (const each of batch) this.#operations.push(each)
        this.#files.operations(batch)
      },
      lost: (why) => void this.#tryNote('client-lost', why),
    })
  }

  #eventReaderOf({ host, port }: EventSource): EventReader {
    return new EventReader({
      host,
      fetch: (from, waitMs) =>
        this.hostClocks.readEvents(this.#world, host, {
          port,
          path: `/events?from=${from}&waitMs=${waitMs}`,
          timeoutMs: waitMs + 2000,
        }),
      keep: (event) => this.#keep(event),
      sinceNs: this.#sinceNs,
    })
  }

  #keep(event: TimelineEvent): void {
    if (BigInt(event.atNs) < this.#sinceNs) return
    const key = `${event.atNs} ${event.source} ${event.site} ${event.kind} ${event.reason}`
    if (this.#events.has(key)) return
    this.#events.set(key, event)
    this.#inOrder = null
    this.#files.timeline(event)
  }
}

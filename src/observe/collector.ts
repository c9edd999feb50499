// Collects a drill's events, operations and samples by polling the stack and the clients. Also records the
// harness's own events, and reports any data that could not be collected.
import type { Operation } from '#schema/load/operation.ts'
import type { Sample } from '#schema/record/sample.ts'
import type { TimelineEvent } from '#schema/record/timeline.ts'
import type { Redact } from '#util/secrets.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { HostClocks } from '#world/remote-hosts/host-clocks.ts'
import type { DrillLines } from '#schema/record/drill-lines.ts'
import type { RecordLines } from '#evidence/record-files.ts'
import { sortByTime } from '#schema/nanoseconds.ts'
import { repeat } from '#util/repeat.ts'
import { belongsTo, type DataSet } from '#schema/topology/data-set.ts'
import { CpuWaitReader } from './machine/cpu-wait-reader.ts'
import { EventReader, type EventSource, eventSourcesOf } from './event-reader.ts'
import { MachineLoad } from './machine/machine-load.ts'
import type { OperationReader } from './requests/operation-reader.ts'
import { takeSamples } from './sampler.ts'
import { WorldClock } from './world-clock.ts'
import { DataSetLoad, type LoadPart } from './requests/data-set-load.ts'

/** Minimum interval between polls of one host, so that a failover's events arrive in a few batches. */
const pollMs = 500
/** Interval for operations that are only recorded. Steps that need the latest ones call `catchUp`. */
const recordMs = 2000
const sampleMs = 1000
const clockMs = 10_000
/**
 * How often the CPU waits are fetched. Their intervals have their own times, so this does not affect the resolution.
 */
const cpuWaitMs = 10_000
/** How long `finish` retries a host that does not respond. */
const finishTimeoutMs = 10_000

export class Collector {
  readonly clock: WorldClock
  readonly hostClocks = new HostClocks()
  readonly cpuWait: CpuWaitReader
  /** One per data set. */
  readonly loads: readonly [DataSetLoad, ...DataSetLoad[]]
  readonly samples: Sample[] = []
  /** One entry for each required source whose events are incomplete. Set by `finish`. */
  readonly eventErrors: { readonly dataSet: string | undefined; readonly reason: string }[] = []
  readonly #world: RunningWorld
  readonly #files: DrillLines
  readonly #events = new Map<string, TimelineEvent>()
  readonly #machine = new MachineLoad()
  readonly #operationReaders: readonly OperationReader[]
  #eventReaders: ReadonlyMap<EventSource, EventReader> = new Map()
  #inOrder: readonly TimelineEvent[] | null = null
  readonly #stopping = new AbortController()
  #sinceNs = 0n
  #running: Promise<unknown> = Promise.resolve()

  constructor(world: RunningWorld, parts: readonly LoadPart[], files: DrillLines, redact: Redact) {
    this.#world = world
    this.cpuWait = new CpuWaitReader(world, this.hostClocks)
    this.#files = files
    this.clock = new WorldClock(() => world.wan.clockNs())
    const recorder = {
      clock: this.clock,
      redact,
      keep: (batch: readonly Operation[]) => files.operations(batch),
      // The event is dropped if no timestamp is available.
      note: (kind: string, reason: string) => this.note(kind, reason).catch(() => {}),
    }
    const [first, ...others] = parts.map((part) => new DataSetLoad(world, part, recorder))
    this.loads = [first!, ...others]
    this.#operationReaders = this.loads.flatMap(({ readers }) => [...readers.values()])
  }

  /**
   * @param sinceNs older events belong to earlier drills of the same world
   * @param isLive fetch the operations more often, for abort conditions or a display
   */
  start(sinceNs: bigint, isLive = false): void {
    this.#sinceNs = sinceNs
    const sources = eventSourcesOf(this.#world.topology)
    this.#eventReaders = new Map(sources.map((source) => [source, this.#eventReaderOf(source)]))
    this.#machine.start()
    const { signal } = this.#stopping
    // Not awaited: `finish` reads the remaining events itself instead of waiting for the long polls.
    for (const reader of this.#eventReaders.values())
      repeat({ everyMs: pollMs, immediate: true, signal }, () => reader.poll())
    this.#running = Promise.all([
      ...this.#operationReaders.map(
        ({ read }) => repeat({ everyMs: isLive ? pollMs : recordMs, immediate: true, signal }, read).ended,
      ),
      repeat({ everyMs: clockMs, immediate: true, signal }, () => this.clock.query()).ended,
      repeat({ everyMs: sampleMs, immediate: true, signal }, () => this.#sample()).ended,
      repeat({ everyMs: sampleMs, immediate: true, signal }, () => this.hostClocks.update(this.#world)).ended,
      repeat({ everyMs: cpuWaitMs, immediate: true, signal }, () => this.cpuWait.fetch(sinceNs)).ended,
    ])
  }

  /** Changes every data set's load to its final rate, if it has one. @throws if a client does not respond */
  async raiseRate(): Promise<void> {
    for (const load of this.loads) await load.raiseRate()
  }

  /** Stops polling, and reads the remaining events. Unresponsive hosts outside `lostRegions` are retried. */
  async finish(lostRegions: readonly string[] = [], timeoutMs = finishTimeoutMs): Promise<void> {
    this.#stopping.abort()
    await this.#running
    await this.cpuWait.stop()
    await this.sampleCpuWait()
    this.#machine.stop()
    const giveUpAtMs = performance.now() + timeoutMs
    const errors = [...this.#eventReaders].map(async ([{ host, isRequired, dataSet }, reader]) => {
      const isLost = lostRegions.some((region) => host.endsWith(`.${region}`))
      const reason = await reader.finish(isLost ? 0 : giveUpAtMs)
      return isRequired && !isLost && reason !== null ? [{ dataSet, reason }] : []
    })
    this.eventErrors.push(...(await Promise.all(errors)).flat())
  }

  /** Frees the samples and the operations that completed before `ns`. Only the files are complete afterwards. */
  forget(ns: bigint): void {
    this.samples.length = 0
    for (const load of this.loads) load.operations.length = 0
    for (const reader of this.#operationReaders) reader.forget(ns)
  }

  /** Undoes `forget` with the contents of the files. Call it after `finish`. */
  restore({ operations, samples }: Pick<RecordLines, 'operations' | 'samples'>): void {
    this.forget(0n)
    for (const sample of samples) this.samples.push(sample)
    for (const operation of operations)
      this.loads.find(({ dataSet }) => dataSet.name === operation.dataSet)?.operations.push(operation)
  }

  /** Fetches the operations that the clients recorded before this call. */
  async catchUp(): Promise<void> {
    await Promise.allSettled(this.#operationReaders.map((reader) => reader.read()))
  }

  /** Fetches the events that the stack recorded before this call. This takes seconds if a host is down. */
  async catchUpOnEvents(): Promise<void> {
    await Promise.allSettled([...this.#eventReaders.values()].map((reader) => reader.read()))
  }

  /** Adds a sample with the CPU waits until now. */
  async sampleCpuWait(): Promise<void> {
    await this.cpuWait.fetch(this.#sinceNs)
    await this.#sample()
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
    this.#keep(event)
    return whenNs
  }

  get events(): readonly TimelineEvent[] {
    this.#inOrder ??= sortByTime([...this.#events.values()])
    return this.#inOrder
  }

  eventsOf({ name }: DataSet): readonly TimelineEvent[] {
    return this.events.filter(belongsTo(name))
  }

  async #sample(): Promise<void> {
    for (const sample of await takeSamples(this.#world, this.#machine, this.cpuWait)) {
      this.samples.push(sample)
      this.#files.sample(sample)
    }
  }

  #eventReaderOf({ host, port, dataSet }: EventSource): EventReader {
    return new EventReader({
      host,
      fetch: (from, waitMs) =>
        this.hostClocks.readEvents(this.#world, host, {
          port,
          path: `/events?from=${from}&waitMs=${waitMs}`,
          timeoutMs: waitMs + 2000,
        }),
      keep: (event) => this.#keep({ ...event, dataSet }),
      sinceNs: this.#sinceNs,
    })
  }

  #keep(event: TimelineEvent): void {
    if (BigInt(event.atNs) < this.#sinceNs) return
    const key = `${event.atNs} ${event.source} ${event.site} ${event.dataSet} ${event.kind} ${event.reason}`
    if (this.#events.has(key)) return
    this.#events.set(key, event)
    this.#inOrder = null
    this.#files.timeline(event)
  }
}

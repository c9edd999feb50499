// Starts and ends one data set's part of a drill's load, and reads its operations from the clients.
import type { AreaLoad, DrillRecord } from '#judge/measure/record.ts'
import { describeStack } from '#extensions/registry.ts'
import { createLoadPlan } from '#plan/load/load-plan.ts'
import { type DataSet, loadFromAreas } from '#schema/topology/data-set.ts'
import type { RowCount } from '#schema/load/key-tables.ts'
import type { LoadPlan, Operation } from '#schema/load/operation.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { mapSteps } from '#schema/runbook/runbook-steps.ts'
import type { Area } from '#schema/topology/sites.ts'
import { countArrivalsBefore } from '#util/arrivals.ts'
import { keyPrefixOf } from '#util/keys.ts'
import type { Redact } from '#util/secrets.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { WorldClock } from '../world-clock.ts'
import { countRows, measureGrowth, searchTables, type TableBaseline } from './search-tables.ts'
import { clientOf, raiseRate, startLoad, writeMarkers } from './load.ts'
import { OperationReader } from './operation-reader.ts'
import { finalRateOf } from '#schema/runbook/calibration.ts'

/** How long `end` retries a client that does not respond. */
const endTimeoutMs = 30_000

export interface LoadPart {
  readonly dataSet: DataSet
  /** The runbook without passwords, and with only this data set's part of the load. */
  readonly runbook: Runbook
  readonly seed: number
}

/** Adapts the runbook's load and topology to one data set. The `expect` of a hold step applies only to the first. */
export function loadPartOf(dataSet: DataSet, index: number, runbook: Runbook, seed: number): LoadPart {
  const load = loadFromAreas(runbook.load, dataSet.areas)
  if (index === 0) return { dataSet, seed, runbook: { ...runbook, load } }
  const method = mapSteps(runbook.method, ({ expect, ...step }) => (step.action ? { ...step, expect } : step))
  const title = `${runbook.title}: data set ${dataSet.name}`
  const own = { ...runbook, title, topology: dataSet.topology, load, method }
  // Each data set gets another seed, and so other arrival times.
  return { dataSet, seed: (seed + index) % 2 ** 31, runbook: own }
}

interface Recorder {
  readonly clock: WorldClock
  readonly redact: Redact
  keep(batch: readonly Operation[]): void
  /** Never rejects. */
  note(kind: string, reason: string): Promise<unknown>
}

export class DataSetLoad {
  readonly dataSet: DataSet
  readonly runbook: Runbook
  readonly seed: number
  readonly operations: Operation[] = []
  readonly readers = new Map<Area, OperationReader>()
  markers: readonly Operation[] | undefined
  tableBaseline: TableBaseline | undefined
  #initialRowCounts: readonly RowCount[] | undefined
  fromNs = 0n
  /** Null until the load has started and ended. */
  result: DrillRecord['load'] = null
  readonly #world: RunningWorld
  readonly #recorder: Recorder
  #plan: LoadPlan | null = null
  readonly #raisedPlans = new Map<Area, LoadPlan>()

  constructor(world: RunningWorld, { dataSet, runbook, seed }: LoadPart, recorder: Recorder) {
    this.dataSet = dataSet
    this.runbook = runbook
    this.seed = seed
    this.#world = world
    this.#recorder = recorder
    for (const area of runbook.load.from) this.readers.set(area, this.#readerOf(area))
  }

  /** @param earlier writes that serve as further markers */
  async writeMarkers(drill: string, earlier: readonly Operation[] = []): Promise<void> {
    if (describeStack(this.dataSet.topology).isAvailabilityOnly) return
    const plan = createLoadPlan(this.runbook, drill, this.seed, 0n)
    this.markers = [
      ...earlier,
      ...(await writeMarkers(this.#world, this.runbook.load.from, plan, this.dataSet.controlPort)),
    ]
  }

  /** @throws if a client fails to start. The others then still need `end`. */
  async start(plan: LoadPlan): Promise<void> {
    this.#plan = plan
    this.fromNs = BigInt(plan.startNs)
    for (const reader of this.readers.values()) reader.begin(plan)
    await startLoad(this.#world, this.runbook.load.from, plan, this.dataSet.controlPort)
    if (this.#world.topology.hasTables) this.#initialRowCounts = await countRows(this.#world)
  }

  /** Records which tables hold the keys, and which have grown, while nothing has disturbed the world. */
  async readTableBaseline(): Promise<void> {
    const { hasTables, home: region } = this.#world.topology
    if (!hasTables || this.#plan === null) return
    const beforeNs = `${(await this.#recorder.clock.now()).atNs}`
    const reply = await searchTables(this.#world, { prefixes: [keyPrefixOf(this.#plan.drill)], region, isPoll: false })
    const growth = this.#initialRowCounts && (await measureGrowth(this.#world, this.#initialRowCounts))
    this.tableBaseline =
      typeof reply === 'string' ? { beforeNs, before: [], problem: reply } : { beforeNs, before: reply.tables, growth }
  }

  /** Changes to the plan's final rate, once. @throws if a client does not respond */
  async raiseRate(): Promise<void> {
    const finalRate = finalRateOf(this.runbook)
    if (finalRate === undefined || this.#plan === null || this.#raisedPlans.size > 0) return
    const rate = finalRate / this.readers.size
    for (const [area, reader] of this.readers) {
      const afterSeq = await raiseRate(this.#world, area, rate, this.dataSet.controlPort)
      const plan = { ...this.#plan, raised: { afterSeq, rate } }
      this.#raisedPlans.set(area, plan)
      reader.begin(plan)
    }
  }

  /** Stops the load at `untilNs` (exclusive) and reads the remaining operations. */
  async end(untilNs: bigint): Promise<void> {
    const giveUpAtMs = performance.now() + (this.#plan?.timeoutMs ?? 0) + endTimeoutMs
    const areas = [...this.readers].map(async ([area, reader]) => {
      const load = await reader.finish({ untilNs, planned: () => this.#plannedIn(area, untilNs), giveUpAtMs })
      const repeated = `client.${area} reported ${reader.repeated} operations twice; the duplicates were ignored`
      if (reader.repeated > 0) await this.#recorder.note('repeated', repeated)
      return [area, load] as const
    })
    this.result = { fromNs: this.fromNs, toNs: untilNs, areas: Object.fromEntries(await Promise.all(areas)) }
  }

  /** Leaves the load running. Uncollected operations count as missing. */
  abandon(toNs: bigint, reason: string): void {
    const areas: Record<Area, AreaLoad> = {}
    for (const area of this.readers.keys()) areas[area] = { planned: this.#plannedIn(area, toNs), sent: null, reason }
    this.result = { fromNs: this.fromNs, toNs, areas }
  }

  get hasStarted(): boolean {
    return this.#plan !== null
  }

  /** Returns the operations that completed at or after `ns`, ordered by area. */
  endedSince(ns: bigint): readonly Operation[] {
    return [...this.readers.values()].flatMap((reader) => reader.endedSince(ns))
  }

  /** Counts an area's hanging operations that were scheduled in the given interval. */
  hangingIn(area: Area, fromNs: bigint, untilNs: bigint): number {
    return this.readers.get(area)?.hangingIn(fromNs, untilNs) ?? 0
  }

  /** Time since the least recently read of `areas` was last up to date. */
  readAgoMs(areas: readonly Area[]): number {
    const nowMs = performance.now()
    return Math.max(0, ...areas.map((area) => nowMs - (this.readers.get(area)?.readAtMs ?? nowMs)))
  }

  /** Returns the areas that were up to date within the last `agoMs`. */
  areasRead(agoMs: number): readonly Area[] {
    const sinceMs = performance.now() - agoMs
    return [...this.readers].flatMap(([area, { readAtMs }]) => (readAtMs >= sinceMs ? [area] : []))
  }

  #plannedIn(area: Area, untilNs: bigint): number {
    const plan = this.#raisedPlans.get(area) ?? this.#plan
    return plan === null ? 0 : countArrivalsBefore(this.dataSet.topology, plan, area, untilNs)
  }

  #readerOf(area: Area): OperationReader {
    const { name, topology, controlPort } = this.dataSet
    return new OperationReader({
      layout: topology,
      area,
      client: clientOf(this.#world, area, controlPort),
      gateway: () => this.#recorder.clock.query(),
      keep: (batch) => {
        for (const operation of batch) {
          operation.dataSet = name
          operation.reason &&= this.#recorder.redact(operation.reason)
          operation.errorText &&= this.#recorder.redact(operation.errorText)
          this.operations.push(operation)
        }
        this.#recorder.keep(batch)
      },
      lost: (why) => void this.#recorder.note('client-lost', why),
    })
  }
}

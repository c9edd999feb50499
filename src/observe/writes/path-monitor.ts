// Follows the writes and the updates to the paths on which users read them (docs/reference/drivers.md#updates).
import { isAcked } from '#judge/measure/history/operations.ts'
import { policy } from '#judge/policy.ts'
import type { Observation } from '#extensions/observer.ts'
import type { Note, Progress } from '#extensions/progress.ts'
import { type FaultRecord, isMainFault } from '#schema/journal/journal.ts'
import type { ItemVersion, PathEvidence } from '#schema/load/read-paths.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import { formatMs } from '#schema/values.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import { Interrupted, waitUntil } from '#util/wait.ts'
import { trackTables } from '../requests/search-tables.ts'
import type { WriteSource } from './effect-monitor.ts'
import { Items } from './items.ts'
import { PathLog } from './path-log.ts'
import { type Expected, Sweep } from './sweep.ts'
import { Updater } from './updater.ts'

const intervalMs = 1000
/** The number of updates that are looked up on each path in each interval. The oldest are the first to be overdue. */
const polledUpdates = 2
/** The time between two new items is at least that in which the load sends this many requests. */
const loadRequestsPerItem = 20

/** A fault is recorded when its injection begins, and gets the end of its onset afterwards. */
const hasTakenEffect = ({ firstNs, lastNs }: FaultRecord): boolean => lastNs !== firstNs

/** Returns undefined unless the workload writes through HTTP requests in a compose stack. */
export function monitorPaths(source: WriteSource, progress: Progress): PathMonitor | undefined {
  return source.world.topology.writeHosts && new PathMonitor(source, progress)
}

export class PathMonitor implements Disposable, Observation {
  readonly #source: WriteSource
  readonly #progress: Progress
  readonly #items: Items
  #logs: readonly PathLog[] = []
  #updater: Updater | undefined
  readonly #timers: Repetition[] = []
  /** The number of faults that must have taken effect before the updates resume. */
  #awaitedFaults = 0
  #isPaused = false
  #doubt: string | null = null

  constructor(source: WriteSource, progress: Progress) {
    this.#source = source
    this.#progress = progress
    this.#items = new Items(source.world, source.load.runbook, source.faults)
  }

  /** Measures the healthy lag, and begins the updates. @throws Interrupted, also if a path never shows an update */
  async start(): Promise<void> {
    const { clock, load } = this.#source
    this.#logs = (await this.#items.listPaths()).map((path) => new PathLog(path, this.#items, clock))
    this.#every(intervalMs, () => this.#findFailingKeys())
    if (this.#updatedLogs.length === 0) return
    const updater = new Updater(this.#items, this.#updatedLogs, clock)
    this.#updater = updater
    await trackTables(this.#source.world, updater.prefix)
    await this.#progress.step('Measure the lag of updates', (note) => this.#measureLag(updater, note))
    await updater.fillStock()
    this.#every(Math.max(intervalMs, (1000 * loadRequestsPerItem) / load.runbook.load.rate), () => updater.restock())
    this.#every(intervalMs, async () => {
      // Keep the stock for the next fault, even if a slow app makes new items rare.
      if (updater.isStocked || this.#source.faults().some(({ healedNs }) => healedNs === null))
        await updater.updateNext()
    })
    for (const log of this.#updatedLogs) this.#every(intervalMs, () => this.#pollUpdates(log, updater))
  }

  read(): Promise<Evidence> {
    return Promise.resolve(this.#logs.length === 0 ? {} : { paths: this.#evidence('the load is still running') })
  }

  async readBeforeStep(_record: unknown, { action, fault }: SingleStep): Promise<Evidence> {
    const { world, faults } = this.#source
    // The job at which a fault kills a worker must belong to a write whose effect is counted.
    if (fault?.['backlog'] === true && world.topology.effect !== undefined) this.#awaitedFaults = faults().length + 1
    const isPlannedMove = action !== undefined && action.kind !== 'failover'
    if (isPlannedMove && this.#logs.length > 0 && this.#lastFaultNs !== undefined)
      await this.#progress.step('Read the writes back', (note) => this.#sweepBeforeMove(note))
    return this.read()
  }

  /** Ends the updates, and waits for the requests in flight. */
  async stop(): Promise<void> {
    this[Symbol.dispose]()
    await Promise.all(this.#timers.map(({ ended }) => ended))
  }

  /** Waits until every path shows every write, or none has appeared for a while. Call it after `stop`. @throws Interrupted */
  async finish(note: Note): Promise<PathEvidence | undefined> {
    if (this.#logs.length === 0) return undefined
    const isServing = this.#source.load.operations.findLast(({ kind }) => kind === 'write')?.outcome === 'ok'
    const last = [...(this.#updater?.attempts.values() ?? [])].at(-1)
    // The last update may have failed only because its item was lost.
    if (isServing && last !== undefined && last.outcome !== 'ok') await this.#updater!.updateNewItem()
    if (!isServing) return this.#evidence('the app did not work at the end')
    // The final read looks up the writes on `read`, but does not wait for a cache that has kept a wrong answer. Only the
    // tables can tell that from a lost write.
    const { operations } = this.#source.load
    const { hasTables, effect } = this.#source.world.topology
    const missed = new Set(operations.flatMap(({ stale, key }) => (stale && hasTables && !effect?.isRead ? key : [])))
    const sweep = this.#sweepOf((log, { version }) => log.lookupOf(version)?.count === 0 || missed.has(version.key))
    const doubt = await sweep.run(note)
    const { storedUpdates, missingItems } = sweep
    return { ...this.#evidence(this.#doubt ?? doubt), storedUpdates, missingItems }
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) timer.stop()
  }

  get #updatedLogs(): readonly PathLog[] {
    return this.#logs.filter(({ path }) => path.showsUpdates)
  }

  get #lastFaultNs(): bigint | undefined {
    const fault = this.#source.faults().findLast(isMainFault)
    return fault && BigInt(fault.lastNs)
  }

  #evidence(doubt: string | null): PathEvidence {
    const updates = [...(this.#updater?.attempts.values() ?? [])]
    return { paths: this.#logs.map(({ evidence }) => evidence), updates, doubt }
  }

  #every(everyMs: number, work: () => Promise<unknown>): void {
    const { signal, faults } = this.#source
    const isPaused = (): boolean => this.#isPaused || faults().filter(hasTakenEffect).length < this.#awaitedFaults
    this.#timers.push(repeat({ everyMs, signal }, () => isPaused() || work()))
  }

  async #measureLag(updater: Updater, note: Note): Promise<void> {
    const { signal } = this.#source
    const version = await updater.updateNewItem()
    if (version === null) throw new Interrupted('before any fault, the app acknowledged no update')
    const startMs = performance.now()
    const measurements = this.#updatedLogs.map(async (log) => {
      const { name, withinMs = policy.maxHealthyLagMs } = log.path
      const poll = async (): Promise<readonly string[]> => {
        await log.lookUp([version], signal)
        return log.has(version) ? [] : [`${name} ${log.problem === null ? 'still showed the old value' : 'failed'}`]
      }
      const [problem] = await waitUntil(poll, withinMs, signal, note)
      log.healthyLagMs = Math.round(performance.now() - startMs)
      if (problem === undefined) return []
      return `${problem} ${formatMs(withinMs)} after an update; if that is intended, give it a longer "within", or remove it`
    })
    const [problem] = (await Promise.all(measurements)).flat()
    if (problem !== undefined) throw new Interrupted(`before any fault, ${problem}`)
  }

  async #pollUpdates(log: PathLog, updater: Updater): Promise<void> {
    const pending = updater.acknowledged.filter((version) => !log.has(version) && !log.isAbandoned(version))
    // An update that a failover has lost never appears, so the newer ones must get their turn.
    const [oldest, ...others] = pending
    const checkedNs = (version: ItemVersion): number => Number(log.lookupOf(version)?.absentNs ?? 0)
    others.sort((left, right) => checkedNs(left) - checkedNs(right))
    if (oldest !== undefined) await log.lookUp([oldest, ...others].slice(0, polledUpdates), this.#source.signal)
  }

  #precedesFault(sentNs: string): boolean {
    return BigInt(sentNs) < (this.#lastFaultNs ?? 0n)
  }

  #expect(version: ItemVersion, sentNs: string): Expected {
    return { version, sentNs: BigInt(sentNs), precedesFault: this.#precedesFault(sentNs) }
  }

  #writes(): readonly Expected[] {
    return this.#source.load.operations.filter(isAcked).map(({ key, id, sentNs }) => this.#expect({ key, id }, sentNs!))
  }

  #updates(): readonly Expected[] {
    return [...(this.#updater?.attempts ?? [])].flatMap(([version, { outcome, sentNs, item }]) => {
      if (outcome !== 'ok') return []
      return { ...this.#expect(version, sentNs), itemPrecedesFault: this.#precedesFault(item?.sentNs ?? sentNs) }
    })
  }

  /**
   * If the load's reads get errors while its writes succeed, finds the keys that keep failing. The load then stops
   * reading them, and the judge counts them as lost, and not as an outage.
   */
  async #findFailingKeys(): Promise<void> {
    const { load, clock, signal } = this.#source
    const log = this.#logs.find(({ path }) => path.name === 'read')
    const recent = load.endedSince((clock.estimate() ?? 0n) - BigInt(2 * intervalMs * 1e6))
    const writes = recent.filter(({ kind }) => kind === 'write')
    const failed = recent.findLast(({ request, outcome, status }) => request === 'read' && outcome !== 'ok' && status)
    if (log === undefined || failed === undefined || writes.length === 0 || !writes.every(isAcked)) return
    const candidates = this.#writes().filter(({ version }) => !log.lookupOf(version)?.isFailing)
    const suspect = candidates.find(({ version }) => version.key === failed.key)
    // The newest write that the load may read shows whether the path works at all.
    const control = candidates.findLast(({ sentNs }) => sinceMs(sentNs, failed.doneNs) > intervalMs)
    if (suspect === undefined || control === undefined || this.#lastFaultNs === undefined) return
    await log.lookUp([suspect.version, control.version], signal)
    if (!log.lookupOf(suspect.version)?.isFailing) return
    const older = candidates.filter(({ sentNs }) => sentNs < control.sentNs)
    await log.lookUp(older.map(({ version }) => version).toReversed(), signal)
  }

  /** @param isWantedOnRead selects the writes to look up on `read`. The other paths must show all of them. */
  #sweepOf(isWantedOnRead: (log: PathLog, write: Expected) => boolean): Sweep {
    const [writes, updates] = [this.#writes(), this.#updates()]
    const work = this.#logs.map((log) => {
      const wanted = log.path.name === 'read' ? writes.filter((write) => isWantedOnRead(log, write)) : writes
      const expected = log.path.showsUpdates ? [...wanted, ...updates] : wanted
      return { log, expected: expected.filter(({ version }) => !log.isAbandoned(version)) }
    })
    return new Sweep(this.#source, { work, writes, updates })
  }

  /** A planned move may return to the caches and the files of the other region, so each path is judged before it. */
  async #sweepBeforeMove(note: Note): Promise<void> {
    // The lookups of effects cover a read that waits for a worker.
    const isOfJobs = this.#source.world.topology.effect?.isRead === true
    const sweep = this.#sweepOf((_log, write) => write.precedesFault && !isOfJobs)
    this.#isPaused = true
    const doubt = await sweep.run(note).finally(() => (this.#isPaused = false))
    this.#doubt ??= doubt
    sweep.abandonMissing()
  }
}

// Runs the cases of a runbook one after another in one world. Each is recorded as a drill of its own, in `cases/NAME`.
import { cp } from 'node:fs/promises'
import { basename, resolve } from 'node:path'
import { faultOfWorld } from '#chaos/library.ts'
import { journalOfCases } from '#judge/journal/cases.ts'
import { discardDrillFolder, drillName, openDrillFolder, reserveDrillFolder } from '#evidence/drill-folder.ts'
import { caseFolder } from '#evidence/drill-manifest.ts'
import { withoutQuotedOutput } from '#evidence/withheld-text.ts'
import { monitoredServicesOf, ruleOf, registeredFeatures, stackOfWorld } from '#extensions/registry.ts'
import { caseResultRows } from '#report/content/cases.ts'
import { saveCombinedResults } from '#report/stored/past-drill.ts'
import { casesOf, locationsInCase, runbooksToRun, willRun } from '#plan/runbook/cases.ts'
import type { CaseResult, Journal } from '#schema/journal/journal.ts'
import type { Operation } from '#schema/load/operation.ts'
import type { AppStateEvidence } from '#schema/record/app-state.ts'
import { withholdsPass } from '#schema/journal/rules.ts'
import { formatCount } from '#schema/values.ts'
import { messageOf } from '#util/errors.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { SharedCpuMonitor } from '#observe/machine/shared-cpu-monitor.ts'
import { monitorExits } from '#observe/services/exit-monitor.ts'
import { calibrate, warmUpUnmeasured } from './calibrate.ts'
import { FreshWorld, type WithFreshWorld } from './fresh-world.ts'
import { withoutIdleWorkers } from './idle-workers.ts'
import { findKernelObstacles } from './kernel-obstacles.ts'
import { LiveDrillFile } from './live/live-drill.ts'
import { recordLeftoverState } from './reset/leftover-state.ts'
import { DrillRefused } from './reset/preflight.ts'
import { isFlawless, mayHaveDamagedData, readUptimeMs } from './reset/repair-apps.ts'
import { restartApps, staysBroken } from './reset/restart-apps.ts'
import { type DrillOptions, type DrillPlace, type DrillResult, runDrill } from './run-drill.ts'
import { describeUnreachedStore } from './steps/baseline.ts'

export interface CasesOptions extends DrillOptions {
  /** Returns the world in its initial configuration, or a new one. Without it, a case only waits for a healthy system. */
  readonly resetWorld?: () => Promise<RunningWorld>
  /** Returns the world in the state after its setup, or a new one. @throws if it may have a user's data */
  readonly discardData?: (why: string) => Promise<RunningWorld>
  /** Whether `discardData` is allowed, and takes little longer than a restart of the apps. */
  readonly canRestore?: () => Promise<boolean>
  /** Whether `discardData` is allowed. */
  readonly canDiscard?: () => Promise<boolean>
  /** Creates a second world, in which the stack is observed without a fault if a rule needs a longer healthy period. */
  readonly withFreshWorld?: WithFreshWorld | undefined
  /** The results of an earlier run, by case. They are copied even if they are not selected, and these cases do not run again. */
  readonly finished?: ReadonlyMap<string, DrillResult> | undefined
}

/**
 * A runbook without cases runs as a single drill.
 * @throws the errors of `runDrill`, if the first case cannot start
 */
export async function runCases(stated: CasesOptions): Promise<DrillResult> {
  const startup = { durationMs: await readUptimeMs(stated.world) }
  const obstacles = await findKernelObstacles(stated)
  const unreachedStore = await reportUnreachedStore(stated)
  const busy = await withoutIdleWorkers(stated)
  const surveyed = { ...stated, startup, unreachedStore, loaded: busy }
  const firstCase = runbooksToRun(busy.runbook)[0]?.case
  // A case at rest needs no load, and the app is restarted after it.
  const beginsAtRest = firstCase?.isAtRest === true && !stated.finished?.has(firstCase.name)
  const options = beginsAtRest ? surveyed : await withFittedLoad(surveyed)
  const { loaded, progress } = options
  using exits = await monitorExits(options.world)
  if (loaded.runbook.cases === undefined) return await runDrill({ ...options, exits })
  const cases = casesOf(loaded.runbook)
  const kept = cases.flatMap(({ name }) => options.finished?.get(name) ?? [])
  const running = cases.filter(
    (runbookCase) =>
      willRun(runbookCase) && !options.finished?.has(runbookCase.name) && !obstacles.has(runbookCase.name),
  )
  if (kept.length > 0) progress.announce?.(`keeping ${formatCount(kept.length, 'finished case')}`)
  if (running.length > 1 && running[0]!.runbook.case?.isAtRest)
    progress.announce?.(
      'the recovery runs first at rest and then under load, so its scripts and manual tasks run twice',
    )
  progress.casesPlanned?.(running.map(({ runbook }) => runbook))
  await using cpuMonitor = new SharedCpuMonitor()
  const runner = new CaseRunner({ ...options, exits, cpuMonitor })
  await runner.keep(kept)
  const results: CaseResult[] = []
  for (const runbookCase of cases) {
    const { name, isSelected, provider, skipped } = runbookCase
    const journal = kept.find((earlier) => earlier.journal.case === name)?.journal
    let result: CaseResult = { name, status: 'not-selected' }
    if (journal !== undefined) result = { name, status: journal.verdict, journal }
    else if (obstacles.has(name)) result = { name, status: 'unknown', reason: obstacles.get(name)! }
    else if (willRun(runbookCase) && hasFailedAtRest(results) && !runbookCase.isNamed)
      result = { name, status: 'skipped', reason: 'the case at rest failed' }
    else if (willRun(runbookCase)) result = await runner.run(name, running.indexOf(runbookCase) + 1, running.length)
    else if (isSelected) result = { name, status: 'skipped', reason: skipped }
    if (provider !== undefined) result = { ...result, provider }
    if (runbookCase.runbook.case?.isAtRest) result = { ...result, isAtRest: true }
    results.push(result)
    if (isSelected) progress.caseEnded?.(result)
  }
  return runner.finish(results)
}

const hasFailedAtRest = (results: readonly CaseResult[]): boolean =>
  results.some(({ isAtRest, status }) => isAtRest && status === 'fail')

async function withFittedLoad(options: CasesOptions): Promise<CasesOptions> {
  const fitted = { ...options, loaded: await calibrate(options) }
  return { ...fitted, freshWorld: freshWorldOf(fitted) }
}

function freshWorldOf({ withFreshWorld, world, loaded, seed, progress, signal }: CasesOptions): FreshWorld | undefined {
  if (withFreshWorld === undefined) return undefined
  return new FreshWorld({
    create: withFreshWorld,
    runbook: loaded.runbook,
    runDrill: (fresh, runbook, drillsFolder) =>
      runDrill({
        world: fresh,
        loaded: { name: 'fresh-world', file: loaded.file, runbook },
        drillsFolder,
        seed,
        // This time belongs to the case that needs the fresh world.
        progress: { ...progress, takeTimeSpent: undefined },
        approve: null,
        signal,
      }),
    progress,
    redact: (text) => world.redact(text),
  })
}

/**
 * Warns if the workload never reaches the managed database. Errors of this check are ignored, because the drill itself
 * can still show that requests bypass the database.
 */
async function reportUnreachedStore({ world, progress }: CasesOptions): Promise<CasesOptions['unreachedStore']> {
  if (world.topology.dependencies === undefined) return undefined
  const store = await faultOfWorld(world, 'database-failover')
    .findUnreachedTarget?.(world)
    .catch(() => undefined)
  if (store !== undefined) progress.announce?.(describeUnreachedStore(store))
  return store
}

interface Repair {
  readonly restarts: Journal['restarts']
  readonly replacement?: RunningWorld | undefined
}

class CaseRunner {
  #options: CasesOptions
  #world: RunningWorld
  /** The whole drill's folder, and the state of the world before the first case. */
  #whole: { readonly folder: string; readonly hadLeftoverState: boolean } | undefined
  #previous: Journal | undefined
  #stateAtRest: AppStateEvidence | undefined
  #needsRestart = false
  #earlierWrites: readonly Operation[] = []
  /** Once set, no further case starts. */
  #stopReason: string | null = null

  constructor(options: CasesOptions) {
    this.#options = options
    this.#world = options.world
  }

  async keep(finished: readonly DrillResult[]): Promise<void> {
    for (const { folder, journal } of finished)
      await cp(folder, caseFolder((await this.#openWhole(0)).folder, journal.case!), { recursive: true })
  }

  async run(name: string, position: number, count: number): Promise<CaseResult> {
    const { progress, signal } = this.#options
    if (signal.aborted && this.#previous !== undefined) this.#stopReason ??= 'the drill was interrupted'
    if (this.#stopReason !== null) return { name, status: 'unknown', reason: this.#stopReason }
    progress.caseBegan?.(name, position, count)
    try {
      const restarts = await this.#restoreWorld()
      if (this.#previous?.isAtRest) {
        this.#options = await withFittedLoad({ ...this.#options, world: this.#world })
        await warmUpUnmeasured(this.#options)
      }
      const { loaded } = this.#options
      const runbookCase = casesOf(loaded.runbook).find((candidate) => candidate.name === name)!
      const { journal, survivors, needsRestart, wasOverloaded, evidence } = await runDrill({
        ...this.#options,
        world: this.#world,
        loaded: {
          ...loaded,
          runbook: runbookCase.runbook,
          ...(loaded.locations && { locations: locationsInCase(runbookCase, loaded.locations) }),
        },
        case: {
          restarts,
          followsCase: this.#previous !== undefined && !this.#previous.isAtRest,
          earlierWrites: this.#earlierWrites,
          stateAtRest: this.#stateAtRest,
          createPlace: (bytes) => this.#createPlace(name, position, bytes),
        },
      })
      this.#previous = journal
      this.#stateAtRest = journal.isAtRest && evidence.appState
      this.#earlierWrites = survivors
      this.#needsRestart = needsRestart
      this.#stopReason = wasOverloaded && position === 1 ? 'the app could not carry the load' : findStopReason(journal)
      return { name, status: journal.verdict, journal }
    } catch (error) {
      if (this.#previous === undefined) {
        const isEmpty = this.#whole !== undefined && error instanceof DrillRefused && !this.#options.finished?.size
        if (isEmpty) await discardDrillFolder(this.#options.drillsFolder, this.#whole!.folder)
        throw error
      }
      const reason = this.#world.redact(messageOf(error))
      this.#stopReason = this.#world.topology.withholdsText ? withoutQuotedOutput(reason) : reason
      return { name, status: 'unknown', reason: this.#stopReason }
    }
  }

  /** Undoes what the previous case has left. The drill then verifies that the world is healthy. */
  async #restoreWorld(): Promise<Journal['restarts']> {
    const previous = this.#previous
    if (previous === undefined) return []
    const { loaded, resetWorld, exits } = this.#options
    const { restarts, replacement } = await (previous.isAtRest ? this.#undoRecovery() : this.#repairDamage(previous))
    const world = (await resetWorld?.()) ?? replacement ?? this.#world
    if (world !== this.#world) {
      this.#earlierWrites = []
      await recordLeftoverState(world, loaded.runbook)
    }
    this.#world = world
    // Discard the container exits so far, so that the next case is not blamed for the damage that the previous one has
    // already reported.
    if (previous.isAtRest || !isFlawless(previous)) exits?.take()
    return restarts
  }

  /** Undoes the case at rest. A world with a user's own data keeps that data, and so has to fail back. */
  async #undoRecovery(): Promise<Repair> {
    const { discardData, canDiscard, progress, signal } = this.#options
    if (await canDiscard?.()) return { restarts: [], replacement: await discardData?.('the case at rest has ended') }
    if (this.#world.topology.hasManualFailover)
      await progress.step('Fail back', (report) =>
        stackOfWorld(this.#world).operate!(
          this.#world,
          { kind: 'failback', to: null, acceptDataLoss: false },
          { report, signal },
        ),
      )
    return { restarts: [] }
  }

  /**
   * Repairs the damage of the previous case, which has been judged. A world without a snapshot is replaced only if a
   * restart does not help.
   */
  async #repairDamage(previous: Journal): Promise<Repair> {
    const { loaded, discardData, canRestore } = this.#options
    const { traits, topology } = loaded.runbook
    const reason = `the case ${previous.case} did not pass`
    if ((this.#needsRestart || mayHaveDamagedData(previous)) && (await canRestore?.())) {
      const startMs = performance.now()
      const replacement = await discardData?.(reason)
      return {
        restarts: [{ when: 'before', reason, durationMs: Math.round(performance.now() - startMs) }],
        replacement,
      }
    }
    // A case that breaks services can also break a proxy, or a service that uses no managed store.
    const apps = traits?.breaksServices
      ? monitoredServicesOf(topology).filter(({ isAppOrProxy, isDormant }) => isAppOrProxy && !isDormant)
      : undefined
    const context = { ...this.#options, world: this.#world }
    const restarts = this.#needsRestart ? await restartApps(context, 'before', reason, apps) : []
    // A killed server may have lost its tables, although its container is healthy.
    const mayBeBroken = traits?.breaksServices || previous.faults.some(({ crash }) => crash)
    if (!mayBeBroken || isFlawless(previous) || !(await staysBroken(context))) return { restarts }
    return { restarts, replacement: await discardData?.(`requests still fail after the case ${previous.case}`) }
  }

  async #openWhole(neededBytes: number) {
    const { drillsFolder, loaded } = this.#options
    this.#whole ??= {
      folder: await reserveDrillFolder(drillsFolder, drillName(loaded.name, new Date()), neededBytes),
      hadLeftoverState: await recordLeftoverState(this.#world, loaded.runbook),
    }
    return this.#whole
  }

  async #createPlace(name: string, position: number, neededBytes: number): Promise<DrillPlace> {
    const { folder, hadLeftoverState } = await this.#openWhole(neededBytes)
    const drill = `${basename(folder)}.${position}`
    return { folder: await openDrillFolder(caseFolder(folder, name)), drill, hadLeftoverState }
  }

  async finish(results: readonly CaseResult[]): Promise<DrillResult> {
    const { folder } = this.#whole!
    const { loaded } = this.#options
    const journal = journalOfCases(basename(folder), results, registeredFeatures())
    await saveCombinedResults(folder, journal)
    const live = new LiveDrillFile({
      world: journal.world,
      drill: journal.drill,
      folder: resolve(folder),
      runbookName: loaded.name,
      runbook: { ...loaded.runbook, title: journal.title, method: [], rollback: [] },
      startedAt: journal.startedAt,
    })
    await live.close(journal.verdict, journal.interruption, caseResultRows(journal))
    return { journal, folder }
  }
}

/**
 * Returns the reason to skip all remaining cases, or null. A failed step ends only its own case, unless the system
 * cannot be reset. A declined manual step or an abort condition ends all cases.
 */
function findStopReason(journal: Journal): string | null {
  if (journal.interruption === null) return null
  const wasDeclined = journal.steps.some(({ kind, failed }) => kind === 'manual' && failed !== null)
  const wasAborted = journal.rules.some((result) => withholdsPass(result) && ruleOf(result).endsDrill)
  const mustStop = journal.topology.cannotBeReset || wasDeclined || wasAborted
  return mustStop ? `the case ${journal.case} ended early` : null
}

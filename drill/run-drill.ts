// Runs one drill from steady state to report: load, steps, heal, final reads, checks and output files. Each data set
// has its own lane and its own record.
import { basename, join, resolve } from 'node:path'
import { allDataSetRows } from '#report/data-set-rows.ts'
import { topologyForDataSet } from '#protocol/topology.ts'
import type { Check, DataSetMetrics, FaultRecord, Journal, Stall } from '#protocol/journal.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { regionsAffectedBy } from '#chaos/affected-regions.ts'
import { parseOrDefault } from '#chaos/proof/targets.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { dataSetViews } from '#world/view/by-data-set.ts'
import { withoutDormant } from '#world/view/sizes.ts'
import { clockNs } from '#world/view/wan-calls.ts'
import { messageOf } from '#runtime/message-of.ts'
import { type FinalState, inspectFinalState } from './final-state.ts'
import { type DrillBaseline, type LaneBaseline, DrillRefused, runPreflight, readWanTraffic } from './preflight.ts'
import { Collector } from './collector.ts'
import {
  executeDrill,
  type ExecutionResult,
  type ExecutionContext,
  type Lane,
  dataSetSeed,
  describeInterruption,
} from './conduct.ts'
import { LiveDrillFile, type ConfirmPrompt } from './live-drill.ts'
import { AbortWatch } from './abort-watch.ts'
import {
  createDrillFolder,
  drillName,
  restoreLineFiles,
  openDrillFolder,
  writeRecord,
  writeWorldFiles,
  type DrillFolder,
} from '#measure/record/drill-folder.ts'
import { checkManifest, writeManifest } from '#measure/record/drill-manifest.ts'
import { describeEnvironment } from '#measure/record/environment.ts'
import { emptyFinalReads } from '#measure/final-reads/final-reads.ts'
import { summarizeDataSet } from '#measure/data-sets.ts'
import { measure } from '#measure/measure.ts'
import type { DrillRecord } from '#measure/record/record.ts'
import type { Progress } from './progress.ts'
import { writeReport } from '#report/write-report.ts'
import { loadForHome } from '#runbook/load-plan.ts'
import { recordBytes } from '#runbook/capacity.ts'
import { StallWatch } from './stall-watch.ts'
import { hangThresholdMs } from './steadiness.ts'
import { StepRunner } from './steps.ts'
import type { LoadedRunbook } from '#runbook/validate.ts'
import { Interrupted, toInterruptedError, throwIfInterrupted } from '#runtime/wait.ts'

export interface DrillOptions {
  readonly world: RunningWorld
  readonly loaded: LoadedRunbook
  /** Parent folder of `<time>-<runbook>/` and `latest`, usually `drills`. */
  readonly drillsFolder: string
  readonly seed: number
  /** Command line that reproduces the drill, shown in the report. */
  readonly command?: string
  readonly progress: Progress
  /** Terminal prompt for `approve` steps. The dashboard can also answer them. */
  readonly approve: ConfirmPrompt
  /** Ctrl-C: the drill heals, stops its load, writes what it has, and resolves with verdict `unknown`. */
  readonly signal: AbortSignal
  /** Aborted, together with `signal`, when the world lock is lost. The drill then leaves faults and load untouched. */
  readonly lost?: AbortSignal | undefined
}

export type { Progress } from './progress.ts'

export interface DrillResult {
  readonly journal: Journal
  readonly folder: string
}

/** A client's operations count as up to date if they were fully read this recently. */
const knownWithinMs = 3000
/** A client counts as responsive if it was fully read this recently. Fetching can take long on a slow machine. */
const responsiveWithinMs = 20_000

/** A data set's part of the drill, and where it is recorded. */
interface RecordedLane extends Lane {
  readonly folder: DrillFolder
  readonly before: LaneBaseline
}

interface Run extends ExecutionContext {
  readonly options: DrillOptions
  readonly lanes: readonly [RecordedLane, ...RecordedLane[]]
  /** Aborted on Ctrl-C or when writing to the drill's folder fails. */
  readonly signal: AbortSignal
}

/**
 * @throws DrillRefused before anything was changed; later failures are in the journal
 * @throws EnvironmentError if the drill's folder cannot be written; the message lists any unhealed faults
 */
export async function runDrill(options: DrillOptions): Promise<DrillResult> {
  const { world, loaded, progress } = options
  const before = await progress
    .step('Check that the world is healthy', (note) => runPreflight(world, loaded, note, options.signal))
    .catch((error: unknown) => {
      if (!(error instanceof Interrupted)) throw error
      throw new DrillRefused(`${error.message} before the drill began: nothing was injected`, { cause: error })
    })
  const startedAt = new Date()
  const folder = await createDrillFolder(
    options.drillsFolder,
    drillName(loaded.name, startedAt),
    recordBytes(loaded.runbook),
  )
  const drill = basename(folder.path)
  const originNs = await clockNs(world)
  const live = new LiveDrillFile({
    world: world.name,
    drill,
    folder: resolve(folder.path),
    runbookName: loaded.name,
    runbook: loaded.runbook,
    startedAt: startedAt.toISOString(),
  })
  await live.open()
  const run = await prepare({ options, drill, folder, originNs, live, before })
  for (const { collector, runbook } of run.lanes) collector.start(originNs, runbook['abort-when'] !== undefined)
  const outcome = await perform(run).catch(async (error: unknown) => {
    await live.close(null, describeInterruption(error))
    throw error
  })
  const carried = await readWanTraffic(world).catch(() => null)
  const records = await recordsOf(run, outcome, {
    drill,
    runbookName: loaded.name,
    command: options.command ?? null,
    environment: await describeEnvironment(world).catch(() => null),
    world: world.name,
    startedAt: startedAt.toISOString(),
    originNs,
    endNs: (await run.lanes[0].collector.clock.now()).atNs,
    stalls: outcome.stalls,
    // A WAN that was restarted counts from 0.
    wanBytes: carried?.sinceNs === before.carried.sinceNs ? carried.bytes - before.carried.bytes : null,
    clock: before.clock,
  })
  const journal = await progress
    .step('Write the report', (note) => writeAll(run, records, note))
    .catch(async (error: unknown) => {
      const why = messageOf(error)
      await live.close(null, why)
      throw new EnvironmentError(
        `the drill's folder ${folder.path} could not be written: ${why}. ${describeRemainingFaults(run)}. Free some disk space (see df -h and docker system df) and run the drill again`,
        { cause: error },
      )
    })
  await live.close(journal.verdict, journal.interruption, [...allDataSetRows(journal)])
  return { journal, folder: folder.path }
}

function describeRemainingFaults({ steps, options: { world } }: Run): string {
  const left = steps.faults.filter(({ healedNs }) => healedNs === null)
  if (left.length === 0) return 'All faults were healed and the load was stopped'
  return `Not healed: ${left.map(({ kind, target }) => `${kind} of ${target}`).join(', ')}. First run ./firedrill heal --world ${world.name}`
}

interface PrepareOptions {
  readonly options: DrillOptions
  readonly drill: string
  readonly folder: DrillFolder
  readonly originNs: bigint
  readonly live: LiveDrillFile
  readonly before: DrillBaseline
}

/** Creates the drill's components without starting them. */
async function prepare({ options, drill, folder, originNs, live, before }: PrepareOptions): Promise<Run> {
  const views = dataSetViews(options.world)
  const laneOf = async (view: RunningWorld, place: number): Promise<RecordedLane> =>
    createLane({
      world: view,
      runbook: runbookFor(options.loaded.runbook, view),
      folder: place === 0 ? folder : await openDrillFolder(join(folder.path, view.dataSet.name)),
      before: before.lanes[place] as LaneBaseline,
      originNs,
    })
  const first = await laneOf(options.world, 0)
  const others = await Promise.all(views.slice(1).map((view, index) => laneOf(view, index + 1)))
  first.collector.shareEventsWith(others.map(({ collector }) => collector))
  const lanes: Run['lanes'] = [first, ...others]
  // A full disk interrupts the drill like Ctrl-C, because unrecorded data cannot be measured.
  const signal = AbortSignal.any([options.signal, ...lanes.map((lane) => lane.folder.broken)])
  const followed = ({ world, runbook, collector, before: { epoch } }: RecordedLane) => ({
    world,
    runbook,
    collector,
    epochBefore: epoch?.epoch ?? 0,
  })
  const steps = new StepRunner({
    ...options,
    ...followed(first),
    others: others.map(followed),
    // An abort condition stops only the method. Final reads and checks still run.
    signal: AbortSignal.any([signal, ...lanes.map(({ abortWatch }) => abortWatch.signal)]),
    drill,
    watcher: live,
    approve: async (question, asking) => {
      const { approved, from } = await live.confirmPrompt(question, options.approve, asking)
      return { approved, from: from === 'dashboard' ? 'from the dashboard' : 'from the command line' }
    },
  })
  return { options, signal, drill, lanes, steps, live }
}

/** Adapts the runbook's load and topology to one data set. The `expect` of a hold step applies to `orders` only. */
function runbookFor(runbook: Runbook, { dataSet }: RunningWorld): Runbook {
  const load = loadForHome(runbook, dataSet.home)
  if (dataSet.place === 0) return { ...runbook, load }
  const topology = topologyForDataSet(runbook.topology, dataSet)
  const method = withoutExpectations(runbook.method) as Runbook['method']
  return { ...runbook, title: `${runbook.title}: data set ${dataSet.name}`, topology, load, method }
}

function withoutExpectations(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutExpectations)
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).filter(([key]) => key !== 'expect')
  return Object.fromEntries(entries.map(([key, each]) => [key, withoutExpectations(each)]))
}

/** A background fault for `orders` is a foreground fault for a data set whose home region it affects. */
function faultForDataSet({ topology }: RunningWorld, fault: FaultRecord): FaultRecord {
  const isHome = parseOrDefault(() => regionsAffectedBy(topology, fault), []).some((region) => region === topology.home)
  return fault.background && isHome ? { ...fault, background: false } : fault
}

function createLane({
  originNs,
  ...lane
}: Pick<RecordedLane, 'world' | 'runbook' | 'folder' | 'before'> & { readonly originNs: bigint }): RecordedLane {
  const of = lane.world.dataSet.place === 0 ? '' : ` of ${lane.world.dataSet.name}`
  const { world, runbook, folder, before } = lane
  const collector = new Collector(world, runbook.load.from, folder.files)
  const load = { beganNs: originNs }
  const abortWatch = new AbortWatch({
    of,
    conditions: runbook['abort-when'],
    view: async () => {
      const requestedNs = await collector.clock.query()
      const areas = collector.areasRead(knownWithinMs)
      const nowNs = requestedNs - BigInt(Math.ceil(collector.readAgoMs(areas) * 1e6))
      return {
        endedSince: (ns) => collector.endedSince(ns),
        events: collector.events,
        areas,
        isComplete: areas.length === runbook.load.from.length,
        fromNs: load.beganNs,
        nowNs,
        epochBefore: before.epoch?.epoch ?? 0,
        endsWithinMs: hangThresholdMs(runbook),
        hangingIn: (...span) => collector.hangingIn(...span),
      }
    },
    hasResponsiveClient: () => collector.areasRead(responsiveWithinMs).length > 0,
    reached: ({ condition, reason }) => collector.note('aborted', `${condition}: ${reason}`, { condition }),
  })
  return { ...lane, collector, abortWatch, load }
}

interface Outcome extends ExecutionResult {
  readonly stalls: readonly Stall[]
  /** One entry per data set. */
  readonly finalStates: readonly FinalState[]
}

/** Record fields shared by all data sets of a drill. */
type Common = Pick<
  DrillRecord,
  | 'drill'
  | 'runbookName'
  | 'command'
  | 'environment'
  | 'world'
  | 'startedAt'
  | 'originNs'
  | 'endNs'
  | 'stalls'
  | 'wanBytes'
> & { readonly clock: Check }

/** Builds one record per data set, in lane order. */
async function recordsOf(run: Run, outcome: Outcome, { clock, ...common }: Common): Promise<readonly DrillRecord[]> {
  const { lanes, options, steps } = run
  return Promise.all(
    lanes.map(async ({ world, runbook, collector, before }, place) => {
      const finalState = outcome.finalStates[place] ?? unread
      return {
        ...common,
        runbook: { ...runbook, topology: withoutDormant(runbook.topology, finalState.dormant) },
        seed: dataSetSeed(options.seed, place),
        load: outcome.loads[place] ?? null,
        epochBefore: before.epoch,
        operations: collector.operations,
        events: collector.events,
        samples: collector.samples,
        exports: await collector.exports(),
        faults: place === 0 ? steps.faults : steps.faults.map((fault) => faultForDataSet(world, fault)),
        steps: steps.takenFor(world.dataSet.name),
        finalReads: finalState.finalReads,
        agreement: finalState.agreement,
        unheard: collector.unheard,
        dataSets: {},
        checks: [clock, ...(outcome.abortChecks[place] ?? []), ...outcome.checks, ...finalState.checks],
        interruption: outcome.interruption,
      }
    }),
  )
}

/** @returns the journal of the first data set, which includes the results of the others */
async function writeAll(
  { lanes, options }: Run,
  records: readonly DrillRecord[],
  note: (text: string) => void,
): Promise<Journal> {
  const others: Record<string, DataSetMetrics> = {}
  const write = async (place: number): Promise<Journal> => {
    const [lane, own] = [lanes[place], records[place]]
    if (lane === undefined || own === undefined) throw new RangeError(`there is no data set at index ${place}`)
    const record = place === 0 ? { ...own, dataSets: others } : own
    const journal = measure(record)
    await writeLane(lane.folder, record, journal, place === 0 ? options.world : null, note)
    return journal
  }
  for (const [index, { world }] of lanes.slice(1).entries())
    others[world.dataSet.name] = summarizeDataSet(await write(index + 1))
  return write(0)
}

/** @param world the world whose logs to save in the folder, or null if another lane saves them */
async function writeLane(
  folder: DrillFolder,
  record: DrillRecord,
  journal: Journal,
  world: RunningWorld | null,
  note: (text: string) => void,
): Promise<void> {
  const changed = await folder.close()
  await restoreLineFiles(folder.path, changed, record)
  for (const name of changed)
    note(`${name} was modified during the drill and has been rewritten from the collected data`)
  await writeRecord(folder.path, record, journal)
  if (world !== null) for (const unwritten of await writeWorldFiles(folder.path, world)) note(unwritten)
  await writeManifest(folder.path)
  await writeReport(folder.path, { ...record, journal, integrity: await checkManifest(folder.path) })
}

/** Used when the final reads are skipped, e.g. after Ctrl-C. */
const unread: FinalState = { finalReads: emptyFinalReads, agreement: [], checks: [], dormant: [] }

async function perform(run: Run): Promise<Outcome> {
  const { interruption, ...conducted } = await conductWatched(run)
  try {
    throwIfInterrupted(run.signal)
    const finalStates: FinalState[] = []
    for (const lane of run.lanes) finalStates.push(await inspectLane(run, lane, interruption !== null))
    const ended = interruption ?? (run.signal.aborted ? describeInterruption(toInterruptedError(run.signal)) : null)
    return { ...conducted, finalStates, interruption: ended }
  } catch (error) {
    return { ...conducted, finalStates: [], interruption: interruption ?? describeInterruption(error) }
  }
}

async function inspectLane(run: Run, lane: RecordedLane, isInterrupted: boolean): Promise<FinalState> {
  const { steps, options, drill, signal } = run
  const { name } = lane.world.dataSet
  const { progress } = options
  return inspectFinalState({
    ...lane,
    drill,
    signal,
    isInterrupted,
    steps: { faults: steps.faults, taken: steps.takenFor(name) },
    progress: run.lanes.length === 1 ? progress : { step: (title, work) => progress.step(`${title}: ${name}`, work) },
  })
}

async function conductWatched(run: Run): Promise<ExecutionResult & Pick<Outcome, 'stalls'>> {
  const watch = new StallWatch(run.lanes[0].collector.clock)
  watch.start()
  try {
    return { ...(await executeDrill(run)), stalls: await watch.stop() }
  } finally {
    await watch.stop()
  }
}

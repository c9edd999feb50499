// Runs one drill from steady state to report: load, steps, heal, final reads, checks and output files. Each data set
// has its own lane and its own record.
import { basename, join, resolve } from 'node:path'
import { type DrillRecord, emptyFinalReads } from '#harness/measure/record.ts'
import { everyStoreRead } from '#harness/measure/verdict/checks.ts'
import type { FinalState } from '#harness/stack.ts'
import type { Failure } from '#runtime/failure.ts'
import { allDataSetRows } from '#harness/report/data-set-rows.ts'
import type { Check, DataSetMetrics, FaultRecord, Journal, Stall } from '#protocol/journal.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { expectedOperations } from '#protocol/runbook-load.ts'
import { lostRegionsOf, regionsAffectedBy } from '#chaos/affected-regions.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import type { Redact } from '#runtime/secrets.ts'
import type { Job, RunningWorld } from '#world/running-world.ts'
import { messageOf } from '#runtime/message-of.ts'
import {
  createDrillFolder,
  type DrillFolder,
  drillName,
  openDrillFolder,
  restoreLineFiles,
  writeLines,
  writeRecord,
  writeWorldFiles,
} from '#harness/record/drill-folder.ts'
import { checkManifest, writeManifest } from '#harness/record/drill-manifest.ts'
import { describeEnvironment } from '#harness/record/environment.ts'
import { summarizeDataSet } from '#harness/measure/verdict/data-sets.ts'
import { auditOperations } from '#harness/measure/history/collection.ts'
import { buildHistory } from '#harness/measure/history/history.ts'
import { measureHistory } from '#harness/measure/measure.ts'
import { sharedEvidence } from '#harness/workloads/workloads.ts'
import { writeReport } from '#harness/report/write-report.ts'
import type { LoadedRunbook } from '#harness/runbook/validate.ts'
import { Interrupted, throwIfInterrupted, toInterruptedError } from '#runtime/wait.ts'
import { type DataSet, loadFromAreas } from '#protocol/data-set.ts'
import { withStackFacts } from '#harness/record/stack-facts.ts'
import { analyzeWithStack } from '#harness/registry.ts'
import { mapSteps } from '#protocol/runbook-steps.ts'
import { parseOrDefault } from '#protocol/fault-target.ts'
import { durationOf } from '#harness/runbook/duration.ts'
import { inspectFinalState } from './final-state.ts'
import { type DataSetBaseline, DrillRefused, readWanTraffic, runPreflight } from './preflight.ts'
import { Collector } from './collector.ts'
import {
  dataSetSeed,
  describeInterruption,
  executeDrill,
  type ExecutionContext,
  type ExecutionResult,
  returnLostRegions,
} from './conduct.ts'
import { recordLeftoverState } from './leftover-state.ts'
import { type ConfirmPrompt, LiveDrillFile } from './live-drill.ts'
import { AbortWatch, type AbortWatchOptions } from './abort-watch.ts'
import type { Lane } from './awaited-events.ts'
import { type HostWatch, watchHosts } from './host-watch.ts'
import type { CountedAreas } from './isolation.ts'
import { checkLinearizability } from './linearizability.ts'
import { evaluateProbe } from './probes.ts'
import { redactCommand, redactRunbook, runbookRedactor } from './redaction.ts'
import type { Progress } from './progress.ts'
import { StallWatch } from './stall-watch.ts'
import { hangThresholdMs } from './steadiness.ts'
import { StepRunner } from './steps.ts'

export interface DrillOptions {
  readonly world: RunningWorld
  readonly loaded: LoadedRunbook
  /** Parent folder of `<time>-<runbook>/` and `latest`, usually `drills`. */
  readonly drillsFolder: string
  readonly seed: number
  /** Selects the candidate of an ambiguous role such as `a standby`: from 0 to `countTargetChoices` - 1. */
  readonly targetChoice?: number | undefined
  /** Extra time under load before the first step, 0 to 2000, which varies the fault's timing between runs. */
  readonly leadInMs?: number | undefined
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
/** Disk space for container logs, the report and samples. */
const recordBaseBytes = 64 * 2 ** 20
/** One line of ops.ndjson, plus the write's entry in the final reads. */
const operationBytes = 600

/** A data set's part of the drill, and where it is recorded. */
interface RecordedLane extends Lane, DataSetBaseline {
  readonly folder: DrillFolder
}

interface Run extends ExecutionContext {
  readonly options: DrillOptions
  readonly lanes: readonly [RecordedLane, ...RecordedLane[]]
  readonly hosts: HostWatch
  /** Aborted on Ctrl-C, on the loss of a host, or when writing to the drill's folder fails. */
  readonly signal: AbortSignal
}

/**
 * @throws DrillRefused before anything was changed; later failures are in the journal
 * @throws EnvironmentError if the drill's folder cannot be written; the message lists any unhealed faults
 */
export async function runDrill(options: DrillOptions): Promise<DrillResult> {
  const { world, loaded, progress } = options
  const before = await getReady(options).catch((error: unknown) => {
    if (!(error instanceof Interrupted)) throw error
    throw new DrillRefused(`${error.message} before the drill began: nothing was injected`, { cause: error })
  })
  const startedAt = new Date()
  const redactSteps = runbookRedactor(loaded.runbook)
  const redact: Redact = (text) => world.redact(redactSteps(text))
  const runbook = redactRunbook(loaded.runbook, redact)
  const parts = before.dataSets.map((each, place) => ({ ...each, runbook: runbookFor(runbook, each.dataSet, place) }))
  const count = parts.reduce((sum, each) => sum + expectedOperations(each.runbook.load, durationOf(runbook).minMs), 0)
  const bytes = recordBaseBytes + Math.ceil(count) * operationBytes
  const folder = await createDrillFolder(options.drillsFolder, drillName(loaded.name, startedAt), bytes)
  const drill = basename(folder.path)
  const hadLeftoverState = await recordLeftoverState(world, runbook)
  const originNs = await world.wan.clockNs()
  const live = new LiveDrillFile({
    world: world.name,
    drill,
    folder: resolve(folder.path),
    runbookName: loaded.name,
    runbook,
    startedAt: startedAt.toISOString(),
  })
  await live.open()
  const run = await prepare({ options, drill, folder, live, parts, redact })
  for (const { collector } of run.lanes) collector.start(originNs, runbook['abort-when'] !== undefined)
  const outcome = await performOnHosts(run).catch(async (error: unknown) => {
    await live.close(null, describeInterruption(error))
    throw error
  })
  const carried = await readWanTraffic(world).catch(() => null)
  const records = await recordsOf(run, outcome, {
    drill,
    runbookName: loaded.name,
    command: options.command === undefined ? null : redactCommand(options.command, redact),
    environment: await describeEnvironment(world).catch(() => null),
    world: world.name,
    startedAt: startedAt.toISOString(),
    originNs,
    endNs: (await run.lanes[0].collector.clock.now()).atNs,
    stalls: outcome.stalls,
    hadLeftoverState,
    // A WAN that was restarted counts from 0.
    wanBytes: carried?.sinceNs === before.carried.sinceNs ? carried.bytes - before.carried.bytes : null,
    clock: before.clock,
  })
  const journal = await progress
    .step('Write the report', (note) => writeAll(run, records, before.porcupine, note))
    .catch(async (error: unknown) => {
      const why = messageOf(error)
      await live.close(null, why)
      throw new EnvironmentError(
        `the drill's folder ${folder.path} could not be written: ${why}. ${describeRemainingFaults(run)}. Free some disk space (see df -h and docker system df) and run the drill again`,
        { cause: error },
      )
    })
  await live.close(journal.verdict, journal.interruption, allDataSetRows(journal, run.lanes[0].dataSet.name))
  return { journal, folder: folder.path }
}

/** Compiles Porcupine first, so that the build disturbs no measurement and cannot fail after the drill. */
async function getReady({ world, loaded, progress, signal }: DrillOptions) {
  const building = loaded.runbook.load.workload === 'register' ? world.prepareJob('porcupine', signal) : undefined
  const porcupine = await building?.finally(() => throwIfInterrupted(signal))
  const title = 'Check that the world is healthy'
  return { porcupine, ...(await progress.step(title, (note) => runPreflight(world, loaded, note, signal))) }
}

function describeRemainingFaults({ steps, options: { world } }: Run): string {
  const left = steps.faults.filter(({ healedNs }) => healedNs === null)
  if (left.length === 0) return 'All faults were healed and the load was stopped'
  return `Not healed: ${left.map(({ kind, target }) => `${kind} of ${target}`).join(', ')}. First run ./firedrill fault heal --world ${world.name}`
}

interface PrepareOptions extends Pick<Run, 'options' | 'drill' | 'live'> {
  readonly folder: DrillFolder
  readonly parts: readonly (DataSetBaseline & Pick<Lane, 'runbook'>)[]
  readonly redact: Redact
}

/** Creates the drill's components without starting them. */
async function prepare({ options, drill, folder: root, live, parts, redact }: PrepareOptions): Promise<Run> {
  const { runbook } = options.loaded
  const opened = parts.map(async (part, place): Promise<RecordedLane> => {
    const folder = place === 0 ? root : await openDrillFolder(join(root.path, part.dataSet.name))
    const collector = new Collector(options.world, part.dataSet, part.runbook.load.from, folder.files)
    return { ...part, folder, collector, epochBefore: part.epoch?.epoch ?? 0 }
  })
  const lanes = (await Promise.all(opened)) as [RecordedLane, ...RecordedLane[]]
  const [{ collector }, ...others] = lanes
  collector.shareEventsWith(others.map((each) => each.collector))
  const probes = (runbook['abort-when']?.probes ?? []).map((probe) => async (): Promise<Failure | null> => {
    const failure = await evaluateProbe(steps.scopeOf('abort-when'), probe, collector.clock).catch(
      (error: unknown) => ({ reason: `the probe could not be evaluated: ${messageOf(error)}`, isExcused: true }),
    )
    return failure && { ...failure, reason: redact(failure.reason) }
  })
  const counted: CountedAreas = (areas, sinceNs) => steps.countedAreas(areas, sinceNs)
  const abortWatches = lanes.map((lane, place) =>
    createAbortWatch(lane, counted, place === 0 ? { probes } : { of: ` of ${lane.dataSet.name}` }),
  )
  const hosts = watchHosts(options.world, collector, options.signal)
  // A full disk interrupts the drill like Ctrl-C, because unrecorded data cannot be measured.
  const signal = AbortSignal.any([options.signal, hosts.signal, ...lanes.map((lane) => lane.folder.broken)])
  const steps: StepRunner = new StepRunner({
    ...options,
    runbook,
    locations: options.loaded.locations,
    redact,
    hosts,
    lanes,
    // An abort condition stops only the method. Final reads and checks still run.
    signal: AbortSignal.any([signal, ...abortWatches.map((each) => each.signal)]),
    drill,
    watcher: live,
    approve: async (question, asking) => {
      const { approved, from } = await live.confirmPrompt(question, options.approve, asking)
      return { approved, from: from === 'dashboard' ? 'from the dashboard' : 'from the command line' }
    },
  })
  return { options, signal, drill, lanes, abortWatches, steps, live, hosts }
}

/** Adapts the runbook's load and topology to one data set. The `expect` of a hold step applies only to the first. */
function runbookFor(runbook: Runbook, dataSet: DataSet, place: number): Runbook {
  const load = loadFromAreas(runbook.load, dataSet.areas)
  if (place === 0) return { ...runbook, load }
  const method = mapSteps(runbook.method, ({ expect: _expect, ...step }) => step)
  return { ...runbook, title: `${runbook.title}: data set ${dataSet.name}`, topology: dataSet.topology, load, method }
}

/** A background fault for the first data set is a foreground fault for one whose home region it affects. */
function faultForDataSet({ topology }: DataSet, fault: FaultRecord): FaultRecord {
  const isHome = parseOrDefault(() => regionsAffectedBy(topology, fault), []).some((region) => region === topology.home)
  return fault.background && isHome ? { ...fault, background: false } : fault
}

function createAbortWatch(
  { runbook, collector, epochBefore }: Lane,
  counted: CountedAreas,
  options: Pick<AbortWatchOptions, 'of' | 'probes'>,
): AbortWatch {
  return new AbortWatch({
    ...options,
    conditions: runbook['abort-when'],
    view: async () => {
      const requestedNs = await collector.clock.query()
      const areas = collector.areasRead(knownWithinMs)
      const nowNs = requestedNs - BigInt(Math.ceil(collector.readAgoMs(areas) * 1e6))
      return {
        endedSince: (ns) => collector.endedSince(ns),
        events: collector.events,
        areas,
        countedAreas: (sinceNs) => counted(runbook.load.from, sinceNs),
        isComplete: areas.length === runbook.load.from.length,
        fromNs: collector.loadBeganNs,
        nowNs,
        epochBefore,
        endsWithinMs: hangThresholdMs(runbook),
        hangingIn: (...span) => collector.hangingIn(...span),
      }
    },
    hasResponsiveClient: () => collector.areasRead(responsiveWithinMs).length > 0,
    reached: ({ condition, reason }) => collector.note('aborted', `${condition}: ${reason}`, { condition }),
  })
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
  | 'hadLeftoverState'
  | 'wanBytes'
> & { readonly clock: Check }

/** Builds one record per data set, in lane order. */
async function recordsOf(run: Run, outcome: Outcome, { clock, ...common }: Common): Promise<readonly DrillRecord[]> {
  const { lanes, options, steps } = run
  return Promise.all(
    lanes.map(async ({ dataSet, runbook, collector, epoch }, place) => {
      const finalState = outcome.finalStates[place] ?? unread
      const hosts = collector.hostClocks.summarize(options.world)
      return withStackFacts({
        ...common,
        environment: common.environment && { ...common.environment, ...(hosts && { hosts }) },
        runbook: { ...runbook, topology: finalState.topology ?? runbook.topology },
        dataSet: dataSet.name,
        seed: dataSetSeed(options.seed, place),
        targetChoice: options.targetChoice,
        load: outcome.loads[place] ?? null,
        epochBefore: epoch,
        operations: collector.operations,
        events: collector.events,
        samples: collector.samples,
        exports: finalState.exports ?? [],
        faults: place === 0 ? steps.faults : steps.faults.map((fault) => faultForDataSet(dataSet, fault)),
        steps: steps.takenFor(dataSet.name),
        markers: outcome.markers[place],
        survivorReads: steps.survivors.resultsOf(dataSet.name),
        finalReads: finalState.finalReads,
        tables: finalState.tables,
        stackEvidence: finalState.stackEvidence,
        eventErrors: collector.eventErrors,
        dataSets: {},
        checks: [clock, ...(outcome.abortChecks[place] ?? []), ...outcome.checks, ...finalState.checks],
        interruption: outcome.interruption,
      })
    }),
  )
}

/** @returns the journal of the first data set, which includes the results of the others */
async function writeAll(
  { lanes, options }: Run,
  records: readonly DrillRecord[],
  porcupine: Job | undefined,
  note: (text: string) => void,
): Promise<Journal> {
  const others: Record<string, DataSetMetrics> = {}
  const write = async (place: number): Promise<Journal> => {
    const [lane, own] = [lanes[place], records[place]]
    if (lane === undefined || own === undefined) throw new RangeError(`there is no data set at index ${place}`)
    const { path } = lane.folder
    if (porcupine) note('checking linearizability')
    const linearizability =
      porcupine && (await checkLinearizability(porcupine, sharedEvidence(own, auditOperations(own)), path))
    const record = { ...own, linearizability, dataSets: place === 0 ? others : {} }
    const history = buildHistory(record)
    const journal = measureHistory(history, analyzeWithStack)
    if (history.anomalies) await writeLines(join(path, 'anomalies.ndjson'), history.anomalies)
    await writeLane(lane.folder, record, journal, place === 0 ? options.world : null, note)
    return journal
  }
  for (const [index, { dataSet }] of lanes.slice(1).entries())
    others[dataSet.name] = summarizeDataSet(await write(index + 1))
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
const unread: FinalState = { finalReads: emptyFinalReads, checks: [] }

/** Discards incomplete final reads if a host was lost, because its unreachable stores would look like data loss. */
async function performOnHosts(run: Run): Promise<Outcome> {
  const [outcome, ...own] = await run.hosts.during(() => perform(run))
  const checks = [...outcome.checks, ...own]
  if (!run.hosts.signal.aborted) return { ...outcome, checks }
  const reasons = new Set([messageOf(run.hosts.signal.reason), ...(outcome.interruption?.split('; ') ?? [])])
  const finalStates = outcome.finalStates.map((state) => {
    const isComplete = state.checks.some(({ name, status }) => name === everyStoreRead && status === 'pass')
    return isComplete ? { ...state, checks: state.checks.filter(({ kind }) => kind !== 'liveness') } : unread
  })
  return { ...outcome, checks, finalStates, interruption: [...reasons].join('; ') }
}

async function perform(run: Run): Promise<Outcome> {
  const outcome = await inspectLanes(run, await conductWatched(run))
  return { ...outcome, checks: [...outcome.checks, ...(await returnLostRegions(run))] }
}

async function inspectLanes(run: Run, conducted: Omit<Outcome, 'finalStates'>): Promise<Outcome> {
  const { interruption } = conducted
  try {
    throwIfInterrupted(run.signal)
    const finalStates: FinalState[] = []
    for (const lane of run.lanes) finalStates.push(await inspectLane(run, lane, conducted))
    const ended = interruption ?? (run.signal.aborted ? describeInterruption(toInterruptedError(run.signal)) : null)
    return { ...conducted, finalStates, interruption: ended }
  } catch (error) {
    return { ...conducted, finalStates: [], interruption: interruption ?? describeInterruption(error) }
  }
}

async function inspectLane(run: Run, lane: RecordedLane, conducted: ExecutionResult): Promise<FinalState> {
  const { world, progress } = run.options
  const { name } = lane.dataSet
  return inspectFinalState(lane, {
    ...run,
    world,
    isInterrupted: conducted.interruption !== null,
    markers: conducted.markers[run.lanes.indexOf(lane)] ?? [],
    lostRegions: lostRegionsOf(world.topology, run.steps.faults),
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

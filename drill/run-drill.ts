// One drill from steady state to report: load, steps, heal, final reads, check, files. Each data set of the world has a lane of its own,
// and leaves a record of its own.
import { basename, join, resolve } from 'node:path'
import { everyDataSet } from '#report/data-set-rows.ts'
import { seenThrough } from '#protocol/topology.ts'
import type { Check, DataSetFigures, FaultRecord, Journal, Stall } from '#protocol/journal.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { regionsHit } from '#chaos/hits.ts'
import { unlessUnread } from '#chaos/proof/targets.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { byDataSet } from '#world/view/by-data-set.ts'
import { withoutDormant } from '#world/view/sizes.ts'
import { clockNs } from '#world/view/wan-calls.ts'
import { messageOf } from '#runtime/message-of.ts'
import { type Afterwards, lookAfterwards } from './afterwards.ts'
import { type Before, type BeforeLane, DrillRefused, refuseOrDescribe, wanCarried } from './before.ts'
import { Collector } from './collector.ts'
import { conduct, type Conduct, type Conducted, type Lane, seedOf, whyEnded } from './conduct.ts'
import { LiveDrillFile, type Ask } from './live-drill.ts'
import { AbortWatch } from './abort-watch.ts'
import {
  createDrillFolder,
  drillName,
  mendLines,
  openDrillFolder,
  writeRecord,
  writeWorldFiles,
  type DrillFolder,
} from '#measure/record/drill-folder.ts'
import { checkManifest, writeManifest } from '#measure/record/drill-manifest.ts'
import { describeEnvironment } from '#measure/record/environment.ts'
import { nothingRead } from '#measure/final-reads/final-reads.ts'
import { figuresOf } from '#measure/data-sets.ts'
import { measure } from '#measure/measure.ts'
import type { DrillRecord } from '#measure/record/record.ts'
import type { Progress } from './progress.ts'
import { writeReport } from '#report/write-report.ts'
import { loadOn } from '#runbook/load-plan.ts'
import { recordBytes } from '#runbook/room.ts'
import { StallWatch } from './stall-watch.ts'
import { endsWithinMs } from './steadiness.ts'
import { Steps } from './steps.ts'
import type { LoadedRunbook } from '#runbook/validate.ts'
import { Interrupted, interruptedBy, throwIfInterrupted } from '#runtime/wait.ts'

export interface DrillOptions {
  readonly world: RunningWorld
  readonly loaded: LoadedRunbook
  /** Where `<time>-<runbook>/` and `latest` are made, usually `drills`. */
  readonly drillsFolder: string
  readonly seed: number
  /** What to type to get the same drill, for its report. */
  readonly command?: string
  readonly progress: Progress
  /** Asked by `approve` steps, beside whoever looks at the live drill; resolves to false for no. */
  readonly approve: Ask
  /** Ctrl-C: the drill heals, stops its load, writes what it has, and resolves with verdict `unknown`. */
  readonly signal: AbortSignal
  /** Aborted, as `signal` is then, once somebody else has the world: nothing of it is healed or ended any more. */
  readonly lost?: AbortSignal | undefined
}

export type { Progress } from './progress.ts'

export interface DrillResult {
  readonly journal: Journal
  readonly folder: string
}

/** A client that was read to its end so recently says what is so now. */
const knownWithinMs = 3000
/** All of a client's operations may take long to fetch, on a slow machine. */
const heardWithinMs = 20_000

/** A data set's part of the drill, and where it is recorded. */
interface RecordedLane extends Lane {
  readonly folder: DrillFolder
  readonly before: BeforeLane
}

interface Run extends Conducted {
  readonly options: DrillOptions
  readonly lanes: readonly [RecordedLane, ...RecordedLane[]]
  /** Ends the drill: Ctrl-C, or a folder that can't be written any more. */
  readonly signal: AbortSignal
}

/**
 * @throws DrillRefused before anything was changed; later failures are in the journal
 * @throws EnvironmentError if the drill's folder can't be written; says what is not healed then
 */
export async function runDrill(options: DrillOptions): Promise<DrillResult> {
  const { world, loaded, progress } = options
  const before = await progress
    .step('World is healthy', (note) => refuseOrDescribe(world, loaded, note, options.signal))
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
    await live.close(null, whyEnded(error))
    throw error
  })
  const carried = await wanCarried(world).catch(() => null)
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
    .step('Report', (note) => writeAll(run, records, note))
    .catch(async (error: unknown) => {
      const why = messageOf(error)
      await live.close(null, why)
      throw new EnvironmentError(
        `the drill's folder ${folder.path} could not be written: ${why}. ${leftWords(run)}; make room (df -h, docker system df) and run it again`,
        { cause: error },
      )
    })
  await live.close(journal.verdict, journal.interruption, [...everyDataSet(journal)])
  return { journal, folder: folder.path }
}

function leftWords({ steps, options: { world } }: Run): string {
  const left = steps.faults.filter(({ healedNs }) => healedNs === null)
  if (left.length === 0) return 'Its faults are healed and its load is ended'
  return `Not healed: ${left.map(({ kind, target }) => `${kind} of ${target}`).join(', ')}; heal first: ./firedrill heal --world ${world.name}`
}

interface Preparing {
  readonly options: DrillOptions
  readonly drill: string
  readonly folder: DrillFolder
  readonly originNs: bigint
  readonly live: LiveDrillFile
  readonly before: Before
}

/** Puts together what a drill is made of; nothing begins yet. */
async function prepare({ options, drill, folder, originNs, live, before }: Preparing): Promise<Run> {
  const views = byDataSet(options.world)
  const laneOf = async (view: RunningWorld, place: number): Promise<RecordedLane> =>
    createLane({
      world: view,
      runbook: runbookFor(options.loaded.runbook, view),
      folder: place === 0 ? folder : await openDrillFolder(join(folder.path, view.dataSet.name)),
      before: before.lanes[place] as BeforeLane,
      originNs,
    })
  const first = await laneOf(options.world, 0)
  const others = await Promise.all(views.slice(1).map((view, index) => laneOf(view, index + 1)))
  first.collector.tellAlso(others.map(({ collector }) => collector))
  const lanes: Run['lanes'] = [first, ...others]
  // A disk that is full ends a drill as Ctrl-C does: what is not recorded can't be measured.
  const signal = AbortSignal.any([options.signal, ...lanes.map((lane) => lane.folder.broken)])
  const followed = ({ world, runbook, collector, before: { epoch } }: RecordedLane) => ({
    world,
    runbook,
    collector,
    epochBefore: epoch?.epoch ?? 0,
  })
  const steps = new Steps({
    ...options,
    ...followed(first),
    others: others.map(followed),
    // The drill goes on after an abort condition (final reads, checks); its method doesn't.
    signal: AbortSignal.any([signal, ...lanes.map(({ abortWatch }) => abortWatch.signal)]),
    drill,
    watcher: live,
    approve: async (question, asking) => {
      const { approved, from } = await live.ask(question, options.approve, asking)
      return { approved, from: from === 'dashboard' ? 'from the dashboard' : 'from the command line' }
    },
  })
  return { options, signal, drill, lanes, steps, live }
}

/** With its share of the load, and as if a further data set were the only one. What a runbook expects of its holds, it expects of `orders`. */
function runbookFor(runbook: Runbook, { dataSet }: RunningWorld): Runbook {
  const load = loadOn(runbook, dataSet.home)
  if (dataSet.place === 0) return { ...runbook, load }
  const topology = seenThrough(runbook.topology, dataSet)
  const method = withoutExpectations(runbook.method) as Runbook['method']
  return { ...runbook, title: `${runbook.title}: data set ${dataSet.name}`, topology, load, method }
}

function withoutExpectations(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutExpectations)
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).filter(([key]) => key !== 'expect')
  return Object.fromEntries(entries.map(([key, each]) => [key, withoutExpectations(each)]))
}

/** A fault that is in the background for `orders` may be what takes the primary of another data set. */
function seenFrom({ topology }: RunningWorld, fault: FaultRecord): FaultRecord {
  const isHome = unlessUnread(() => regionsHit(topology, fault), []).some((region) => region === topology.home)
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
      const askedNs = await collector.clock.ask()
      const areas = collector.areasRead(knownWithinMs)
      const nowNs = askedNs - BigInt(Math.ceil(collector.readAgoMs(areas) * 1e6))
      return {
        endedSince: (ns) => collector.endedSince(ns),
        events: collector.events,
        areas,
        isWhole: areas.length === runbook.load.from.length,
        fromNs: load.beganNs,
        nowNs,
        epochBefore: before.epoch?.epoch ?? 0,
        endsWithinMs: endsWithinMs(runbook),
        hangingIn: (...span) => collector.hangingIn(...span),
      }
    },
    hearsClients: () => collector.areasRead(heardWithinMs).length > 0,
    reached: ({ condition, reason }) => collector.note('aborted', `${condition}: ${reason}`, { condition }),
  })
  return { ...lane, collector, abortWatch, load }
}

interface Outcome extends Conduct {
  readonly stalls: readonly Stall[]
  /** Of each data set. */
  readonly seen: readonly Afterwards[]
}

/** What all data sets of a drill have in common. */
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

/** A record for each data set, in their order. */
async function recordsOf(run: Run, outcome: Outcome, { clock, ...common }: Common): Promise<readonly DrillRecord[]> {
  const { lanes, options, steps } = run
  return Promise.all(
    lanes.map(async ({ world, runbook, collector, before }, place) => {
      const seen = outcome.seen[place] ?? unread
      return {
        ...common,
        runbook: { ...runbook, topology: withoutDormant(runbook.topology, seen.dormant) },
        seed: seedOf(options.seed, place),
        load: outcome.loads[place] ?? null,
        epochBefore: before.epoch,
        operations: collector.operations,
        events: collector.events,
        samples: collector.samples,
        exports: await collector.exports(),
        faults: place === 0 ? steps.faults : steps.faults.map((fault) => seenFrom(world, fault)),
        steps: steps.takenFor(world.dataSet.name),
        finalReads: seen.finalReads,
        agreement: seen.agreement,
        unheard: collector.unheard,
        dataSets: {},
        checks: [clock, ...(outcome.abortChecks[place] ?? []), ...outcome.checks, ...seen.checks],
        interruption: outcome.interruption,
      }
    }),
  )
}

/** @returns the journal of the first data set, which answers for all */
async function writeAll(
  { lanes, options }: Run,
  records: readonly DrillRecord[],
  note: (text: string) => void,
): Promise<Journal> {
  const others: Record<string, DataSetFigures> = {}
  const write = async (place: number): Promise<Journal> => {
    const [lane, own] = [lanes[place], records[place]]
    if (lane === undefined || own === undefined) throw new RangeError(`expected a data set at place ${place}, saw none`)
    const record = place === 0 ? { ...own, dataSets: others } : own
    const journal = measure(record)
    await writeLane(lane.folder, record, journal, place === 0 ? options.world : null, note)
    return journal
  }
  for (const [index, { world }] of lanes.slice(1).entries())
    others[world.dataSet.name] = figuresOf(await write(index + 1))
  return write(0)
}

/** @param world whose logs belong into the folder; null: they are in another one */
async function writeLane(
  folder: DrillFolder,
  record: DrillRecord,
  journal: Journal,
  world: RunningWorld | null,
  note: (text: string) => void,
): Promise<void> {
  const changed = await folder.close()
  await mendLines(folder.path, changed, record)
  for (const name of changed)
    note(`somebody changed ${name} while the drill ran: written once more from what was collected`)
  await writeRecord(folder.path, record, journal)
  if (world !== null) for (const unwritten of await writeWorldFiles(folder.path, world)) note(unwritten)
  await writeManifest(folder.path)
  await writeReport(folder.path, { ...record, journal, integrity: await checkManifest(folder.path) })
}

/** After Ctrl-C nobody wants to wait for reads: what was not read is null. */
const unread: Afterwards = { finalReads: nothingRead, agreement: [], checks: [], dormant: [] }

async function perform(run: Run): Promise<Outcome> {
  const { interruption, ...conducted } = await conductWatched(run)
  try {
    throwIfInterrupted(run.signal)
    const seen: Afterwards[] = []
    for (const lane of run.lanes) seen.push(await lookAt(run, lane, interruption !== null))
    const ended = interruption ?? (run.signal.aborted ? whyEnded(interruptedBy(run.signal)) : null)
    return { ...conducted, seen, interruption: ended }
  } catch (error) {
    return { ...conducted, seen: [], interruption: interruption ?? whyEnded(error) }
  }
}

async function lookAt(run: Run, lane: RecordedLane, isInterrupted: boolean): Promise<Afterwards> {
  const { steps, options, drill, signal } = run
  const { name } = lane.world.dataSet
  const { progress } = options
  return lookAfterwards({
    ...lane,
    drill,
    signal,
    isInterrupted,
    steps: { faults: steps.faults, taken: steps.takenFor(name) },
    progress: run.lanes.length === 1 ? progress : { step: (title, work) => progress.step(`${title}: ${name}`, work) },
  })
}

async function conductWatched(run: Run): Promise<Conduct & Pick<Outcome, 'stalls'>> {
  const watch = new StallWatch(run.lanes[0].collector.clock)
  watch.start()
  try {
    return { ...(await conduct(run)), stalls: await watch.stop() }
  } finally {
    await watch.stop()
  }
}

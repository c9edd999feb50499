// A fuzzing session: generates, runs and evaluates random drills in one world, and keeps those that do not pass.
import { rename, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { isWholeTopology } from '#harness/runbook/topology-file.ts'
import { topologyOptions } from '#world/topology-environment.ts'
import { dataSetJournals, type Verdict, worstVerdict } from '#schema/journal.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { SeededRandom } from '#util/random.ts'
import { Interrupted } from '#util/wait.ts'
import type { Progress } from '#harness/drill/progress.ts'
import { prepareWorld, restoreHomePrimary } from '#harness/drill/reset/ready-world.ts'
import { DrillRefused } from '#harness/drill/reset/preflight.ts'
import { type DrillOptions, type DrillResult, runDrill } from '#harness/drill/run-drill.ts'
import type { TopologySettings } from '#schema/topology.ts'
import type { DataSetEvidence, InvariantCheck } from '#schema/fuzz.ts'
import type { InvariantWatcher } from '#harness/fuzz-profile.ts'
import { operationsOf } from '#harness/report/past-drill.ts'
import { belongsTo } from '#schema/data-set.ts'
import { stackOf } from '#harness/registry.ts'
import { createResultsFolder, linkLatest } from '#harness/record/drill-folder.ts'
import { coverageOf, renderCoverage } from './coverage.ts'
import { type FuzzSchedule, generateSchedule } from './schedule.ts'
import { evaluateRun, type FuzzRun, highestEpochOf } from './evaluate.ts'
import { describeChecks, describeRun, formatFuzzSummary, formatInvariantCounts } from './format.ts'
import { formatLongestOutages, longestOutages } from './longest-outages.ts'
import { fuzzProfileOf } from './profile.ts'

export interface FuzzOptions {
  readonly world: ContainerWorld
  readonly seed: number
  /** Numbers of the runs, from 1. */
  readonly runs: readonly number[]
  /** The settings that the world's topology was parsed from. */
  readonly stated: TopologySettings
  /** Operations per second. */
  readonly rate: number
  /** Drills are recorded here, and moved to `drillsFolder` if they are kept. */
  readonly recordFolder: string
  readonly drillsFolder: string
  readonly keepAll: boolean
  /** Replaces the world after a violation, or when it cannot be repaired. */
  readonly recreate: (why: string) => Promise<ContainerWorld>
  readonly progress: Progress
  readonly print: (line: string) => void
  readonly signal: AbortSignal
}

export interface FuzzResult {
  readonly runs: readonly FuzzRun[]
  readonly verdict: Verdict
}

/** Operations on the world, which tests replace with fakes. */
export interface FuzzPorts {
  ready(world: ContainerWorld, options: FuzzOptions): Promise<ContainerWorld>
  drill(options: DrillOptions): Promise<DrillResult>
  readEvidence(drill: DrillResult): Promise<readonly DataSetEvidence[]>
  bringHome(world: ContainerWorld, note: (text: string) => void, signal: AbortSignal): Promise<unknown>
}

const realPorts: FuzzPorts = {
  ready: prepareWorld,
  drill: runDrill,
  readEvidence,
  bringHome: restoreHomePrimary,
}

export async function runFuzz(options: FuzzOptions, ports: FuzzPorts = realPorts): Promise<FuzzResult> {
  const { signal, print, runs, seed, rate, stated } = options
  const { topology } = options.world
  const { generators, within } = fuzzProfileOf(topology)
  const invariants = stackOf(topology).fuzzInvariants?.(topology) ?? { names: [] }
  const beganMs = performance.now()
  const done: FuzzRun[] = []
  let { world } = options
  let epochKnown: number | null = null
  for (const run of runs) {
    if (signal.aborted) break
    const schedule = generateSchedule({ seed, run, topology, rate, stated })
    try {
      const next = await worldFor(done.at(-1), { ...options, world }, ports)
      if (next !== world) epochKnown = null
      world = next
    } catch (error) {
      // Still report the completed runs, and base the verdict on them.
      if (done.length === 0 || !(error instanceof EnvironmentError)) throw error
      print(`cannot start another run: ${error.message}`)
      break
    }
    if (signal.aborted) break
    using watcher = await invariants.watch?.(world, signal)
    const ended = await runOne({ ...options, world }, ports, { run, schedule, epochKnown, watcher })
    // Discard a run that was interrupted by Ctrl-C.
    if (signal.aborted) break
    done.push(ended)
    for (const line of describeRun(ended)) print(line)
    epochKnown = ended.journal === null ? epochKnown : (highestEpochOf(ended.journal) ?? epochKnown)
  }
  const schedules = done.map(({ schedule }) => schedule)
  const injected = schedules.flatMap(({ faults }) => faults.map(({ spec }) => spec))
  const kinds = [...new Set([...generators, ...injected].map(({ kind }) => kind))]
  const checks = done.flatMap((each) => each.checks)
  const coverage = renderCoverage(coverageOf(kinds, schedules))
  const wallMs = performance.now() - beganMs
  const outages = longestOutages(done.flatMap(({ run, journal }) => (journal ? [[`run ${run}, `, journal]] : [])))
  const summary = [
    ...formatLongestOutages(outages),
    ...formatInvariantCounts(invariants.names, checks),
    ...formatFuzzSummary(done, runs.length, wallMs, within.run),
  ]
  if (topology.disks === undefined) summary.unshift('To include disk faults, add --set topology.disks=1GiB.', '')
  for (const line of ['', coverage, '', ...summary]) print(line)
  const verdict = worstVerdict(done.map((run) => run.verdict))
  return { runs: done, verdict: verdict === 'pass' && done.length < runs.length ? 'unknown' : verdict }
}

/**
 * Returns the world for the next run. It is recreated after a violation, or if it cannot be repaired or is nearly full.
 * @throws EnvironmentError if recreating it fails
 */
async function worldFor(last: FuzzRun | undefined, options: FuzzOptions, ports: FuzzPorts): Promise<ContainerWorld> {
  let { world } = options
  // Recreate after a violation so that the next run does not report it again. `unknown` may only mean a busy machine.
  if (last?.verdict === 'fail') world = await options.recreate(`run ${last.run} failed`)
  return ports.ready(world, options)
}

interface Task {
  readonly run: number
  readonly schedule: FuzzSchedule
  readonly epochKnown: number | null
  readonly watcher: InvariantWatcher | undefined
}

async function checkInvariants(
  { seed, progress, signal }: FuzzOptions,
  ports: FuzzPorts,
  { run, schedule, watcher }: Task,
  drill: DrillResult,
): Promise<readonly InvariantCheck[]> {
  if (signal.aborted) return []
  const evidence = await ports.readEvidence(drill)
  const scripted = schedule.script?.check(evidence) ?? []
  if (watcher === undefined || drill.journal.interruption !== null) return scripted
  const random = new SeededRandom(loadSeedOf(seed, run), run)
  try {
    return [
      ...scripted,
      ...(await progress.step("Check the stack's invariants", () => watcher.check(evidence, random))),
    ]
  } catch (error) {
    if (error instanceof Interrupted) return scripted
    throw error
  }
}

/** Runs one drill, then restores the world's initial state. A failure to do so counts as a violation. */
async function runOne(options: FuzzOptions, ports: FuzzPorts, task: Task): Promise<FuzzRun> {
  const { run, schedule, epochKnown } = task
  const { world, progress, signal } = options
  const beganMs = performance.now()
  const ended = await ports
    .drill({
      world,
      loaded: { name: schedule.name, file: `${schedule.name}.yaml`, runbook: schedule.runbook },
      drillsFolder: options.recordFolder,
      seed: loadSeedOf(options.seed, run),
      progress,
      approve: () => Promise.resolve(false),
      signal,
    })
    .catch((error: unknown) => {
      if (error instanceof DrillRefused) return error
      throw error
    })
  const tookMs = (): number => performance.now() - beganMs
  const start = { run, schedule, violations: [], checks: [], journal: null, folder: null }
  if (ended instanceof DrillRefused) return { ...start, unknown: [ended.message], verdict: 'unknown', tookMs: tookMs() }
  const checks = await checkInvariants(options, ports, task, ended)
  const goal = fuzzProfileOf(world.topology).usesRoles ? 'the world healthy' : 'the home region primary'
  const stuck = await progress
    .step(`Make ${goal}`, (note) => ports.bringHome(world, note, signal))
    .then(() => [])
    .catch((error: unknown) => [`could not make ${goal} again: ${messageOf(error)}`])
  const judged = evaluateRun(ended.journal, tookMs(), epochKnown)
  const violations = [...judged.violations, ...describeChecks(checks, 'fail'), ...stuck]
  const unknown = [...judged.unknown, ...describeChecks(checks, 'unknown')]
  const verdict = violations.length > 0 ? 'fail' : unknown.length > 0 ? 'unknown' : 'pass'
  const folder = await keepOrDrop(ended.folder, verdict, options, task)
  return { ...start, journal: ended.journal, violations, unknown, checks, verdict, tookMs: tookMs(), folder }
}

function loadSeedOf(seed: number, run: number): number {
  return (seed + run) % 2 ** 31
}

/** Adds a runbook to replay a kept drill. @returns the drill's new folder, or null if it was deleted */
async function keepOrDrop(
  folder: string,
  verdict: Verdict,
  options: FuzzOptions,
  { run, schedule }: Task,
): Promise<string | null> {
  const { seed, world, signal, drillsFolder } = options
  if (signal.aborted || (verdict === 'pass' && !options.keepAll)) {
    await rm(folder, { recursive: true, force: true })
    return null
  }
  const selection = topologyOptions(world.topology)
  const lines = [
    `# Generated by ./firedrill fuzz --seed ${seed} --only ${run}${selection}`,
    `# Replay: ./firedrill run <this file> --seed ${loadSeedOf(seed, run)}${isWholeTopology(world.topology) ? selection : ''}`,
  ]
  await writeFile(join(folder, `${schedule.name}.yaml`), [...lines, schedule.text].join('\n'))
  await createResultsFolder(drillsFolder)
  const destination = join(drillsFolder, basename(folder))
  await rename(folder, destination)
  await linkLatest(drillsFolder, basename(folder))
  return destination
}

async function readEvidence({ folder, journal }: DrillResult): Promise<readonly DataSetEvidence[]> {
  const operations = await Array.fromAsync(operationsOf(folder))
  return dataSetJournals(journal).map((own) => ({
    journal: own,
    operations: operations.filter(belongsTo(own.dataSet)),
  }))
}

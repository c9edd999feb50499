// `run`: drills of one runbook or of several, one after another, in a world that is brought up if it is not there.
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type Command, Option } from 'commander'
import { groupByTopology, renderGameDayJunit, renderSummary, runGameDay, worstExitCode } from '#drill/game-day.ts'
import type { Ask } from '#drill/live-drill.ts'
import { renderPlan } from '#drill/plan.ts'
import { renderJunit } from '#report/junit.ts'
import { reportDrill } from '#report/past-drill.ts'
import type { DrillOptions, DrillResult } from '#drill/run-drill.ts'
import { loadRunbooks, type LoadedRunbook, RunbookInvalid, shippedRunbooks, statesRegions } from '#runbook/validate.ts'
import { loadTopology } from '#runbook/topology-file.ts'
import type { Journal } from '#protocol/journal.ts'
import { standardLayout } from '#protocol/layout.ts'
import { patternNames, usualPattern } from '#protocol/patterns/patterns.ts'
import { commitModes, type Topology } from '#protocol/topology.ts'
import { makeFolder } from '#runtime/make-folder.ts'
import { lockWorld } from '#world/holds/busy-lock.ts'
import { checkout } from '#world/host/checkout.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { siteSettings } from '#world/topology-environment.ts'
import { ask, canAsk } from '../ask.ts'
import { drillProgress } from '../drill-progress.ts'
import { presentTopology } from '../present-topology.ts'
import {
  hostConfig,
  interruption,
  otlpEndpoint,
  print,
  quoted,
  say,
  wholeNumber,
  worldOption,
  worldWords,
} from '../shared.ts'
import { addTopologyFile, collect, shortOptions } from '../topology-options.ts'
import { addRecreateOption, type RecreateOptions, WorldKeeper } from '../world-keeper.ts'

interface RunOptions extends RecreateOptions {
  readonly world: string
  readonly topology?: string
  readonly set: readonly string[]
  readonly pattern?: string
  readonly commit?: string
  readonly seed?: number
  readonly all?: true
  readonly junit?: string
  readonly dryRun?: true
  readonly approveInDashboard?: true
  readonly json?: true
  readonly otlp?: string
  readonly dashboard: boolean
}

const drillsFolder = join(checkout, 'drills')

export function registerRun(program: Command): void {
  const command = program
    .command('run')
    .description('run a drill: steady state, load and faults, heal, recover, final reads, check, report')
    .argument('[runbooks...]', 'shipped names such as region-loss, or paths; several are run one after another')
    .addOption(worldOption())
    .option('--all', 'every shipped runbook')
    .option(
      '--set <name=value>',
      'a parameter of the runbook, or any value by its path, such as topology.commit=async (repeatable)',
      collect,
      [],
    )
    .addOption(new Option('--pattern <name>', 'short for --set topology.pattern=<name>').choices(patternNames))
    .addOption(new Option('--commit <mode>', 'short for --set topology.commit=<mode>').choices([...commitModes]))
    .option('--seed <number>', 'seed of the load', wholeNumber('--seed', 0, 2 ** 31 - 1))
    .option('--dry-run', 'print what would be done, what it touches and how long it takes; needs no Docker')
    .option('--yes', 'answer yes to every approve step, and before --recreate')
    .option('--approve-in-dashboard', 'approve steps wait for an answer in the dashboard, also without a terminal')
    .option('--junit <file>', 'write one JUnit file, with a suite for each runbook')
    .option('--json', 'print journal.json on standard output; a list of them if there are several runbooks')
    .option('--otlp <url>', 'send traces there by OTLP over HTTP (default: OTEL_EXPORTER_OTLP_ENDPOINT)', otlpEndpoint)
    .option('--no-dashboard', 'start no dashboard')
    .addHelpText(
      'after',
      '\nExit code: 0 pass, 1 fail, 2 unknown, 3 usage or environment; of several runbooks the worst of 0, 2, 1, 3.',
    )
  addRecreateOption(addTopologyFile(command)).action(run)
}

async function run(names: readonly string[], options: RunOptions): Promise<void> {
  const present = await presentFor(options)
  let books = await loadAll(names, options, present)
  if (options.dryRun === true && options.json === true)
    throw new EnvironmentError('expected --dry-run or --json, saw both: a drill that is not run has no journal')
  if (options.dryRun === true) return print(books.map(renderPlan).join('\n\n\n'))
  await refuseUnwritable(options.junit)
  const config = hostConfig()
  const interrupted = interruption('rolling back and healing what the drill has broken')
  const doing = books.length === 1 ? books[0]?.name : `${books.length} runbooks`
  const engine = await connectEngine(config, say)
  // Docker may have been started just now, and with it a world be there.
  const started = present === null ? await presentFor(options) : null
  if (started !== null) books = await loadAll(names, options, started)
  await using lock = await lockWorld({ docker: engine.docker, world: options.world, doing: `run ${doing}`, say })
  const ending = { signal: AbortSignal.any([interrupted, lock.lost]), lost: lock.lost }
  await using keeper = new WorldKeeper({ ...options, engine, config, name: options.world, signal: interrupted, lock })
  if (options.all !== true && names.length === 1 && books[0] !== undefined) {
    const [loaded] = books
    const world = await keeper.ready(loaded.runbook.topology, ending.signal, loaded.runbook)
    return conclude(await drillIn(world, loaded, options, ending), options)
  }
  const outcomes = await runGameDay({
    books: groupByTopology(books),
    signal: ending.signal,
    drill: async (loaded) => {
      const world = await keeper.ready(loaded.runbook.topology, ending.signal, loaded.runbook)
      return drillIn(world, loaded, options, ending)
    },
    ended: ({ loaded, result, refused }) => {
      say(`${loaded.name}: ${result?.journal.verdict.toUpperCase() ?? `refused: ${refused}`}`)
    },
  })
  if (options.junit !== undefined) await writeFile(options.junit, renderGameDayJunit(outcomes))
  const journals = outcomes.flatMap(({ result }) => (result === null ? [] : [result.journal]))
  print(options.json === true ? JSON.stringify(journals, null, 2) : renderSummary(outcomes))
  say(`world ${options.world} is left up; remove it: ./firedrill down${worldWords(options.world)}`)
  process.exitCode = worstExitCode(outcomes)
}

const setsSites = ({ set }: RunOptions): boolean => set.some((each) => /^topology\.(regions|areas|witness)=/.test(each))

/** The world in whose regions drills are to run; null: there is none, or it is said otherwise which regions they have. */
async function presentFor(options: RunOptions): Promise<Topology | null> {
  // For a machine that tests one version after the other: what the last one has left says nothing.
  const isFresh = options.all === true && options.recreate === true
  return options.topology !== undefined || setsSites(options) || isFresh ? null : await presentTopology(options.world)
}

/** @throws RunbookInvalid before anything is begun: what is wrong with the last runbook is told before the first is run */
async function loadAll(
  names: readonly string[],
  options: RunOptions,
  world: Topology | null,
): Promise<readonly LoadedRunbook[]> {
  if (options.all === true && names.length > 0)
    throw new EnvironmentError(`expected runbooks or --all, saw both: ${names.join(', ')} and --all`)
  const topology = options.topology === undefined ? undefined : await loadTopology(options.topology)
  const canApprove = options.dryRun === true || options.yes === true || options.approveInDashboard === true || canAsk()
  const how = { topology, world, set: settingsOf(options), canApprove }
  const wanted = options.all === true ? await everyRunbook(how) : names
  if (wanted.length === 0)
    throw new EnvironmentError(
      `expected a runbook (${(await shippedRunbooks()).join(', ')}, or a path) or --all, saw none`,
    )
  const { valid, problems, notes } = await loadRunbooks(wanted, how)
  if (problems.length > 0) throw new RunbookInvalid(problems)
  for (const note of notes) say(note)
  return valid
}

/** With `--topology`, and in a world of other regions or another pattern than the usual ones, some make no sense, or have regions of their own: they are named and left out. */
async function everyRunbook(how: Parameters<typeof loadRunbooks>[1]): Promise<readonly string[]> {
  const all = await shippedRunbooks()
  const regions = JSON.stringify(how.world?.regions ?? standardLayout.regions)
  const hasOtherSites = how.topology !== undefined || regions !== JSON.stringify(standardLayout.regions)
  const pattern = how.set.filter((each) => each.startsWith('topology.pattern='))
  if (!hasOtherSites && pattern.length === 0 && (how.world?.pattern ?? usualPattern) === usualPattern) return all
  // What is wrong with the other settings is told of each.
  const plain = { ...how, set: pattern, canApprove: true }
  const isFit = async (name: string): Promise<boolean> =>
    (!hasOtherSites || how.topology?.['regions'] !== undefined || !(await statesRegions(name))) &&
    (await loadRunbooks([name], plain)).problems.length === 0
  const fit = await Promise.all(all.map(isFit))
  const left = all.filter((_, index) => fit[index] === false)
  // Then the world is what is wrong, and one runbook tells it.
  if (left.length === all.length) return ['region-loss']
  if (left.length > 0) say(`left out, since they are for another topology: ${left.join(', ')}`)
  return all.filter((_, index) => fit[index] === true)
}

function settingsOf({ pattern, commit, set }: RunOptions): readonly string[] {
  // Without `topology.` a setting names a parameter.
  const short = shortOptions(
    { pattern, commit },
    set.filter((each) => each.startsWith('topology.')),
  )
  return [...set, ...short.map(([key, value]) => `topology.${key}=${value}`)]
}

/** @throws EnvironmentError now, and not after an hour of drills */
async function refuseUnwritable(file: string | undefined): Promise<void> {
  if (file === undefined) return
  try {
    makeFolder(dirname(file))
    await writeFile(file, '', { flag: existsSync(file) ? 'r+' : 'w' })
  } catch (error) {
    throw new EnvironmentError(
      `--junit ${file}: expected a file that can be written, saw: ${(error as Error).message}`,
      {
        cause: error,
      },
    )
  }
}

async function drillIn(
  world: RunningWorld,
  loaded: LoadedRunbook,
  options: RunOptions,
  ending: Pick<DrillOptions, 'signal' | 'lost'>,
): Promise<DrillResult> {
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 31)
  // Dry runs and invalid runbooks do not need the database clients.
  const { runDrill } = await import('#drill/run-drill.ts')
  const result = await runDrill({
    world,
    loaded,
    drillsFolder,
    seed,
    command: commandOf(loaded, options, seed),
    progress: drillProgress,
    approve: approver(options),
    ...ending,
  })
  const endpoint = options.otlp ?? hostConfig().otlpEndpoint
  if (endpoint !== null) {
    // Much to load for what few drills need.
    const { sendTraces } = await import('#observe/telemetry/send-traces.ts')
    say(await sendTraces(result.folder, endpoint))
  }
  return result
}

async function conclude({ journal, folder }: DrillResult, options: RunOptions): Promise<void> {
  if (options.junit !== undefined) await writeFile(options.junit, renderJunit(journal))
  if (options.json === true) print(JSON.stringify(journal, null, 2))
  else print((await reportDrill(drillsFolder, folder)).screen)
  for (const line of leftBehind(journal)) say(line)
  process.exitCode = journal.exitCode
}

/** What runs the same drill again. */
function commandOf(loaded: LoadedRunbook, options: RunOptions, seed: number): string {
  const isShipped = loaded.file.startsWith(join(checkout, 'runbooks'))
  const isStated = options.topology !== undefined || setsSites(options)
  // Later another world may be up.
  const sites = isStated ? [] : siteSettings(loaded.runbook.topology)
  const topology = options.topology === undefined ? [] : ['--topology', options.topology]
  const words = ['./firedrill', 'run', isShipped ? loaded.name : loaded.file, ...topology, '--seed', String(seed)]
  return [...words, ...[...new Set([...sites, ...settingsOf(options)])].flatMap((each) => ['--set', each])]
    .map(quoted)
    .join(' ')
}

/** What there is after a drill that was not there before it, and how to be rid of it. */
function leftBehind({ world, faults, epochs, topology, dataSets }: Journal): readonly string[] {
  const where = worldWords(world)
  const all = Object.entries<{ readonly epochs: Journal['epochs']; readonly home: string }>(
    dataSets ?? { '': { epochs, home: topology.home } },
  )
  const away = all.flatMap(([name, own]) => {
    const primary = own.epochs.findLast((each) => each.region !== null)?.region ?? own.home
    return primary === own.home ? [] : [`region ${primary} is primary${name === '' ? '' : ` of ${name}`}`]
  })
  return [
    ...faults
      .filter((fault) => fault.healedNs === null)
      .map(({ kind, target, outside }) =>
        outside
          ? `${kind} of ${target}, not by this drill, was not undone by its end; bring all back: ./firedrill heal${where}`
          : `${kind} of ${target} is not healed; heal it: ./firedrill heal${where}`,
      ),
    ...(away.length === 0
      ? []
      : [`${away.join(', ')}; move it home once all replicas stream: ./firedrill failback${where}`]),
    `world ${world} is left up; remove it: ./firedrill down${where}`,
  ]
}

function approver(options: RunOptions): Ask {
  if (options.yes === true) return () => Promise.resolve(true)
  if (canAsk()) return ask
  return (question, signal) =>
    new Promise((_resolve, reject) => {
      say(`waiting for an answer in the dashboard: ${question}`)
      const give = (): void => reject(new Error('not asked any more'))
      if (signal.aborted) give()
      else signal.addEventListener('abort', give, { once: true })
    })
}

// `fuzz`: random faults and moves of the primary role on a running world under load, with all checks; what fails leaves its drill's folder.
import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { drawRun, usualRate } from '#lab/fuzz/draw.ts'
import { longestRunMs } from '#lab/fuzz/judge.ts'
import { runFuzz } from '#lab/fuzz/run-fuzz.ts'
import type { Progress } from '#drill/progress.ts'
import { exitCodes } from '#protocol/journal.ts'
import { type CommitMode, commitModes, topology as topologyShape } from '#protocol/topology.ts'
import { lockWorld, type WorldLock } from '#world/holds/busy-lock.ts'
import { checkout, stateFolder } from '#world/host/checkout.ts'
import { connectEngine, type Engine } from '#world/docker/docker-engine.ts'
import { removeWorld, stuckWords } from '#world/down.ts'
import { endGuard, forgetGuard } from '#world/guard-files.ts'
import { listContainers } from '#world/docker/world-containers.ts'
import { drillProgress } from '../drill-progress.ts'
import { hostConfig, interruption, print, rateFrom, say, wholeNumber, worldOption } from '../shared.ts'
import { addRecreateOption, type RecreateOptions, WorldKeeper } from '../world-keeper.ts'

interface FuzzCommandOptions extends RecreateOptions {
  readonly world: string
  readonly runs: number
  readonly seed?: number
  readonly only?: number
  readonly commit: CommitMode
  readonly rate: number
  readonly keep?: true
  readonly steps?: true
  readonly dryRun?: true
}

const mostRuns = 10_000
const quiet: Progress = { step: (_title, work) => work(() => {}) }

export function registerFuzz(program: Command): void {
  const command = program
    .command('fuzz')
    .description(
      'random faults and moves of the primary role on a running world under load; a drill folder for each failure',
    )
    .addOption(worldOption())
    .option('--runs <number>', 'how many runs', wholeNumber('--runs', 1, mostRuns), 10)
    .option(
      '--seed <number>',
      'what all draws follow from; drawn and told if absent',
      wholeNumber('--seed', 0, 2 ** 31 - 1),
    )
    .option('--only <number>', 'only this run of the seed, counted from 1', wholeNumber('--only', 1, mostRuns))
    .addOption(
      new Option('--commit <mode>', 'async: losses are measured, not forbidden')
        .choices([...commitModes])
        .default('quorum'),
    )
    .option('--rate <number>', 'operations per second', rateFrom(1), usualRate)
    .option('--keep', 'keep the drill folders of runs that pass, too')
    .option('--steps', "show each drill's steps")
    .option('--dry-run', 'print the runbooks that would be run')
    .addHelpText('after', '\nExit code: 0 no violation, 1 a violation, 2 something unknown, 3 usage or environment.')
  addRecreateOption(command).action(fuzz)
}

async function fuzz(options: FuzzCommandOptions): Promise<void> {
  const config = hostConfig()
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 31)
  const topology = topologyShape.parse({ commit: options.commit })
  const runs =
    options.only === undefined ? Array.from({ length: options.runs }, (_, index) => index + 1) : [options.only]
  if (options.dryRun === true) {
    for (const run of runs) print(`# run ${run} of seed ${seed}\n${drawRun({ ...options, seed, run, topology }).text}`)
    return
  }
  const interrupted = interruption('healing what the run has broken')
  const engine = await connectEngine(config, say)
  const doing = `fuzz --seed ${seed}`
  await using lock = await lockWorld({ docker: engine.docker, world: options.world, doing, say })
  const signal = AbortSignal.any([interrupted, lock.lost])
  const found = (await listContainers(engine.docker, options.world)).length > 0
  await using ends = new AsyncDisposableStack()
  const keeper = ends.use(
    new WorldKeeper({ ...options, engine, config, name: options.world, signal: interrupted, lock }),
  )
  const world = await keeper.bring(topology)
  // Only what was made here goes again, whatever ends the session.
  if (!found) ends.defer(async () => takeDown(engine.docker, options.world, lock))
  const { commit, home, pattern } = topology
  print(
    `fuzz --seed ${seed}: ${options.only === undefined ? `${runs.length} runs` : `run ${options.only}`} in world ${options.world} (${pattern}, commit ${commit}, home ${home}), each at most ${longestRunMs / 1000} s; one again: --seed ${seed}${options.rate === usualRate ? '' : ` --rate ${options.rate}`} --only RUN`,
  )
  const { verdict } = await runFuzz({
    world,
    seed,
    runs,
    commit,
    rate: options.rate,
    recordFolder: join(stateFolder, 'fuzz', options.world),
    drillsFolder: join(checkout, 'drills'),
    keepAll: options.keep === true,
    remake: (why) => keeper.remake(why, topology),
    progress: options.steps === true ? drillProgress : quiet,
    print,
    signal,
  })
  if (found) say(`world ${options.world} was there before, and is left up`)
  process.exitCode = exitCodes[verdict]
}

async function takeDown(docker: Engine['docker'], world: string, lock: WorldLock): Promise<void> {
  await endGuard(docker, world, lock.self)
  await lock.claim()
  const stuck = stuckWords(await removeWorld(docker, world))
  forgetGuard(world)
  say(`world ${world}, which was made for this, is gone`)
  if (stuck !== null) say(stuck)
}

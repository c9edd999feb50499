import { join } from 'node:path'
import type { Command } from 'commander'
import { defaultFuzzRate, generateSchedule } from '#tools/fuzz/schedule.ts'
import { fuzzProfileOf } from '#tools/fuzz/profile.ts'
import { describeStack } from '#harness/registry.ts'
import { describeUnapplied } from '#harness/report/objective-sources.ts'
import { topologyOptions } from '#world/topology-environment.ts'
import { runFuzz } from '#tools/fuzz/run-fuzz.ts'
import { listSteps } from '#world/host/progress.ts'
import { exitCodes } from '#schema/journal.ts'
import type { WorldLock } from '#world/locks/world-lock.ts'
import { stateFolder } from '#world/host/checkout.ts'
import type { Engine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#util/errors.ts'
import { describeStuckNetworks, removeWorld } from '#world/down.ts'
import { removeWatchdogLog, stopWatchdog } from '#world/stop-watchdog.ts'
import { listContainers } from '#world/docker/world-containers.ts'
import { drillProgress } from '../drill-progress.ts'
import { outOption, requireWritableOut } from '../out-option.ts'
import {
  createInterruptSignal,
  integerParser,
  parseSeed,
  print,
  printNotice,
  rateParser,
  worldOption,
} from '../shared.ts'
import { addTopologyOptions, mergeTopologyOptions, topologyFromOptions } from '../topology-options.ts'
import { addRecreateOption, WorldManager } from '../world-manager.ts'
import { addSoakOptions, soak, soakOnlyOptions, type SoakOptions } from './fuzz-soak.ts'

interface FuzzCommandOptions extends SoakOptions {
  readonly runs: number
  readonly only?: number
  readonly keep?: true
  readonly verbose?: true
}

const maxRuns = 10_000

export function registerFuzz(program: Command): void {
  const command = program
    .command('fuzz')
    .description('run random faults to find bugs, or to measure availability')
    .addOption(worldOption())
    .option('--runs <number>', 'number of runs', integerParser('--runs', 1, maxRuns), 10)
    .option('--seed <number>', 'random seed (default: generated and printed)', parseSeed)
    .option('--only <number>', 'replay only this run of the seed, counted from 1', integerParser('--only', 1, maxRuns))
    .option('--rate <number>', 'operations per second', rateParser(1), defaultFuzzRate)
    .addOption(outOption())
    .option('--keep', 'also keep the drill folders of passing runs')
    .option('-v, --verbose', 'print every step')
    .option('--dry-run', 'print the runbooks that would be run')
    .addHelpText('after', '\nExit codes: 0 no violation, 1 violation, 2 unknown, 3 usage or environment error.')
  addSoakOptions(addRecreateOption(addTopologyOptions(command))).action(fuzz)
}

async function fuzz(options: FuzzCommandOptions, command: Command): Promise<void> {
  if (options.soak !== undefined) return soak(options.soak, options)
  const misplaced = soakOnlyOptions.find((name) => command.getOptionValueSource(name) === 'cli')
  if (misplaced !== undefined)
    throw new EnvironmentError(`--${misplaced} applies only to a soak test; specify --soak with a duration`)
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 31)
  const topology = await topologyFromOptions(options)
  if (topology.regions.length < 2)
    throw new EnvironmentError('fuzz needs at least two regions; choose another --topology, or use --soak')
  const stated = await mergeTopologyOptions(options)
  const maxRunMs = fuzzProfileOf(topology).within.run
  const runs =
    options.only === undefined ? Array.from({ length: options.runs }, (_, index) => index + 1) : [options.only]
  const { runbook } = generateSchedule({ ...options, seed, run: runs[0]!, topology, stated })
  for (const note of describeUnapplied(runbook.objectiveSources)) printNotice(note)
  if (options.dryRun === true) {
    for (const run of runs)
      print(`---\n# run ${run} of seed ${seed}\n${generateSchedule({ ...options, seed, run, topology, stated }).text}`)
    return
  }
  const interrupted = createInterruptSignal('healing the injected faults')
  requireWritableOut(options)
  const doing = `fuzz --seed ${seed}`
  await using manager = await WorldManager.open({ ...options, interrupted, doing, purpose: 'drill' })
  const { engine, lock, signal } = manager
  const found = (await listContainers(engine.docker, options.world)).length > 0
  await using ends = new AsyncDisposableStack()
  const world = await manager.start(topology)
  // Remove the world on exit only if this command created it.
  if (!found) ends.defer(async () => takeDown(engine.docker, options.world, lock))
  print(
    `fuzz --seed ${seed}: ${options.only === undefined ? `${runs.length} runs` : `run ${options.only}`} in world ${options.world} (${describeStack(topology).label}), each at most ${maxRunMs / 1000} s; to replay a run: --seed ${seed}${options.rate === defaultFuzzRate ? '' : ` --rate ${options.rate}`}${topologyOptions(topology)} --only RUN`,
  )
  using _steps = options.verbose && listSteps()
  const { verdict } = await runFuzz({
    world,
    seed,
    runs,
    stated,
    rate: options.rate,
    recordFolder: join(stateFolder, 'fuzz', options.world),
    drillsFolder: options.out,
    keepAll: options.keep === true,
    recreate: (why) => manager.recreate(why, topology),
    progress: drillProgress,
    print,
    signal,
  })
  if (found) printNotice(`world ${options.world} already existed and is still running`)
  process.exitCode = exitCodes[verdict]
}

async function takeDown(docker: Engine['docker'], world: string, lock: WorldLock): Promise<void> {
  await stopWatchdog(docker, world, lock.self)
  await lock.claim()
  const stuck = describeStuckNetworks(await removeWorld(docker, world))
  removeWatchdogLog(world)
  printNotice(`removed temporary world ${world}`)
  if (stuck !== null) printNotice(stuck)
}

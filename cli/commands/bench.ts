// `bench`: distributions from many short drills of one world, and figures of the world itself.
import { join } from 'node:path'
import { Argument, type Command, Option } from 'commander'
import { benchKinds, type BenchKind } from '#lab/bench/bench.ts'
import { runBench } from '#lab/bench/run-bench.ts'
import { allBenched } from '#lab/bench/failover.ts'
import { guardTopology } from '#lab/bench/guard.ts'
import { moveUserTopology } from '#lab/bench/move-user.ts'
import { objectsTopology } from '#lab/bench/objects.ts'
import { restoreTopology } from '#lab/bench/restore.ts'
import { faultKinds } from '#protocol/faults.ts'
import { exitCodes } from '#protocol/journal.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { lockWorld } from '#world/holds/busy-lock.ts'
import { checkout, stateFolder } from '#world/host/checkout.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { drillProgress } from '../drill-progress.ts'
import { duration, hostConfig, interruption, print, rateFrom, say, wholeNumber, worldOption } from '../shared.ts'
import { addTopologyFile, collect, patternOption, statedBy, topologyFrom } from '../topology-options.ts'
import { addRecreateOption, type RecreateOptions, WorldKeeper } from '../world-keeper.ts'

interface BenchOptions extends RecreateOptions {
  readonly world: string
  readonly topology?: string
  readonly pattern?: string
  readonly runs: number
  readonly runbook: readonly string[]
  readonly duration: number
  readonly rate?: number
  readonly kind: readonly string[]
  readonly megabytes: readonly number[]
  readonly json?: true
}

const ofAnyWorld: readonly BenchKind[] = ['failover', 'wan', 'footprint']

export function registerBench(program: Command): void {
  const command = program
    .command('bench')
    .description(
      'measure: failover (many drills), steady (false failovers), wan (delay and throughput), footprint (CPU and memory, idle and under load), growth (disk and memory use after a long write load), guard (how long the faults of a killed drill last), gate (what the gate before an app costs), restore (how the RTO of cold standby grows with the data), objects (how long attachments take to the other regions), move-user (what a user sees while he is moved to other data sets)',
    )
    .addArgument(new Argument('<kind>', 'what to measure').choices([...benchKinds]))
    .addOption(worldOption())
    .option('--runs <number>', 'failover: runs of each runbook', wholeNumber('--runs', 1, 1000), 10)
    .option('--runbook <name>', 'failover: only this one (repeatable)', collect, [])
    .addOption(
      new Option('--duration <time>', 'steady, growth, objects: how long')
        .argParser(duration('--duration'))
        .default(600_000, '10m'),
    )
    .option(
      '--rate <number>',
      'operations per second for growth (default: 300) and footprint (default: 50)',
      rateFrom(10),
    )
    .addOption(
      new Option('--kind <fault>', 'guard: only this one (repeatable)').argParser(faultKindFrom).default([], 'all'),
    )
    .addOption(
      new Option('--megabytes <numbers>', 'restore: sizes of the data')
        .argParser((text) => text.split(',').map(wholeNumber('--megabytes', 50, 1_000_000)))
        .default([100, 1000, 4000], '100,1000,4000'),
    )
    .option('--json', 'print the figures as JSON')
    .addHelpText(
      'after',
      `\n--topology and --pattern are for ${ofAnyWorld.join(', ')}. An interrupted failover bench goes on where it was, if the same is asked again of the same images. Exit code: 0 all passed, 1 one failed, 2 one unknown, 3 usage or environment.`,
    )
  addRecreateOption(addTopologyFile(command).addOption(patternOption())).action(bench)
}

async function bench(kind: BenchKind, options: BenchOptions): Promise<void> {
  const config = hostConfig()
  // What is wrong is told before a world is brought up for it.
  const topology = await topologyFor(kind, options)
  const stated = await statedBy({ ...options, set: [] })
  const runbooks = kind === 'failover' || options.runbook.length > 0 ? await allBenched(options.runbook, stated) : []
  const interrupted = interruption('healing what the bench has broken')
  const engine = await connectEngine(config, say)
  await using lock = await lockWorld({ docker: engine.docker, world: options.world, doing: `bench ${kind}`, say })
  const signal = AbortSignal.any([interrupted, lock.lost])
  await using keeper = new WorldKeeper({
    ...options,
    engine,
    config,
    name: options.world,
    signal: interrupted,
    lock,
    dashboard: kind === 'footprint',
  })
  const stateFile = join(stateFolder, 'bench', `${kind}-${options.world}.json`)
  const world = await keeper.ready(topology, signal)
  // Its drills are processes of their own, and take the lock themselves.
  if (kind === 'guard') await lock.release()
  const result = await runBench({
    kind,
    world,
    remake: async (why) => {
      const remade = await keeper.remake(why, topology)
      if (kind === 'guard') await lock.release()
      return remade
    },
    runs: options.runs,
    runbooks,
    durationMs: options.duration,
    rate: options.rate ?? (kind === 'growth' ? 300 : 50),
    kinds: options.kind,
    sizes: options.megabytes.map((each) => each * 1e6),
    drillsFolder: join(checkout, 'drills'),
    stateFile,
    progress: drillProgress,
    signal,
  })
  print(options.json === true ? JSON.stringify(result.json, null, 2) : result.screen)
  if (kind === 'failover') say(`every run, with its drill's folder: ${stateFile}`)
  process.exitCode = signal.aborted ? exitCodes.unknown : exitCodes[result.verdict]
}

async function topologyFor(kind: BenchKind, options: BenchOptions): Promise<Topology> {
  const isDefault = options.topology === undefined && options.pattern === undefined
  if (isDefault && kind === 'restore') return topologyFrom({ ...restoreTopology, set: [] })
  if (isDefault && kind === 'move-user') return topologyFrom({ ...moveUserTopology, set: [] })
  if (isDefault && kind === 'objects') return topologyShape.parse(objectsTopology)
  if (isDefault) return topologyShape.parse(kind === 'guard' ? guardTopology : {})
  if (!ofAnyWorld.includes(kind))
    throw new EnvironmentError(
      `${options.topology === undefined ? '--pattern' : '--topology'}: expected it with one of ${ofAnyWorld.join(', ')}, saw ${kind}, which measures the standard world; leave it out`,
    )
  const topology = await topologyFrom({ ...options, set: [] })
  if (kind === 'wan' && topology.regions.length < 2)
    throw new EnvironmentError(
      '--topology: expected two regions, whose link is measured, saw one; name another topology',
    )
  return topology
}

function faultKindFrom(text: string, previous: readonly string[]): readonly string[] {
  if (!faultKinds.some((each) => each === text))
    throw new EnvironmentError(`--kind: expected one of ${faultKinds.join(', ')}, saw ${JSON.stringify(text)}`)
  return [...previous, text]
}

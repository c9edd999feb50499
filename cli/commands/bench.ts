import { join } from 'node:path'
import { Argument, type Command, Option } from 'commander'
import { benchKinds, type BenchKind } from '#lab/bench/bench.ts'
import { runBench } from '#lab/bench/run-bench.ts'
import { loadBenchRunbooks } from '#lab/bench/failover.ts'
import { watchdogTopology } from '#lab/bench/watchdog.ts'
import { moveUserTopology } from '#lab/bench/move-user.ts'
import { objectsTopology } from '#lab/bench/objects.ts'
import { restoreTopology } from '#lab/bench/restore.ts'
import { exitCodes } from '#protocol/journal.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { stateFolder } from '#world/host/checkout.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { drillProgress } from '../drill-progress.ts'
import { checkFaultKind } from '../fault-kind.ts'
import { outOption, type OutOptions, requireWritableOut } from '../out-option.ts'
import {
  durationParser,
  hostConfig,
  createInterruptSignal,
  print,
  rateParser,
  printNotice,
  integerParser,
  worldOption,
} from '../shared.ts'
import {
  addTopologyFile,
  collectRepeatedOption,
  patternOption,
  mergeTopologyOptions,
  topologyFromOptions,
} from '../topology-options.ts'
import { addRecreateOption, type RecreateOptions, WorldManager } from '../world-manager.ts'

interface BenchOptions extends OutOptions, RecreateOptions {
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

const kindsWithCustomTopology: readonly BenchKind[] = ['failover', 'wan', 'footprint']
const benchmarkHelp = `  failover   distribution of RTO and RPO over many drills
  steady     false failovers under steady load
  wan        WAN latency and throughput
  footprint  CPU and memory usage, idle and under load
  growth     disk and memory usage after a long write load
  watchdog   time to heal the faults of a killed drill
  gate       overhead of the gate in front of an app
  restore    cold-standby RTO by data size
  objects    replication lag of attachments
  move-user  client impact of moving a user between data sets`

export function registerBench(program: Command): void {
  const command = program
    .command('bench')
    .description('run a benchmark')
    .addArgument(new Argument('<kind>', 'benchmark to run').choices([...benchKinds]))
    .addOption(worldOption())
    .option('--runs <number>', 'failover: number of runs per runbook', integerParser('--runs', 1, 1000), 10)
    .option('--runbook <name>', 'failover: run only this runbook (repeatable)', collectRepeatedOption, [])
    .addOption(
      new Option('--duration <time>', 'steady, growth, objects: duration of the load')
        .argParser(durationParser('--duration'))
        .default(600_000, '10m'),
    )
    .option(
      '--rate <number>',
      'operations per second for growth (default: 300) and footprint (default: 50)',
      rateParser(10),
    )
    .addOption(
      new Option('--kind <fault>', 'watchdog: test only this fault kind (repeatable)')
        .argParser(collectFaultKind)
        .default([], 'all'),
    )
    .addOption(
      new Option('--megabytes <numbers>', 'restore: comma-separated data sizes')
        .argParser((text) => text.split(',').map(integerParser('--megabytes', 50, 1_000_000)))
        .default([100, 1000, 4000], '100,1000,4000'),
    )
    .addOption(outOption())
    .option('--json', 'print the results as JSON')
    .addHelpText(
      'after',
      `\nBenchmarks:\n${benchmarkHelp}\n\n--topology and --pattern apply to ${kindsWithCustomTopology.join(', ')}.\nTo resume an interrupted failover benchmark, repeat the command.\nExit codes: 0 pass, 1 fail, 2 unknown, 3 usage or environment error.`,
    )
  addRecreateOption(addTopologyFile(command).addOption(patternOption())).action(bench)
}

async function bench(kind: BenchKind, options: BenchOptions): Promise<void> {
  const config = hostConfig()
  // Validate the input before spending time on starting a world.
  const topology = await topologyFor(kind, options)
  const stated = await mergeTopologyOptions({ ...options, set: [] })
  const runbooks =
    kind === 'failover' || options.runbook.length > 0 ? await loadBenchRunbooks(options.runbook, stated) : []
  const interrupted = createInterruptSignal('healing the injected faults')
  requireWritableOut(options)
  const engine = await connectEngine(config, printNotice)
  await using lock = await lockWorld({
    docker: engine.docker,
    world: options.world,
    doing: `bench ${kind}`,
    say: printNotice,
  })
  const signal = AbortSignal.any([interrupted, lock.lost])
  await using manager = new WorldManager({
    ...options,
    engine,
    config,
    name: options.world,
    signal: interrupted,
    lock,
    dashboard: kind === 'footprint',
  })
  const stateFile = join(stateFolder, 'bench', `${kind}-${options.world}.json`)
  const world = await manager.ready(topology, signal)
  // This benchmark runs drills as child processes, which acquire the world lock themselves.
  if (kind === 'watchdog') await lock.release()
  const result = await runBench({
    kind,
    world,
    recreate: async (why) => {
      const recreated = await manager.recreate(why, topology)
      if (kind === 'watchdog') await lock.release()
      return recreated
    },
    runs: options.runs,
    runbooks,
    durationMs: options.duration,
    rate: options.rate ?? (kind === 'growth' ? 300 : 50),
    kinds: options.kind,
    sizes: options.megabytes.map((each) => each * 1e6),
    drillsFolder: options.out,
    stateFile,
    progress: drillProgress,
    signal,
  })
  print(options.json === true ? JSON.stringify(result.json, null, 2) : result.screen)
  if (kind === 'failover') printNotice(`results of each run: ${stateFile}`)
  process.exitCode = signal.aborted ? exitCodes.unknown : exitCodes[result.verdict]
}

async function topologyFor(kind: BenchKind, options: BenchOptions): Promise<Topology> {
  const isDefault = options.topology === undefined && options.pattern === undefined
  if (isDefault && kind === 'restore') return topologyFromOptions({ ...restoreTopology, set: [] })
  if (isDefault && kind === 'move-user') return topologyFromOptions({ ...moveUserTopology, set: [] })
  if (isDefault && kind === 'objects') return topologyShape.parse(objectsTopology)
  if (isDefault) return topologyShape.parse(kind === 'watchdog' ? watchdogTopology : {})
  if (!kindsWithCustomTopology.includes(kind))
    throw new EnvironmentError(
      `${options.topology === undefined ? '--pattern' : '--topology'} applies only to ${kindsWithCustomTopology.join(', ')}; omit it for bench ${kind}`,
    )
  const topology = await topologyFromOptions({ ...options, set: [] })
  if (kind === 'wan' && topology.regions.length < 2)
    throw new EnvironmentError('bench wan needs at least two regions; choose another --topology')
  return topology
}

function collectFaultKind(text: string, previous: readonly string[]): readonly string[] {
  checkFaultKind(text)
  return [...previous, text]
}

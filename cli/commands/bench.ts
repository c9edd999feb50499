import { join } from 'node:path'
import { Argument, type Command, Option } from 'commander'
import type { BenchOptions, BenchResult } from '#harness/lab/bench/bench.ts'
import { benchFailover, loadBenchRunbooks } from '#harness/lab/bench/failover.ts'
import { benchFootprint } from '#harness/lab/bench/footprint.ts'
import { formatScaleRow, measureLoaded, measureUsage, scaleHeader, type ScaleRow } from '#harness/lab/bench/scale.ts'
import { describeCapacity, measureCapacity, type WanCapacity } from '#harness/lab/bench/wan-capacity.ts'
import { type BridgeMetrics, compareBridges, measureBridge } from '#stacks/multi-writer/bus/bench-bridge.ts'
import { asReference, type ReferenceWorld } from '#stacks/reference/control/data-set-view.ts'
import { benchSteady } from '#stacks/reference/lab/bench-steady.ts'
import { benchRestore, restoreTopology } from '#stacks/reference/lab/bench-restore.ts'
import { exitCodes } from '#protocol/journal.ts'
import { bridgeNames } from '#protocol/multi-writer/topology.ts'
import type { Topology } from '#protocol/topology.ts'
import { messageOf } from '#runtime/message-of.ts'
import { deploymentOf } from '#world/deployment.ts'
import { buildImages } from '#world/images/build-images.ts'
import { type WorldLock } from '#world/locks/world-lock.ts'
import { stateFolder } from '#world/host/checkout.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { drillProgress } from '../drill-progress.ts'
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
import { withTemporaryWorld } from '../temporary-world.ts'
import { addRecreateOption, type RecreateOptions, WorldManager } from '../world-manager.ts'

export interface BenchCommandOptions extends OutOptions, RecreateOptions {
  readonly world: string
  readonly topology?: string
  readonly pattern?: string
  readonly json?: true
}

interface KindOptions extends BenchCommandOptions {
  readonly runs: number
  readonly runbook: readonly string[]
  readonly duration: number
  readonly rate: number
  readonly megabytes: readonly number[]
  readonly regions?: string
  readonly set: readonly string[]
}

const benchKinds = ['failover', 'footprint', 'steady', 'restore', 'bridge', 'scale'] as const
const benchmarkHelp = `  failover   distribution of RTO and RPO over many drills
  footprint  CPU and memory of the stack and of the testbed, idle and under load
  steady     false failovers of the reference stack under steady load
  restore    cold-standby RTO of the reference stack by data size
  bridge     lag, CPU and memory of the built-in Kafka bridge and of MirrorMaker 2
  scale      resource use of the reference stack by region count, and WAN capacity`

export function registerBench(program: Command): void {
  const command = program
    .command('bench')
    .description('run a benchmark')
    .addArgument(new Argument('<kind>', 'benchmark to run').choices([...benchKinds]))
    .addOption(worldOption())
    .option('--runs <number>', 'failover: number of runs per runbook', integerParser('--runs', 1, 1000), 10)
    .option('--runbook <name>', 'failover: run only this runbook (repeatable)', collectRepeatedOption, [])
    .addOption(
      new Option('--duration <time>', 'steady: duration of the load')
        .argParser(durationParser('--duration'))
        .default(600_000, '10m'),
    )
    .option('--rate <number>', 'footprint, scale: operations per second; bridge: per region', rateParser(10), 50)
    .addOption(
      new Option('--megabytes <numbers>', 'restore: comma-separated data sizes')
        .argParser((text) => text.split(',').map(integerParser('--megabytes', 50, 1_000_000)))
        .default([100, 1000, 4000], '100,1000,4000'),
    )
    .option('--regions <numbers>', 'scale: comma-separated region counts (default: 1 to 7)')
    .option('--set <key=value>', 'scale: set a topology value (repeatable)', collectRepeatedOption, [])
    .addOption(outOption())
    .option('--json', 'print the results as JSON')
    .addHelpText(
      'after',
      `\nBenchmarks:\n${benchmarkHelp}\n\n--topology and --pattern apply to failover and footprint.\nTo resume an interrupted failover benchmark, repeat the command.\nExit codes: 0 pass, 1 fail, 2 unknown, 3 usage or environment error.`,
    )
  addRecreateOption(addTopologyFile(command).addOption(patternOption())).action(bench)
}

async function bench(kind: (typeof benchKinds)[number], options: KindOptions): Promise<void> {
  if (kind !== 'failover' && kind !== 'footprint' && (options.topology ?? options.pattern) !== undefined)
    throw new EnvironmentError(
      `${options.topology === undefined ? '--pattern' : '--topology'} applies only to failover, footprint; omit it for bench ${kind}`,
    )
  if (kind === 'scale') return benchScale(options)
  if (options.set.length > 0) throw new EnvironmentError(`--set applies only to scale; omit it for bench ${kind}`)
  if (kind === 'bridge') return benchBridge(options)
  // Validate the input before spending time on starting a world.
  const selection = { ...options, ...(kind === 'restore' && restoreTopology), set: [] }
  const topology = await topologyFromOptions(selection)
  const runbooks =
    kind === 'failover' ? await loadBenchRunbooks(options.runbook, await mergeTopologyOptions(selection)) : []
  const stateFile = join(stateFolder, 'bench', `${kind}-${options.world}.json`)
  await runBenchmark(kind, topology, options, (common) => {
    if (kind === 'failover') return benchFailover({ ...common, runs: options.runs, runbooks, stateFile })
    if (kind === 'footprint') return benchFootprint({ ...common, rate: options.rate })
    if (kind === 'steady') return benchSteady({ ...common, durationMs: options.duration })
    const recreate = (why: string): Promise<ReferenceWorld> => common.recreate(why).then(asReference)
    const sizes = options.megabytes.map((each) => each * 1e6)
    return benchRestore({ ...common, world: asReference(common.world), recreate, sizes })
  })
  if (kind === 'failover') printNotice(`results of each run: ${stateFile}`)
}

/** Gives each bridge a new world, one after the other. */
async function benchBridge({ world: name, rate, json }: KindOptions): Promise<void> {
  const interrupted = createInterruptSignal('removing the world')
  const measured: BridgeMetrics[] = []
  for (const bridge of bridgeNames) {
    const topology = await topologyFromOptions({ topology: 'multi-writer', set: [`bridge=${bridge}`] })
    await withTemporaryWorld({ name, doing: 'bench bridge', interrupted }, async (ready, signal) => {
      const world = await ready({ topology })
      measured.push(await drillProgress.step(`Measure the ${bridge} bridge`, () => measureBridge(world, rate, signal)))
    })
  }
  const result = compareBridges(rate, measured[0]!, measured[1]!)
  print(json === true ? JSON.stringify(result.json, null, 2) : result.screen)
  process.exitCode = exitCodes[result.verdict]
}

export function scaleTopology(count: number, set: readonly string[]): Promise<Topology> {
  const topology = ['one-region', 'two-regions-and-a-witness'][count - 1] ?? 'standard'
  return topologyFromOptions({ topology, set: [`regions=[${'abcdefg'.split('', count).join()}]`, ...set] })
}

/** Gives each size a new world, and measures the WAN's capacity in the first. */
async function benchScale({ world: name, regions, set, rate, json }: KindOptions): Promise<void> {
  const counts = (regions ?? '1,2,3,4,5,6,7').split(',').map(integerParser('--regions', 1, 7))
  const topologies = await Promise.all(counts.map((count) => scaleTopology(count, set)))
  const interrupted = createInterruptSignal('removing the world')
  const engine = await connectEngine(hostConfig(), printNotice)
  const report = json === true ? printNotice : print
  const result = { rate, rows: [] as ScaleRow[], wan: null as WanCapacity | null }
  for (const topology of topologies)
    await withTemporaryWorld({ name, doing: 'bench scale', interrupted }, async (ready, signal) => {
      await buildImages(engine, hostConfig(), deploymentOf(topology).images(topology), signal)
      const row: ScaleRow = { regions: topology.regions.length }
      const startMs = performance.now()
      try {
        const world = await ready({ topology })
        row.startUpSeconds = (performance.now() - startMs) / 1000
        row.containers = (await world.containers()).length
        row.idle = await drillProgress.step('Measure the idle world', () => measureUsage(world, signal))
        if (row.idle.saturated === undefined)
          row.loaded = await drillProgress.step(`Measure at ${rate}/s`, () => measureLoaded(world, rate, signal))
        result.wan ??= await drillProgress.step('Measure the WAN capacity', () => measureCapacity(world, signal))
      } catch (error) {
        signal.throwIfAborted()
        row.error = `${row.startUpSeconds === undefined ? 'did not start' : 'not measured'}: ${messageOf(error)}`
      }
      if (result.rows.push(row) === 1 || process.stdout.isTTY) report(scaleHeader) // Progress lines separate the rows.
      report(formatScaleRow(row))
    })
  if (result.wan) report(describeCapacity(result.wan))
  if (json === true) print(JSON.stringify(result, null, 2))
  process.exitCode = result.wan?.highest && result.rows.every((row) => !row.error) ? exitCodes.pass : exitCodes.unknown
}

/** Locks and prepares a world, runs the benchmark in it, prints the result and sets the exit code. */
export async function runBenchmark(
  kind: string,
  topology: Topology,
  options: BenchCommandOptions,
  run: (common: BenchOptions, lock: WorldLock) => Promise<BenchResult>,
): Promise<void> {
  const interrupted = createInterruptSignal('healing the injected faults')
  requireWritableOut(options)
  const engine = await connectEngine(hostConfig(), printNotice)
  const dashboard = kind === 'footprint'
  await using manager = await WorldManager.open({ ...options, engine, interrupted, dashboard, doing: `bench ${kind}` })
  const { lock, signal } = manager
  const world = await manager.ready(topology)
  const recreate: BenchOptions['recreate'] = (why) => manager.recreate(why, topology)
  const result = await run({ world, recreate, drillsFolder: options.out, progress: drillProgress, signal }, lock)
  print(options.json === true ? JSON.stringify(result.json, null, 2) : result.screen)
  process.exitCode = signal.aborted ? exitCodes.unknown : exitCodes[result.verdict]
}

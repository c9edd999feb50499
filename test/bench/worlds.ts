// Provides the worlds in which benchmarks run, and prints the results.
import { exitCodes } from '#schema/journal/journal.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { messageOf } from '#util/errors.ts'
import { buildImages } from '#world/images/build-images.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { drillProgress } from '#cli/output/drill-progress.ts'
import { type OutOptions, requireWritableOut } from '#cli/options/out-option.ts'
import { createInterruptSignal, hostConfig, integerParser, print, printNotice } from '#cli/shared.ts'
import { topologyFromOptions } from '#cli/options/topology-options.ts'
import { withTemporaryWorld } from '#cli/target/world-manager.ts'
import { type RecreateOptions, WorldManager } from '#cli/target/world-manager.ts'
import { imagesOf } from '#world/registry.ts'
import type { BenchOptions, BenchResult } from './bench.ts'
import { formatScaleRow, measureLoaded, measureUsage, scaleHeader, type ScaleRow } from './scale.ts'
import { describeCapacity, measureCapacity, type WanCapacity } from './wan-capacity.ts'

export interface BenchCommandOptions extends OutOptions, RecreateOptions {
  readonly world: string
  readonly topology?: string
  readonly pattern?: string
  readonly json?: true
}

interface ScaleOptions extends BenchCommandOptions {
  readonly rate: number
  readonly regions?: string
  readonly set: readonly string[]
}

function scaleTopology(count: number, set: readonly string[]): Promise<Topology> {
  const topology = ['one-region', 'two-regions-and-a-witness'][count - 1] ?? 'standard'
  return topologyFromOptions({ topology, set: [`regions=[${'abcdefg'.split('', count).join()}]`, ...set] })
}

/** Gives each size a new world, and measures the WAN's capacity in the first. */
export async function benchScale({ world: name, regions, set, rate, json }: ScaleOptions): Promise<void> {
  const counts = (regions ?? '1,2,3,4,5,6,7').split(',').map(integerParser('--regions', 1, 7))
  const topologies = await Promise.all(counts.map((count) => scaleTopology(count, set)))
  const interrupted = createInterruptSignal('removing the world')
  const engine = await connectEngine(hostConfig(), printNotice)
  const report = json === true ? printNotice : print
  const result = { rate, rows: [] as ScaleRow[], wan: null as WanCapacity | null }
  for (const topology of topologies)
    await withTemporaryWorld({ name, doing: 'bench scale', interrupted }, async (manager) => {
      const { signal } = manager
      await buildImages(engine, hostConfig(), imagesOf(topology), signal)
      const row: ScaleRow = { regions: topology.regions.length }
      const startMs = performance.now()
      try {
        const world = await manager.ready(topology)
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
  run: (common: BenchOptions) => Promise<BenchResult>,
): Promise<void> {
  const interrupted = createInterruptSignal('healing the injected faults')
  requireWritableOut(options)
  const dashboard = kind === 'footprint'
  await using manager = await WorldManager.open({
    ...options,
    interrupted,
    dashboard,
    doing: `bench ${kind}`,
    purpose: 'drill',
  })
  const { signal } = manager
  const world = await manager.ready(topology)
  const recreate: BenchOptions['recreate'] = (why) => manager.recreate(why, topology)
  const result = await run({ world, recreate, drillsFolder: options.out, progress: drillProgress, signal })
  print(options.json === true ? JSON.stringify(result.json, null, 2) : result.screen)
  process.exitCode = signal.aborted ? exitCodes.unknown : exitCodes[result.verdict]
}

// Benchmarks for developers of firedrill: npm run bench -- KIND
import '#cli/stacks.ts'
import { Argument, Command, Option } from 'commander'
import { checkFaultKind } from '#cli/fault-kind.ts'
import { outOption } from '#cli/options/out-option.ts'
import { durationParser, integerParser, rateParser, worldOption } from '#cli/shared.ts'
import { addTopologyFile, collectRepeatedOption, topologyFromOptions } from '#cli/options/topology-options.ts'
import { addRecreateOption } from '#cli/target/world-manager.ts'
import { isReference } from '#services/shared/reference/topology.ts'
import { UserError } from '#util/errors.ts'
import { asReference, type ReferenceWorld } from '#shipped-stacks/reference/control/data-set-view.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { patternNames } from '#services/shared/reference/patterns/patterns.ts'
import { runScript } from '#test/rigs/run-script.ts'
import { benchCheckers } from './checkers.ts'
import { benchFootprint } from './footprint.ts'
import { benchGate } from './gate.ts'
import { benchGrowth } from './growth.ts'
import { benchObjects, objectsTopology } from './objects.ts'
import { benchReport } from './report.ts'
import { benchRestore, restoreTopology } from './restore.ts'
import { benchSteady } from './steady.ts'
import { benchWan } from './wan.ts'
import { benchWatch } from './watch.ts'
import { benchWatchdog, watchdogTopology } from './watchdog.ts'
import { benchBridge, type BenchCommandOptions, benchScale, runBenchmark } from './worlds.ts'

/** The benchmarks that run in one world of the reference stack. */
const benches = {
  wan: { run: benchWan, settings: {}, summary: 'WAN latency and throughput' },
  growth: { run: benchGrowth, settings: {}, summary: 'disk and memory usage after a long write load' },
  watchdog: { run: benchWatchdog, settings: watchdogTopology, summary: 'time to heal the faults of a killed drill' },
  gate: { run: benchGate, settings: {}, summary: 'overhead of the gate in front of an app' },
  objects: { run: benchObjects, settings: objectsTopology, summary: 'replication lag of attachments' },
  steady: { run: benchSteady, settings: {}, summary: 'false failovers under steady load' },
  restore: { run: benchRestore, settings: restoreTopology, summary: 'cold-standby RTO by data size' },
}

const listed = {
  ...benches,
  footprint: { summary: 'CPU and memory of any stack and of the testbed, idle and under load' },
  bridge: { summary: 'lag, CPU and memory of the built-in Kafka bridge and of MirrorMaker 2' },
  scale: { summary: 'resource use by region count, and WAN capacity' },
  report: { summary: 'size and opening time of the report of a 10-minute drill (needs no Docker)' },
  watch: { summary: 'CPU and memory of the installed watch, at --rate for --duration' },
  checkers: { summary: 'time to check 100,000 operations (needs no Docker)' },
}

interface Options extends BenchCommandOptions {
  readonly duration: number
  readonly rate?: number
  readonly megabytes: readonly number[]
  readonly regions?: string
  readonly set: readonly string[]
  readonly kind: readonly string[]
}

async function bench(name: keyof typeof listed, options: Options): Promise<void> {
  const { duration: durationMs, rate = name === 'growth' ? 300 : 50, kind: kinds } = options
  for (const kind of kinds) checkFaultKind(kind)
  if (name !== 'wan' && name !== 'footprint' && (options.topology ?? options.pattern) !== undefined)
    throw new UserError(`--topology and --pattern apply only to wan and footprint; omit them for ${name}`)
  if (name !== 'scale' && options.set.length > 0)
    throw new UserError(`--set applies only to scale; omit it for ${name}`)
  if (name === 'checkers') return benchCheckers(options.json === true)
  if (name === 'report') return benchReport(options.json === true)
  if (name === 'watch') return benchWatch(rate, durationMs)
  if (name === 'scale') return benchScale({ ...options, rate })
  if (name === 'bridge') return benchBridge({ ...options, rate })
  const set = options.pattern === undefined ? [] : [`pattern=${options.pattern}`]
  if (name === 'footprint')
    return runBenchmark(name, await topologyFromOptions({ ...options, set }), options, (common) =>
      benchFootprint({ ...common, rate }),
    )

  const { run, settings } = benches[name]
  const sizes = options.megabytes.map((megabytes) => megabytes * 1e6)
  const topology = await topologyFromOptions({
    ...options,
    set: [...set, ...Object.entries(settings).map((setting) => setting.join('='))],
  })
  if (!isReference(topology) || topology.regions.length < 2)
    throw new UserError(`${name} needs the reference stack with at least two regions; choose another --topology`)
  await runBenchmark(name, topology, options, async (common, lock) => {
    const handOver = async (world: ContainerWorld): Promise<ReferenceWorld> => {
      // This benchmark runs drills as child processes, which acquire the world lock themselves.
      if (name === 'watchdog') await lock.release()
      return asReference(world)
    }
    const recreate = (why: string): Promise<ReferenceWorld> => common.recreate(why).then(handOver)
    return run({ ...common, world: await handOver(common.world), recreate, durationMs, rate, kinds, sizes })
  })
}

const help = Object.entries(listed).map(([name, { summary }]) => `  ${name.padEnd(10)} ${summary}`)
const command = new Command('npm run bench --')
  .addArgument(new Argument('<kind>', 'benchmark to run').choices(Object.keys(listed)))
  .addOption(worldOption())
  .addOption(new Option('--pattern <name>', 'disaster recovery pattern').choices(patternNames))
  .option('--duration <time>', 'growth, objects, steady: duration of the load', durationParser('--duration'), 600_000)
  .option(
    '--rate <number>',
    'operations per second in growth (default: 300), and in footprint, scale and each region of bridge (default: 50)',
    rateParser(10),
  )
  .option(
    '--megabytes <numbers>',
    'restore: comma-separated data sizes',
    (text) => text.split(',').map(integerParser('--megabytes', 50, 1_000_000)),
    [100, 1000, 4000],
  )
  .option('--regions <numbers>', 'scale: comma-separated region counts (default: 1 to 7)')
  .option('--set <key=value>', 'scale: set a topology value (repeatable)', collectRepeatedOption, [])
  .option('--kind <fault>', 'watchdog: test only this fault kind (repeatable)', collectRepeatedOption, [])
  .addOption(outOption())
  .option('--json', 'print the results as JSON')
  .addHelpText('after', `\nBenchmarks:\n${help.join('\n')}`)

await runScript(addRecreateOption(addTopologyFile(command)).action(bench))

// Benchmarks for developers of firedrill: npm run bench -- KIND
import '#cli/stacks.ts'
import { Argument, Command } from 'commander'
import { type BenchCommandOptions, runBenchmark } from '#cli/commands/bench.ts'
import { checkFaultKind } from '#cli/fault-kind.ts'
import { outOption } from '#cli/out-option.ts'
import { durationParser, printNotice, rateParser, worldOption } from '#cli/shared.ts'
import { addTopologyFile, collectRepeatedOption, patternOption, topologyFromOptions } from '#cli/topology-options.ts'
import { addRecreateOption } from '#cli/world-manager.ts'
import { isReference } from '#protocol/reference/topology.ts'
import { UserError } from '#runtime/user-error.ts'
import { asReference, type ReferenceWorld } from '#stacks/reference/control/data-set-view.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { benchCheckers } from './checkers.ts'
import { benchGate } from './gate.ts'
import { benchGrowth } from './growth.ts'
import { benchMoveUser, moveUserTopology } from './move-user.ts'
import { benchObjects, objectsTopology } from './objects.ts'
import { benchWan } from './wan.ts'
import { benchWatchdog, watchdogTopology } from './watchdog.ts'

const benches = {
  wan: { run: benchWan, settings: {}, summary: 'WAN latency and throughput' },
  growth: { run: benchGrowth, settings: {}, summary: 'disk and memory usage after a long write load' },
  watchdog: { run: benchWatchdog, settings: watchdogTopology, summary: 'time to heal the faults of a killed drill' },
  gate: { run: benchGate, settings: {}, summary: 'overhead of the gate in front of an app' },
  objects: { run: benchObjects, settings: objectsTopology, summary: 'replication lag of attachments' },
  'move-user': { run: benchMoveUser, settings: moveUserTopology, summary: 'client impact of moving a user' },
}

interface Options extends BenchCommandOptions {
  readonly duration: number
  readonly rate: number
  readonly kind: readonly string[]
}

async function bench(name: keyof typeof benches | 'checkers', options: Options): Promise<void> {
  if (name === 'checkers') return benchCheckers(options.json === true)
  const { run, settings } = benches[name]
  const { duration: durationMs, rate, kind: kinds } = options
  for (const kind of kinds) checkFaultKind(kind)
  if (name !== 'wan' && (options.topology ?? options.pattern) !== undefined)
    throw new UserError(`--topology and --pattern apply only to wan; omit them for ${name}`)
  const topology = await topologyFromOptions({
    ...options,
    set: Object.entries(settings).map((each) => each.join('=')),
  })
  if (!isReference(topology) || topology.regions.length < 2)
    throw new UserError(`${name} needs the reference stack with at least two regions; choose another --topology`)
  await runBenchmark(name, topology, options, async (common, lock) => {
    const handOver = async (world: RunningWorld): Promise<ReferenceWorld> => {
      // This benchmark runs drills as child processes, which acquire the world lock themselves.
      if (name === 'watchdog') await lock.release()
      return asReference(world)
    }
    const recreate = (why: string): Promise<ReferenceWorld> => common.recreate(why).then(handOver)
    return run({ ...common, world: await handOver(common.world), recreate, durationMs, rate, kinds })
  })
}

const listed = { ...benches, checkers: { summary: 'time to check 100,000 operations (needs no Docker)' } }
const help = Object.entries(listed).map(([name, { summary }]) => `  ${name.padEnd(10)} ${summary}`)
const command = new Command('npm run bench --')
  .addArgument(new Argument('<kind>', 'benchmark to run').choices(Object.keys(listed)))
  .addOption(worldOption())
  .addOption(patternOption())
  .option('--duration <time>', 'growth, objects: duration of the load', durationParser('--duration'), 600_000)
  .option('--rate <number>', 'growth: operations per second', rateParser(10), 300)
  .option('--kind <fault>', 'watchdog: test only this fault kind (repeatable)', collectRepeatedOption, [])
  .addOption(outOption())
  .option('--json', 'print the results as JSON')
  .addHelpText('after', `\nBenchmarks:\n${help.join('\n')}`)

try {
  await addRecreateOption(addTopologyFile(command)).action(bench).parseAsync()
} catch (error) {
  if (!(error instanceof UserError)) throw error
  printNotice(error.message)
  process.exitCode = 3
}

// Benchmarks for developers of firedrill: npm run bench -- KIND
import '#cli/register.ts'
import { Argument, Command, Option } from 'commander'
import { outOption } from '#cli/options/out-option.ts'
import { integerParser, rateParser, worldOption } from '#cli/shared.ts'
import { addTopologyFile, collectRepeatedOption, topologyFromOptions } from '#cli/options/topology-options.ts'
import { addRecreateOption } from '#cli/target/world-manager.ts'
import { isReference } from '#services/shared/reference/topology.ts'
import { UserError } from '#util/errors.ts'
import { asReference } from '#shipped-stacks/reference/control/data-set-view.ts'
import { patternNames } from '#services/shared/reference/patterns/patterns.ts'
import { runScript } from '#test/rigs/run-script.ts'
import { benchBackup } from './backup.ts'
import { benchCommands, type CommandsOptions } from './commands/bench-commands.ts'
import { benchFootprint } from './footprint.ts'
import { benchJudgment } from './judgment.ts'
import { benchManifest } from './manifest.ts'
import { benchWan } from './wan.ts'
import { type BenchCommandOptions, benchScale, runBenchmark } from './worlds.ts'

const listed = {
  wan: { summary: 'WAN latency and throughput' },
  footprint: { summary: 'CPU and memory of any stack and of the testbed, idle and under load' },
  scale: { summary: 'resource use by region count, and WAN capacity' },
  judgment: { summary: 'CPU time of the verdict and the reports, by the length of a drill' },
  manifest: { summary: 'time and memory of a manifest of ten million rows, and of 200,000 files' },
  backup: { summary: 'time and memory of a case at rest on a real backup of 2 GB and 100,000 files' },
  commands: { summary: 'time of each command that users call, alone or against another checkout' },
}

interface Options extends BenchCommandOptions, CommandsOptions {
  readonly rate: number
  readonly regions?: string
  readonly set: readonly string[]
}

async function bench(name: keyof typeof listed, options: Options): Promise<void> {
  if (name === 'commands') return benchCommands(options)
  if ((options.rows ?? options.runs ?? options.against ?? options.list) !== undefined)
    throw new UserError(`--rows, --runs, --against and --list apply only to commands; omit them for ${name}`)
  if (name === 'judgment') return benchJudgment()
  if (name === 'backup') return benchBackup()
  if (name === 'manifest') return benchManifest()
  if (name === 'scale' && (options.topology ?? options.pattern) !== undefined)
    throw new UserError(`--topology and --pattern apply only to wan and footprint; omit them for ${name}`)
  if (name !== 'scale' && options.set.length > 0)
    throw new UserError(`--set applies only to scale; omit it for ${name}`)
  if (name === 'scale') return benchScale(options)
  const set = options.pattern === undefined ? [] : [`pattern=${options.pattern}`]
  const topology = await topologyFromOptions({ ...options, set })
  if (name === 'footprint')
    return runBenchmark(name, topology, options, (common) => benchFootprint({ ...common, rate: options.rate }))

  if (!isReference(topology) || topology.regions.length < 2)
    throw new UserError(`${name} needs the reference stack with at least two regions; choose another --topology`)
  await runBenchmark(name, topology, options, (common) => {
    const recreate = (why: string) => common.recreate(why).then(asReference)
    return benchWan({ ...common, world: asReference(common.world), recreate })
  })
}

const help = Object.entries(listed).map(([name, { summary }]) => `  ${name.padEnd(10)} ${summary}`)
const command = new Command('npm run bench --')
  .addArgument(new Argument('<kind>', 'benchmark to run').choices(Object.keys(listed)))
  .addOption(worldOption())
  .addOption(new Option('--pattern <name>', 'disaster recovery pattern').choices(patternNames))
  .option('--rate <number>', 'footprint, scale: operations per second', rateParser(10), 50)
  .option('--regions <numbers>', 'scale: comma-separated region counts (default: 1 to 7)')
  .option('--set <key=value>', 'scale: set a topology value (repeatable)', collectRepeatedOption, [])
  .option('--rows <patterns...>', "commands: the rows to time, such as gitea/record or '*/init' (default: all)")
  .option('--runs <number>', 'commands: runs of each row (default: 1)', integerParser('--runs', 1, 100))
  .option('--against <checkout>', 'commands: alternate with this clone of firedrill, and print the ratios')
  .option('--list', 'commands: print the names of the rows')
  .addOption(outOption())
  .option('--json', 'print the results as JSON')
  .addHelpText('after', `\nBenchmarks:\n${help.join('\n')}`)

await runScript(addRecreateOption(addTopologyFile(command)).action(bench))

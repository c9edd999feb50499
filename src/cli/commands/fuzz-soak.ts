import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { generateSoak } from '#tools/soak/generate.ts'
import { defaultSlo, saveSoak, soakText } from '#tools/soak/soak-folder.ts'
import { renderSoak } from '#tools/soak/format.ts'
import { exitCodes } from '#schema/journal.ts'
import { formatCount, positiveDurationText } from '#schema/values.ts'
import { EnvironmentError } from '#util/errors.ts'
import { deploymentOf } from '#world/registry.ts'
import { describeUnapplied } from '#harness/report/objective-sources.ts'
import { shellQuote } from '#util/shell-quote.ts'
import { type OutOptions, requireWritableOut } from '../out-option.ts'
import { createInterruptSignal, parseSlo, print, printNotice, stillRunningHint } from '../shared.ts'
import { mergeTopologyOptions, topologyFromOptions, type TopologyOptions } from '../topology-options.ts'
import { type RecreateOptions, WorldManager } from '../world-manager.ts'

export interface SoakOptions extends OutOptions, RecreateOptions, TopologyOptions {
  readonly world: string
  /** Milliseconds, as are `mtbf` and `mttr`. */
  readonly soak?: number
  readonly mtbf: number
  readonly mttr: number
  /** 0..1. */
  readonly slo?: number
  readonly seed?: number
  readonly rate: number
  readonly dryRun?: true
  readonly json?: true
}

/** The options of `fuzz` that apply only with `--soak`. */
export const soakOnlyOptions = ['mtbf', 'mttr', 'slo', 'json']

export function addSoakOptions(command: Command): Command {
  const description = 'measure availability in one run of this duration, plus the time to inject and heal faults'
  return command
    .optionsGroup('Soak tests:')
    .addOption(timeOption('--soak', description).conflicts(['runs', 'only', 'keep', 'verbose']))
    .addOption(timeOption('--mtbf', 'mean time from a heal to the next fault').default(120_000, '2m'))
    .addOption(timeOption('--mttr', 'mean time from a fault to its heal').default(10_000, '10s'))
    .option(
      '--slo <percent>',
      `availability objective, which does not affect the exit code (default: ${defaultSlo * 100}%)`,
      parseSlo,
    )
    .addOption(new Option('--json', 'print soak.json on standard output').conflicts('dryRun'))
}

/** Creates a duration option whose parsed value is in milliseconds. */
function timeOption(name: string, description: string): Option {
  return new Option(`${name} <duration>`, description).argParser((text) => {
    const { data: ms = 0 } = positiveDurationText.safeParse(text)
    if (ms >= 1000) return ms
    throw new EnvironmentError(`${name} must be a duration from 1s to 24h, such as 30m, not ${JSON.stringify(text)}`)
  })
}

export async function soak(forMs: number, options: SoakOptions): Promise<void> {
  const { mtbf: mtbfMs, mttr: mttrMs, rate, slo = defaultSlo, world: name } = options
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 31)
  const topology = await topologyFromOptions(options)
  const stated = await mergeTopologyOptions(options)
  const loaded = generateSoak({ seed, forMs, mtbfMs, mttrMs, rate, topology, stated })
  for (const note of describeUnapplied(loaded.runbook.objectiveSources)) printNotice(note)
  if (options.dryRun === true) return print(loaded.text)
  const command = ['./firedrill', 'fuzz', '--soak', `${forMs / 1000}s`]
  command.push('--mtbf', `${mtbfMs / 1000}s`, '--mttr', `${mttrMs / 1000}s`, '--rate', `${rate}`, '--seed', `${seed}`)
  command.push(...deploymentOf(topology).commandOptions(topology))
  const interrupted = createInterruptSignal('healing the injected faults and reporting the results so far')
  requireWritableOut(options)
  await using manager = await WorldManager.open({ ...options, interrupted, doing: `a soak test with seed ${seed}` })
  const faults = loaded.runbook.method.filter(({ fault }) => fault !== undefined)
  const commandLine = command.map(shellQuote).join(' ')
  printNotice(`${formatCount(faults.length, 'fault')} scheduled in world ${name}; to reproduce: ${commandLine}`)
  const approve = () => Promise.resolve(false)
  const { folder } = await manager.drill({ loaded, seed, command, approve, drillsFolder: options.out })
  const result = await saveSoak(folder, loaded, slo)
  print(options.json === true ? soakText(result) : renderSoak(result))
  process.exitCode = exitCodes[result.verdict]
  printNotice(`report: ${join(folder, 'report.html')}`)
  printNotice(stillRunningHint(name))
}

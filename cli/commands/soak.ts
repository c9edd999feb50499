import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { runDrill } from '#harness/drill/run-drill.ts'
import { defaultFuzzRate } from '#lab/fuzz/schedule.ts'
import { generateSoak } from '#lab/soak/generate.ts'
import { saveSoak, recomputeSoak, soakText, defaultSlo } from '#lab/soak/soak-folder.ts'
import type { SoakResult } from '#lab/soak/soak.ts'
import { renderSoak } from '#lab/soak/format.ts'
import { exitCodes } from '#protocol/journal.ts'
import { hypothesis } from '#protocol/runbook.ts'
import { maxSeed, positiveDurationText } from '#protocol/values.ts'
import { findDrill } from '#harness/report/past-drill.ts'
import { formatCount } from '#harness/report/format.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { topologyOptions } from '#world/topology-environment.ts'
import { drillProgress } from '../drill-progress.ts'
import { outOption, type OutOptions, requireWritableOut } from '../out-option.ts'
import {
  hostConfig,
  createInterruptSignal,
  print,
  rateParser,
  printNotice,
  integerParser,
  worldOption,
  formatWorldFlag,
} from '../shared.ts'
import {
  addTopologyOptions,
  mergeTopologyOptions,
  topologyFromOptions,
  type TopologyOptions,
} from '../topology-options.ts'
import { addRecreateOption, type RecreateOptions, WorldManager } from '../world-manager.ts'

interface SoakOptions extends OutOptions, RecreateOptions, TopologyOptions {
  readonly world: string
  /** Milliseconds, as are `mtbf` and `mttr`. */
  readonly for: number
  readonly mtbf: number
  readonly mttr: number
  /** 0..1. */
  readonly slo?: number
  readonly seed?: number
  readonly rate: number
  readonly dryRun?: true
  readonly json?: true
  readonly recompute?: string
}

export function registerSoak(program: Command): void {
  const command = program
    .command('soak')
    .description('measure availability under random faults over a long run')
    .addOption(worldOption())
    .addOption(timeOption('--for', 'duration, excluding the time to inject and heal faults', '30m'))
    .addOption(timeOption('--mtbf', 'mean time from a heal to the next fault', '2m'))
    .addOption(timeOption('--mttr', 'mean time from a fault to its heal', '10s'))
    .option('--slo <percent>', `availability objective (default: ${defaultSlo * 100}%)`, parseSlo)
    .option('--seed <number>', 'random seed (default: generated and printed)', integerParser('--seed', 0, maxSeed))
    .option('--rate <number>', 'operations per second: 50 or 50/s', rateParser(1), defaultFuzzRate)
    .addOption(new Option('--dry-run', 'print the generated runbook; does not need Docker').conflicts('json'))
    .addOption(outOption())
    .option('--json', 'print soak.json on standard output')
    .addHelpText(
      'after',
      '\nExit codes: 0 pass, 1 safety violation (with --recompute: modified file), 2 unknown or interrupted,\n3 usage or environment error. Exceeding the error budget is reported but does not affect the exit code.',
    )
  addRecreateOption(addTopologyOptions(command))
  const runOnlyOptions = command.options
    .map((each) => each.attributeName())
    .filter((name) => !['slo', 'json', 'out'].includes(name))
  command
    .addOption(
      new Option('--recompute <drill>', 'recompute the results of a past soak test from its files').conflicts(
        runOnlyOptions,
      ),
    )
    .action((options: SoakOptions) =>
      options.recompute === undefined ? soak(options) : recompute(options.recompute, options),
    )
}

/** Creates a duration option whose parsed value is in milliseconds. */
function timeOption(name: string, description: string, defaultValue: string): Option {
  const parse = (text: string): number => {
    const { data: ms = 0 } = positiveDurationText.safeParse(text)
    if (ms >= 1000) return ms
    throw new EnvironmentError(
      `${name} must be a duration from 1s to 24h, such as ${defaultValue}, not ${JSON.stringify(text)}`,
    )
  }
  return new Option(`${name} <duration>`, description).argParser(parse).default(parse(defaultValue), defaultValue)
}

/** Parses a percentage into a ratio. Rejects 100%, which leaves no error budget. @throws EnvironmentError */
function parseSlo(text: string): number {
  const { data: ratio = 1 } = hypothesis.shape['success-rate'].safeParse(`>=${text}`)
  if (ratio < 1) return ratio
  throw new EnvironmentError(
    `--slo must be a percentage above 0% and below 100%, such as 99.9%, not ${JSON.stringify(text)}`,
  )
}

async function soak(options: SoakOptions): Promise<void> {
  const { for: forMs, mtbf: mtbfMs, mttr: mttrMs, rate, slo = defaultSlo, world: name } = options
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 31)
  const topology = await topologyFromOptions(options)
  const loaded = generateSoak({
    seed,
    forMs,
    mtbfMs,
    mttrMs,
    rate,
    topology,
    stated: await mergeTopologyOptions(options),
  })
  if (options.dryRun === true) return print(loaded.text)
  const command = `./firedrill soak --for ${forMs / 1000}s --mtbf ${mtbfMs / 1000}s --mttr ${mttrMs / 1000}s --rate ${rate} --seed ${seed}${topologyOptions(topology)}`
  const interrupted = createInterruptSignal('healing the injected faults and reporting the results so far')
  requireWritableOut(options)
  const engine = await connectEngine(hostConfig(), printNotice)
  await using manager = await WorldManager.open({ ...options, engine, interrupted, doing: `soak --seed ${seed}` })
  const world = await manager.ready(topology, loaded.runbook)
  const faults = loaded.runbook.method.filter(({ fault }) => fault !== undefined)
  printNotice(`${formatCount(faults.length, 'fault')} scheduled in world ${name}; to reproduce: ${command}`)
  const { folder } = await runDrill({
    world,
    loaded,
    drillsFolder: options.out,
    seed,
    command,
    progress: drillProgress,
    approve: () => Promise.resolve(false),
    signal: manager.signal,
    lost: manager.lock.lost,
  })
  printResult(await saveSoak(folder, loaded, slo), options)
  printNotice(`report: ${join(folder, 'report.html')}`)
  printNotice(`world ${name} is still running; to remove it, run ./firedrill down${formatWorldFlag(name)}`)
}

async function recompute(drill: string, options: SoakOptions): Promise<void> {
  const { soak: again, changed } = await recomputeSoak(await findDrill(options.out, drill), options.slo)
  printResult(again, options)
  for (const line of changed) printNotice(line)
  if (changed.length > 0) process.exitCode = exitCodes.fail
}

function printResult(result: SoakResult, { json }: SoakOptions): void {
  print(json === true ? soakText(result) : renderSoak(result))
  process.exitCode = exitCodes[result.verdict]
}

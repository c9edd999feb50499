// `soak`: one long drill with faults at random times, and the MTBF, MTTR and availability that its clients saw.
import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { runDrill } from '#drill/run-drill.ts'
import { usualRate } from '#lab/fuzz/draw.ts'
import { drawSoak } from '#lab/soak/draw.ts'
import { keepSoak, recomputeSoak, soakText, usualSlo } from '#lab/soak/soak-folder.ts'
import type { Soak } from '#lab/soak/soak.ts'
import { renderSoak } from '#lab/soak/words.ts'
import { exitCodes } from '#protocol/journal.ts'
import { hypothesis } from '#protocol/runbook.ts'
import { mostSeed, someTimeText } from '#protocol/values.ts'
import { findDrill } from '#report/past-drill.ts'
import { many } from '#report/words.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { lockWorld } from '#world/holds/busy-lock.ts'
import { checkout } from '#world/host/checkout.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { topologyOptions } from '#world/topology-environment.ts'
import { drillProgress } from '../drill-progress.ts'
import { hostConfig, interruption, print, rateFrom, say, wholeNumber, worldOption, worldWords } from '../shared.ts'
import { addTopologyOptions, statedBy, topologyFrom, type TopologyOptions } from '../topology-options.ts'
import { addRecreateOption, type RecreateOptions, WorldKeeper } from '../world-keeper.ts'

interface SoakOptions extends RecreateOptions, TopologyOptions {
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

const drillsFolder = join(checkout, 'drills')

export function registerSoak(program: Command): void {
  const command = program
    .command('soak')
    .description('faults at random times for a long while; MTBF, MTTR and availability as clients saw them')
    .addOption(worldOption())
    .addOption(timeOption('--for', 'how long; injecting and healing come on top', '30m'))
    .addOption(timeOption('--mtbf', 'mean time from a heal to the next fault', '2m'))
    .addOption(timeOption('--mttr', 'mean time from a fault to its heal', '10s'))
    .option('--slo <percent>', `the availability that is promised (default: ${usualSlo * 100}%)`, sloFrom)
    .option(
      '--seed <number>',
      'what all draws follow from; drawn and told if absent',
      wholeNumber('--seed', 0, mostSeed),
    )
    .option('--rate <number>', 'operations per second: 50 or 50/s', rateFrom(1), usualRate)
    .addOption(new Option('--dry-run', 'print the runbook that would be run; needs no Docker').conflicts('json'))
    .option('--json', 'print soak.json on standard output')
    .addHelpText(
      'after',
      '\nExit code: 0; 1 a safety violation, or with --recompute a changed file; 2 something unknown, or interrupted; 3 usage or environment.\nAn error budget that is exceeded is told, and changes no exit code.',
    )
  addRecreateOption(addTopologyOptions(command))
  const ofRun = command.options.map((each) => each.attributeName()).filter((name) => !['slo', 'json'].includes(name))
  command
    .addOption(new Option('--recompute <drill>', "a past soak's figures again, from its files").conflicts(ofRun))
    .action((options: SoakOptions) =>
      options.recompute === undefined ? soak(options) : recompute(options.recompute, options),
    )
}

/** Its value is in milliseconds. */
function timeOption(name: string, description: string, usual: string): Option {
  const parse = (text: string): number => {
    const { data: ms = 0 } = someTimeText.safeParse(text)
    if (ms >= 1000) return ms
    throw new EnvironmentError(
      `${name}: expected a duration from 1s to 24h, such as ${usual}, saw ${JSON.stringify(text)}`,
    )
  }
  return new Option(`${name} <duration>`, description).argParser(parse).default(parse(usual), usual)
}

/** @throws EnvironmentError also for 100%, which has no budget to spend */
function sloFrom(text: string): number {
  const { data: share = 1 } = hypothesis.shape['success-rate'].safeParse(`>=${text}`)
  if (share < 1) return share
  throw new EnvironmentError(
    `--slo: expected a share above 0% and below 100%, such as 99.9%, saw ${JSON.stringify(text)}`,
  )
}

async function soak(options: SoakOptions): Promise<void> {
  const { for: forMs, mtbf: mtbfMs, mttr: mttrMs, rate, slo = usualSlo, world: name } = options
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 31)
  const topology = await topologyFrom(options)
  const loaded = drawSoak({ seed, forMs, mtbfMs, mttrMs, rate, topology, stated: await statedBy(options) })
  if (options.dryRun === true) return print(loaded.text)
  const command = `./firedrill soak --for ${forMs / 1000}s --mtbf ${mtbfMs / 1000}s --mttr ${mttrMs / 1000}s --rate ${rate} --seed ${seed}${topologyOptions(topology)}`
  const config = hostConfig()
  const interrupted = interruption('healing what the soak has broken, and telling what it has seen')
  const engine = await connectEngine(config, say)
  await using lock = await lockWorld({ docker: engine.docker, world: name, doing: `soak --seed ${seed}`, say })
  const signal = AbortSignal.any([interrupted, lock.lost])
  await using keeper = new WorldKeeper({ ...options, engine, config, name, signal: interrupted, lock })
  const world = await keeper.ready(topology, signal, loaded.runbook)
  const faults = loaded.runbook.method.filter(({ fault }) => fault !== undefined)
  say(`${many(faults.length, 'fault')} to come in world ${name}; the same again: ${command}`)
  const { folder } = await runDrill({
    world,
    loaded,
    drillsFolder,
    seed,
    command,
    progress: drillProgress,
    approve: () => Promise.resolve(false),
    signal,
    lost: lock.lost,
  })
  conclude(await keepSoak(folder, loaded, slo), options)
  say(`report: ${join(folder, 'report.html')}`)
  say(`world ${name} is left up; remove it: ./firedrill down${worldWords(name)}`)
}

async function recompute(drill: string, options: SoakOptions): Promise<void> {
  const { soak: again, changed } = await recomputeSoak(await findDrill(drillsFolder, drill), options.slo)
  conclude(again, options)
  for (const line of changed) say(line)
  if (changed.length > 0) process.exitCode = exitCodes.fail
}

function conclude(result: Soak, { json }: SoakOptions): void {
  print(json === true ? soakText(result) : renderSoak(result))
  process.exitCode = exitCodes[result.verdict]
}

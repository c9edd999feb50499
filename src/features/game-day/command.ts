import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { type Command, Option } from 'commander'
import type { DrillResult } from '#run/run-drill.ts'
import { type GameDaySettings, loadGameDay } from './runbook.ts'
import { inheritSettings, loadTopology } from '#plan/topology/topology-file.ts'
import { openEndedLimitMs } from '#plan/load/operation-limit.ts'
import { activatingOption } from '#plan/runbook/implied-settings.ts'
import type { LoadedRunbook } from '#plan/runbook/validate.ts'
import type { InteractiveState } from '#schema/world/interactive-drill.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { maxSeed } from '#schema/values.ts'
import { EnvironmentError, refuseWithoutContainers } from '#util/errors.ts'
import { worldLabel } from '#world/docker/world-containers.ts'
import { listSteps } from '#world/host/progress.ts'
import { firedrill } from '#world/host/checkout.ts'
import { drillProgress } from '#cli/output/drill-progress.ts'
import { checkStackOfBuiltIns } from '#cli/target/intended-stack.ts'
import { addOutputOptions, type OutputOptions, prepareOutput } from '#cli/options/output-options.ts'
import { commandOf, rateOption, type RunSettings, settingsOf } from '#cli/options/run-settings.ts'
import {
  createInterruptSignal,
  durationParser,
  formatWorldFlag,
  parseSeed,
  printNotice,
  worldOption,
} from '#cli/shared.ts'
import { canPrompt, promptYesNo } from '#cli/output/prompt.ts'
import { addTopologyFile, runbookSettingOption } from '#cli/options/topology-options.ts'
import { addRecreateOption, type RecreateOptions, WorldManager } from '#cli/target/world-manager.ts'
import { describeGameDay, printGameDayResult, registerControls } from './controls.ts'
import { findInheritedTopology } from '#cli/commands/run.ts'

interface GameDayOptions extends RunSettings, OutputOptions, RecreateOptions {
  readonly world: string
  readonly for: number
  readonly blind?: true
  readonly secondRegion?: true
  readonly seed?: number
  readonly operator?: string
}

const hourMs = 3_600_000
/** The range of `--for`. */
const timeLimit = { minMs: 10_000, maxMs: 8 * hourMs }

export function registerGameDay(program: Command): void {
  const command = program
    .command('gameday')
    .description('run a drill step by step, from the browser or the command line')
    .helpCommand(false)
    .addOption(worldOption())
    .addOption(
      new Option('--for <time>', 'finish automatically after this time')
        .argParser(parseTimeLimit)
        .default(hourMs, '60m'),
    )
    .option('--blind', 'inject a hidden fault for your team to find and repair')
    .option('--second-region', 'give your app a generated second region, to fail over to')
    .option('--allow-exec', 'allow the commands of the recovery plan on this machine')
    .addOption(runbookSettingOption())
    .addOption(rateOption())
    .option('--seed <number>', 'random seed (default: generated)', parseSeed)
    .option('--operator <name>', 'name in the test record (default: your login name)')
  addRecreateOption(addTopologyFile(addOutputOptions(command))).action(start)
  registerControls(command)
}

function parseTimeLimit(text: string): number {
  const ms = durationParser('--for')(text)
  if (ms >= timeLimit.minMs && ms <= timeLimit.maxMs) return ms
  throw new EnvironmentError(`--for must be from 10s to 8h, not ${JSON.stringify(text)}`)
}

async function start(options: GameDayOptions): Promise<void> {
  using _steps = options.verbose && listSteps()
  const set = settingsOf(options)
  const misplaced = set.find((setting) => /^(method|cases|rollback)\b/.test(setting))
  if (misplaced !== undefined)
    throw new EnvironmentError(
      `a game day has no planned steps that --set could change; use ${firedrill} run for a runbook`,
    )
  const present = await findInheritedTopology(options)
  const inherited = present === null ? undefined : inheritSettings({}, present)
  const topology = options.topology === undefined ? inherited : await loadTopology(options.topology)
  if (topology?.['hasNoContainers']) refuseWithoutContainers('gameday')
  if (options.secondRegion && topology?.['stack'] !== 'compose')
    throw new EnvironmentError(`--second-region needs an app; run ${firedrill} init beside your compose file`)
  const settings = {
    topology,
    set: options.secondRegion ? [activatingOption('second-region'), ...set] : set,
    rate: options.rate,
    durationMs: options.for,
    allowExec: options.allowExec,
  }
  const loaded = await loadGameDay(settings)
  checkStackOfBuiltIns([loaded], options, present)
  const durationMs = Math.min(options.for, openEndedLimitMs(loaded.runbook.load))
  if (durationMs < options.for)
    printNotice(
      `at ${loaded.runbook.load.rate}/s, Node's memory limits this game day to ${durationMs / 60_000} min; lower --rate for a longer one`,
    )
  await prepareOutput(options)
  await printGameDayResult(await conduct(loaded, { ...settings, durationMs }, options), options)
}

/** Asks about a manual step of the recovery plan. Without a terminal, only the dashboard can answer. */
async function confirmStep(instruction: string, signal: AbortSignal): Promise<boolean> {
  if (canPrompt()) return promptYesNo(`${instruction} Confirm?`, signal)
  printNotice(`confirm this step in the dashboard: ${instruction}`)
  await once(signal, 'abort')
  throw signal.reason
}

async function conduct(
  loaded: LoadedRunbook,
  settings: GameDaySettings,
  options: GameDayOptions,
): Promise<DrillResult> {
  // Import these modules only here, because subcommands such as `gameday status` do not need them.
  const { GameDay } = await import('./session.ts')
  const { BlindExercise } = await import('./blind/exercise.ts')
  const { listenForSteps } = await import('./listener.ts')
  const seed = options.seed ?? randomInt(maxSeed)
  const blind = options.blind && new BlindExercise(drillProgress, { seed, durationMs: settings.durationMs })
  const gameDay = new GameDay({
    ...settings,
    blind,
    onOpen: (state) => announce(state, options.world, loaded.runbook),
    replayCommand: (file, runbook) => commandOf({ ...loaded, file, runbook }, replaySettings(options, runbook), seed),
  })
  const starting = new AbortController()
  const interrupted = createInterruptSignal('finishing the game day')
  interrupted.addEventListener('abort', () =>
    gameDay.hasOpened ? gameDay.finish() : starting.abort(interrupted.reason),
  )

  await using resources = new AsyncDisposableStack()
  const opening = { ...options, interrupted: starting.signal, doing: 'gameday', purpose: 'drill' } as const
  const manager = resources.use(await WorldManager.open(opening))
  resources.use(await listenForSteps(options.world, gameDay))
  resources.defer(() =>
    gameDay.close({ outcome: 'failed', message: 'the game day ended without a verdict; see its output' }),
  )
  const { out: drillsFolder, operator } = options
  const result = await manager.drill(
    { loaded, seed, drillsFolder, operator, approve: confirmStep, stepProvider: gameDay },
    blind?.progress,
  )
  gameDay.close({ outcome: 'done', message: `the verdict is ${result.journal.verdict}` })
  return result
}

/**
 * The options for the `run` command that replays a game day. It drops `--rate`, because the saved runbook states the
 * rate. It also drops each `--set` of an objective that the steps did not exercise, which `run` would refuse.
 */
function replaySettings({ rate: _rate, ...options }: RunSettings, { objectiveSources = [] }: Runbook): RunSettings {
  const unused = objectiveSources.filter(({ status }) => status === 'not-applicable')
  const isUsed = (setting: string): boolean => unused.every(({ name }) => !setting.startsWith(`objectives.${name}=`))
  return { ...options, set: options.set.filter(isUsed) }
}

function announce(state: InteractiveState, world: string, { topology }: Runbook): void {
  for (const line of describeGameDay(state)) printNotice(line)
  if (state.isBlind) {
    printNotice('a hidden fault will begin at a random time; find it and repair it with your own tools')
    const docker = topology.hosts === undefined ? 'docker' : 'docker --context HOST'
    printNotice(`containers: ${docker} ps --all --filter label=${worldLabel}=${world}`)
    printNotice(
      `record your progress in the dashboard, or with ${firedrill} gameday notice|suspect${formatWorldFlag(world)}`,
    )
  } else printNotice(`inject a fault in the dashboard, or with ${firedrill} fault inject${formatWorldFlag(world)}`)
  printNotice('press Ctrl-C to finish and get the verdict')
}

import { existsSync } from 'node:fs'
import { realpath } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { type Command, Option } from 'commander'
import type { DrillResult } from '#run/run-drill.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { describeExcessLoad, openEndedLimitMs } from '#plan/load/operation-limit.ts'
import { byDefault, sourceOf, statementsIn } from '#plan/runbook/limits.ts'
import { requireGuarded } from '#databases/registry.ts'
import { parseDatabaseUrl } from '#databases/url.ts'
import { defaultMaxRate, externalSystem, localArea } from '../stack/topology.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { type Runbook, runbook as runbookSchema } from '#schema/runbook/runbook.ts'
import { maxDrillMs } from '#schema/values.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { NewerRelease } from '#util/stored-file.ts'
import { defineExternal, type ExternalDefinition } from '../stack/definition.ts'
import { watchPlan } from './plan.ts'
import { type ProcessLock, tryLock } from '#world/host/process-lock.ts'
import { firedrill, launcher } from '#world/host/checkout.ts'
import { drillProgress } from '#cli/output/drill-progress.ts'
import { ExternalRun } from '../external-run.ts'
import { outOption, type OutOptions, requireWritableOut } from '#cli/options/out-option.ts'
import { writeJunitError } from '#cli/output/output-file.ts'
import { finishCommand, readRunEntry } from '../run-ledger.ts'
import {
  createInterruptSignal,
  durationParser,
  integerParser,
  print,
  printNotice,
  quoteLogsOption,
  rateParser,
  readInput,
} from '#cli/shared.ts'
import { storesRead } from '#judge/rules/validity.ts'

interface Options extends OutOptions {
  readonly yes?: true
  readonly dryRun?: true
  readonly printSetup?: true
  readonly readOnly?: true
  readonly rate?: number
  readonly maxRate?: number
  readonly for?: number
  readonly rto?: number
  readonly rpo?: number
  readonly environment?: string
  readonly operator?: string
  readonly finish?: string
  readonly junit?: string
  readonly quoteLogs?: true
}

/** The default rate in operations per second, at which an outage is noticed within 50 ms. */
const defaultRate = 20
/** After Ctrl-C, the load continues for at most this long to confirm a recovery. */
const steadyWithinMs = 10_000
/** A watch ends a minute before its load would. */
const maxWatchMs = maxDrillMs - 60_000

export function registerWatch(program: Command): void {
  const settings = ['dryRun', 'readOnly', 'rate', 'for', 'rto', 'rpo', 'environment', 'operator']
  program
    .command('watch')
    .description('measure a real failover from this machine, without Docker')
    .argument('<url>', 'database URL, or an HTTP URL whose availability is checked')
    .option('--yes', 'write without asking for confirmation')
    .option('--dry-run', 'inspect the database and show what a watch would do, without writing')
    .addOption(
      new Option('--print-setup', 'print the statements that prepare an account with row access only').conflicts([
        'readOnly',
        'dryRun',
        'finish',
      ]),
    )
    .option('--read-only', 'write nothing, and measure availability only')
    .option('--rate <number>', `operations per second (default: ${defaultRate})`, rateParser(1))
    .option(
      '--max-rate <number>',
      `limit for all requests per second (default: ${defaultMaxRate}, or twice the rate)`,
      integerParser('--max-rate', 1, 10_000),
    )
    .option('--for <time>', 'end after this time instead of at Ctrl-C', durationParser('--for'))
    .option('--rto <time>', 'fail if an outage is longer', durationParser('--rto'))
    .option('--rpo <time>', 'fail if the lost writes span more time (default: 0s)', durationParser('--rpo'))
    .option('--environment <name>', 'label in the test record, such as production')
    .option('--operator <name>', 'name in the test record (default: your login name)')
    .addOption(new Option('--finish <folder>', 'verify, report and clean up an unfinished watch').conflicts(settings))
    .option('--junit <file>', 'write a JUnit file')
    .addOption(quoteLogsOption())
    .addOption(outOption())
    .option('--json', 'print the journal as JSON')
    .addHelpText('after', '\nExit codes: 0 pass, 1 fail, 2 unknown or no outage, 3 usage or environment error.')
    .action(async (url: string, options: Options) => {
      // Removes the URL's password from the process list.
      process.title = 'firedrill watch'
      if (options.printSetup) return printSetup(url)
      if (options.junit !== undefined && !options.dryRun)
        await writeJunitError(options.junit, 'firedrill did not finish')
      await (options.finish === undefined ? watch(url, options) : resume(url, options.finish, options))
    })
}

async function printSetup(text: string): Promise<void> {
  const url = readInput('', () => parseDatabaseUrl(text))
  const guarded = await readInput('', () => requireGuarded(url)).load()
  print(readInput('', () => guarded.setupStatements(url)).join('\n'))
}

/** Identifies the database without its credentials. */
function targetOf({ topology, driver }: ExternalDefinition): string {
  const hosts = topology.endpoints.join()
  if (driver.kind !== 'url') return hosts
  const { path, parameters } = parseDatabaseUrl(driver.url)
  return 'schema' in parameters ? `${hosts}/${path}?schema=${parameters['schema']}` : `${hosts}/${path}`
}

/** @throws EnvironmentError if the options contradict each other */
function runbookOf(definition: ExternalDefinition, options: Options): Runbook {
  const [{ topology }, target] = [definition, targetOf(definition)]
  const { maxLoad } = topology.rateLimit
  const { isReadOnly } = topology.external
  const { rate = Math.min(defaultRate, Math.floor(maxLoad)), rto, rpo = isReadOnly ? undefined : 0 } = options
  const hold = options.for ?? Math.min(maxWatchMs, openEndedLimitMs({ rate }))
  if (rate > maxLoad) throw new EnvironmentError(`--max-rate allows a --rate of ${maxLoad}; change one of them`)
  if (isReadOnly && rpo !== undefined)
    throw new EnvironmentError('--rpo needs writes, but this watch only reads; remove it')
  if (hold > maxWatchMs) throw new EnvironmentError(`a watch can last ${maxWatchMs / 60_000} min; lower --for`)
  const excess = describeExcessLoad({ rate }, hold, 'Lower --for or --rate')
  if (excess !== null) throw new EnvironmentError(excess)
  const fixed = runbookSchema.parse({
    title: 'Watch',
    parameters: { target },
    load: { rate: `${rate}/s`, reads: Number(isReadOnly), from: [localArea] },
    'steady-state-hypothesis': { 'success-rate': '>= 99%', p99: '<= 1s' },
    method: [{ hold: `${hold}ms` }],
  })
  const objectives = { rto, rpo }
  const objectiveSources = statementsIn({ objectives }, ([, name]) =>
    Object.hasOwn(options, name!) ? { kind: 'option', source: `--${name}` } : byDefault(),
  ).map((statement) => sourceOf(statement, 'applied'))
  return { ...fixed, title: `Watch of ${target}`, topology, objectives, objectiveSources, ...watchPlan }
}

/** The command line for the report, without the URL. */
function commandOf({ load, objectives }: Runbook): readonly string[] {
  const words = [launcher, 'watch', 'URL', '--rate', `${load.rate}`]
  if (load.reads === 1) words.push('--read-only')
  for (const name of ['rto', 'rpo'] as const)
    if (objectives[name] !== undefined) words.push(`--${name}`, `${objectives[name] / 1000}s`)
  return words
}

async function lockFolder(folder: string): Promise<ProcessLock> {
  const attempt = await tryLock(join(folder, 'watch.lock'), 'watch')
  if (attempt.taken) return attempt.lock
  throw new EnvironmentError(`process ${attempt.holder.pid} is still writing to ${folder}; end it with Ctrl-C`)
}

async function watch(url: string, options: Options): Promise<void> {
  const { rate = 0, maxRate = Math.max(defaultMaxRate, 2 * rate), readOnly, environment, operator } = options
  const definition = readInput('', () =>
    defineExternal(url, {
      'max-rate': maxRate,
      'read-only': readOnly,
      environment,
      within: { steady: steadyWithinMs },
    }),
  )
  const runbook = runbookOf(definition, options)
  const signal = createInterruptSignal('ending the watch')
  const opening = [definition, runbook.load.rate, { ...options, interrupted: signal }] as const
  if (options.dryRun) return (await ExternalRun.inspect(...opening))[Symbol.asyncDispose]()
  requireWritableOut(options)
  await using run = await ExternalRun.start(...opening)
  const { runCases } = await import('#run/run-cases.ts')
  const { WatchScreen } = await import('./screen.ts')
  await using resources = new AsyncDisposableStack()
  let resumable: string | undefined
  const screen = new WatchScreen(async (folder) => {
    resources.use(await lockFolder(folder))
    run.keepDataFor(resolve(folder))
    resumable = folder
    printNotice(
      `watching until Ctrl-C, for at most ${Math.ceil(runbook.method[0]!.hold! / 60_000)} min. If this process is killed, run: ${finishCommand(folder)}`,
    )
  })
  // Until the load runs, Ctrl-C cancels the watch instead of finishing it.
  const cancelling = new AbortController()
  signal.addEventListener('abort', () => resumable ?? cancelling.abort(signal.reason))
  const result = await runCases({
    world: run.world,
    loaded: { name: 'watch', file: 'watch', runbook },
    drillsFolder: options.out,
    seed: 1,
    command: commandOf(runbook),
    progress: screen.progress,
    approve: null,
    operator,
    signal: AbortSignal.any([cancelling.signal, run.agentExited]),
    finish: signal,
  }).catch((error: unknown) => {
    if (resumable === undefined) throw error
    throw new EnvironmentError(
      `the watch failed (${messageOf(error)}); to report what it recorded, run: ${finishCommand(resumable)}`,
      { cause: error },
    )
  })
  await conclude(run, result, options)
}

/** Whether the final read is complete, or the watch wrote nothing. The test data is then no longer needed. */
function isVerified(journal: Journal): boolean {
  return journal.stack.isAvailabilityOnly ?? resultOf(journal, storesRead.id).status === 'pass'
}

/** @throws EnvironmentError unless the folder is that of a watch */
async function readWatch(folder: string): Promise<DrillRecord> {
  const { readCheckpoint } = await import('./checkpoints.ts')
  try {
    return await readCheckpoint(folder)
  } catch (error) {
    if (error instanceof NewerRelease) throw error
    throw new EnvironmentError(
      `${folder} has no record of a watch (${messageOf(error)}); use the folder that the watch printed`,
      { cause: error },
    )
  }
}

async function resume(url: string, stated: string, options: Options): Promise<void> {
  const { runbook, world } = await readWatch(stated)
  const folder = await realpath(stated)
  await using _lock = await lockFolder(folder)
  if ((await readRunEntry(world))?.isRemoved)
    throw new EnvironmentError(
      `${firedrill} cleanup has removed the data of this watch, so its writes cannot be verified`,
    )
  const { rateLimit, external, environmentName: environment } = externalSystem.parse(runbook.topology)
  const settings = { 'max-rate': options.maxRate ?? rateLimit.maxRate, 'read-only': external.isReadOnly, environment }
  const definition = readInput('', () => defineExternal(url, settings))
  await using run = await ExternalRun.connect(definition, world)
  const { readJournal } = await import('#report/stored/past-drill.ts')
  const earlier = existsSync(join(folder, 'manifest.json')) ? await readJournal(folder) : null
  // Reuse an earlier verified result. Its test data may be gone by now, so a new read would report false losses.
  if (earlier !== null && isVerified(earlier)) return await conclude(run, { journal: earlier, folder }, options)

  const { reportRecord, resumeRecord } = await import('./checkpoints.ts')
  const record = await resumeRecord(run.world, folder, drillProgress)
  if (targetOf(definition) !== runbook.parameters['target'] && record.finalReads.primary?.keys.size === 0)
    throw new EnvironmentError(
      `this database has none of the keys of ${record.drill}. Either it lost them all, or it is another database; check the URL`,
    )
  const journal = await drillProgress.step('Write the report', () => reportRecord(run.world, folder, record))
  await conclude(run, { journal, folder }, options)
}

async function conclude(run: ExternalRun, result: DrillResult, options: Options): Promise<void> {
  if (isVerified(result.journal)) run.removeDataAtEnd()
  const { printResult } = await import('#cli/commands/run.ts')
  await printResult(result, options)
  if (run.keepsData)
    printNotice(
      `the writes could not be verified, so the test data was kept. Once the database has one reachable primary, run: ${finishCommand(result.folder)}`,
    )
}

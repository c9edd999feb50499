// Runs groups of test files in sequence with Node's test runner, and reports them as a single run.
import { appendFile, mkdtemp, mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { run as runFiles } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { printNotice, printProgress, showStep } from '#world/host/progress.ts'
import { notProductCode } from './coverage.ts'
import { formatCounts, Tally } from './tally.ts'

export interface TestGroup {
  readonly name: string
  readonly files: readonly string[]
  /** Number of files that run concurrently. */
  readonly concurrency: number
  /** Run the files of each batch in one process: loading modules costs more than most unit tests do. */
  readonly batched?: boolean
  /** Print the line coverage of the product code. */
  readonly coverage?: boolean
  /** Work that starts with the group and never rejects. The next group waits for it. */
  readonly beside?: () => Promise<unknown>
  /** Run a batched group at the lowest priority, beside the next groups. Its results are logged after theirs. */
  readonly inBackground?: boolean
  /** Wait for the groups in the background first. */
  readonly needsIdleMachine?: boolean
}

/** Timeout per test file, about three times the duration of the suite's slowest file. */
export const fileLimitsMs = { ci: 15 * 60_000, long: 45 * 60_000 }

export interface RunnerOptions {
  /** The folder to which the paths of the test files are relative. */
  readonly cwd: string
  /** Receives all output of the tests. An existing file is replaced. */
  readonly logFile: string
  /** Stops the running files and skips the rest. */
  readonly signal?: AbortSignal | undefined
  readonly fileLimitMs: number
  /** A test that has not started this long after the start of its file is skipped. */
  readonly startWithinMs?: number | undefined
  /** Run ID, included in the names of the test worlds (test/rigs/world-name.ts). */
  readonly run?: string
  readonly isShard?: boolean
  /** Cleans up the resources that the files of a group shared. */
  readonly afterGroup?: () => Promise<void>
  /** A file in which consecutive runs add up their results, so that the last one prints the totals of all. */
  readonly totalsFile?: string | undefined
}

/**
 * Shows the progress of each group, and writes all output of the tests to the log.
 * @returns whether every test passed. The last lines on standard output are the failures, and the totals of all groups.
 */
export async function runTestGroups(groups: readonly TestGroup[], options: RunnerOptions): Promise<boolean> {
  const { cwd, logFile, signal, fileLimitMs, totalsFile, run = '0000', isShard = false } = options
  const tally = new Tally(cwd, totalsFile)
  const env = {
    ...loadHostConfig().environment,
    FIREDRILL_TESTS_SINCE: new Date().toISOString(),
    FIREDRILL_TEST_FILE_LIMIT_MS: String(fileLimitMs),
    FIREDRILL_TEST_START_WITHIN_MS: String(options.startWithinMs ?? ''),
    FIREDRILL_TESTS_RUN: run,
    FIREDRILL_TESTS_SHARDED: String(isShard),
  }
  const execArgv = ['--import', new URL('./file-limit.ts', import.meta.url).href]
  if (options.startWithinMs !== undefined)
    execArgv.push('--import', new URL('./skip-late-tests.ts', import.meta.url).href)
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'firedrill-tests-'))
  await writeFile(logFile, '')
  printNotice(`the whole log is written to ${relative(process.cwd(), logFile)}`)

  /** Starts a group. The returned function logs its results as they arrive, and resolves when the group has ended. */
  const start = async (group: TestGroup): Promise<() => Promise<void>> => {
    const { name, concurrency, coverage = false } = group
    const files = group.batched === true ? await writeBatches(group, scratch.path) : group.files
    const coverageExcludeGlobs = notProductCode
    const events = runFiles({ files, concurrency, cwd, env, execArgv, signal, coverage, coverageExcludeGlobs })
    return async () => {
      const result = await showStep(name, (note) => tally.log(group, events, logFile, note))
      printProgress(
        `${result.hasPassed ? '✔' : '✖'} ${name}: ${formatCounts(result)} in ${result.seconds.toFixed(0)} s`,
      )
    }
  }

  const background: (() => Promise<void>)[] = []
  for (const group of groups) {
    if (group.needsIdleMachine === true) for (const finish of background.splice(0)) await finish()
    if (signal?.aborted === true) break
    if (group.files.length === 0) await group.beside?.()
    else if (group.inBackground === true) background.push(await start(group))
    else {
      const finish = await start(group)
      await Promise.all([finish(), group.beside?.()])
      await options.afterGroup?.()
    }
  }
  for (const finish of background) await finish()

  const summary = tally.finish().join('\n')
  await appendFile(logFile, ['slowest files:', ...tally.slowestFiles(), summary, ''].join('\n'))
  console.log(summary)
  return tally.hasPassed && signal?.aborted !== true
}

/**
 * The files that share a process; the first match counts. Each process spends seconds on loading and optimizing the same
 * modules, so there are few. The longest start first, so that they all finish at about the same time.
 */
const batchPatterns = [
  /^test\/simulate\//,
  /^src\/features\//,
  /^test\/corpus\//,
  /^src\/run\//,
  /^(chaos|src\/(containers|databases|drivers|observe|schema|util|world))\//,
  /^src\/(judge|explain)\//,
  /^test\//,
  /^src\/(cli|compose)\//,
  /^(shipped-stacks|services|orchestrator)\//,
  /^src\/plan\//,
  /^/,
]
const batchOf = (file: string): number => batchPatterns.findIndex((pattern) => pattern.test(file))

/** Writes one entry module per batch into `scratch`, because Node's runner starts a process per file. Returns their paths. */
async function writeBatches({ files, inBackground }: TestGroup, scratch: string): Promise<readonly string[]> {
  const target = await mkdtemp(join(scratch, 'group-'))
  const prelude = inBackground === true ? "process.getBuiltinModule('os').setPriority(19)\n" : ''
  const loader = JSON.stringify(new URL('./run-batch.ts', import.meta.url))
  const inOrder = files.toSorted((left, right) => batchOf(left) - batchOf(right))
  const batches = [...Map.groupBy(inOrder, batchOf).values()].map(async (batch) => {
    const entry = join(target, `batch-from-${batch[0]!.replaceAll('/', '-')}.mjs`)
    await writeFile(entry, `import { runBatch } from ${loader}\n${prelude}await runBatch(${JSON.stringify(batch)})\n`)
    return entry
  })
  return Promise.all(batches)
}

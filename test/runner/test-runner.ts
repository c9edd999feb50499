// Runs groups of test files in sequence with Node's test runner, and reports them as a single run.
import { once } from 'node:events'
import { mkdtemp, mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { run as runFiles } from 'node:test'
import { spec, type TestEvent } from 'node:test/reporters'
import { loadHostConfig } from '#util/config.ts'
import { notProductCode } from './coverage.ts'
import { Tally } from './tally.ts'

export interface TestGroup {
  readonly name: string
  readonly files: readonly string[]
  /** Number of files that run concurrently. */
  readonly concurrency: number
  /** Run the files of each batch in one process: loading modules costs more than most unit tests do. */
  readonly batched?: boolean
  /** Print the line coverage of the product code. */
  readonly coverage?: boolean
  /** Work that starts with the group and never rejects. It may use the terminal, so results are printed after it ends. */
  readonly beside?: () => Promise<unknown>
  /** Run a batched group at the lowest priority, beside the next groups. Its results are printed after theirs. */
  readonly inBackground?: boolean
  /** Wait for the groups in the background first. */
  readonly needsIdleMachine?: boolean
}

/** Timeout per test file, about three times the duration of the suite's slowest file. */
export const fileLimitsMs = { ci: 15 * 60_000, long: 45 * 60_000 }

export interface RunnerOptions {
  /** Stops the running files and skips the rest. */
  readonly signal?: AbortSignal | undefined
  readonly fileLimitMs?: number
  /** Run ID, included in the names of the test worlds (test/rigs/world-name.ts). */
  readonly run?: string
  readonly isShard?: boolean
  /** Cleans up the resources that the files of a group shared. */
  readonly afterGroup?: () => Promise<void>
  /** A file in which consecutive runs add up their results, so that the last one prints the totals of all. */
  readonly totalsFile?: string | undefined
}

/** @returns whether every test passed. The output's last lines are the totals of all groups, and the failures. */
export async function runTestGroups(
  groups: readonly TestGroup[],
  cwd: string,
  {
    signal,
    fileLimitMs = fileLimitsMs.ci,
    run = '0000',
    isShard = false,
    afterGroup = async () => {},
    totalsFile,
  }: RunnerOptions = {},
): Promise<boolean> {
  const tally = new Tally(cwd, totalsFile)
  const options = { cwd, signal, fileLimitMs, run, isShard, afterGroup, totalsFile }
  const output = Readable.from(eventsOf(groups, options, tally)).pipe(new spec())
  output.pipe(process.stdout, { end: false })
  await once(output, 'end')
  return tally.hasPassed && signal?.aborted !== true
}

async function* eventsOf(
  groups: readonly TestGroup[],
  { cwd, signal, fileLimitMs, run, isShard, afterGroup }: Required<RunnerOptions> & { readonly cwd: string },
  tally: Tally,
): AsyncGenerator<TestEvent> {
  const env = {
    ...loadHostConfig().environment,
    FIREDRILL_TESTS_SINCE: new Date().toISOString(),
    FIREDRILL_TEST_FILE_LIMIT_MS: String(fileLimitMs),
    FIREDRILL_TESTS_RUN: run,
    FIREDRILL_TESTS_SHARDED: String(isShard),
  }
  const execArgv = ['--import', new URL('./file-limit.ts', import.meta.url).href]
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'firedrill-tests-'))
  const start = async (group: TestGroup): Promise<AsyncIterable<TestEvent>> => {
    const { concurrency, coverage = false } = group
    const files = group.batched === true ? await writeBatches(group, scratch.path) : group.files
    const options = { files, concurrency, cwd, env, execArgv, signal, coverage, coverageExcludeGlobs: notProductCode }
    return tally.count(group, runFiles(options))
  }
  const background: AsyncIterable<TestEvent>[] = []
  for (const group of groups) {
    if (group.needsIdleMachine === true) for (const events of background.splice(0)) yield* events
    if (signal?.aborted === true) break
    if (group.files.length === 0) {
      await group.beside?.()
      continue
    }
    const events = await start(group)
    if (group.inBackground === true) {
      background.push(events)
      continue
    }
    await group.beside?.()
    yield* events
    await afterGroup()
  }
  for (const events of background) yield* events
  yield* tally.finish()
}

/** Batches by the folders of the root and of src/, except that the judge and the stacks are split by area, and the simulator runs apart. */
function batchOf(file: string): string {
  const [folder = ''] =
    /^test\/simulate|^(?:src\/(?:judge\/|stacks\/)?|shipped-stacks\/(?:reference\/)?)?[^/]+/.exec(dirname(file)) ?? []
  return folder.replaceAll('/', '-')
}

/** Writes one entry module per batch into `scratch`, because Node's runner starts a process per file. Returns their paths. */
async function writeBatches({ files, inBackground }: TestGroup, scratch: string): Promise<readonly string[]> {
  const target = await mkdtemp(join(scratch, 'group-'))
  const prelude = inBackground === true ? "process.getBuiltinModule('os').setPriority(19)\n" : ''
  const loader = JSON.stringify(new URL('./run-batch.ts', import.meta.url))
  const batches = [...Map.groupBy(files, batchOf)].map(async ([name, batch]) => {
    const entry = join(target, `${name}.mjs`)
    await writeFile(entry, `import { runBatch } from ${loader}\n${prelude}await runBatch(${JSON.stringify(batch)})\n`)
    return entry
  })
  return Promise.all(batches)
}

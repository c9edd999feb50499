// Runs groups of test files in sequence with Node's test runner, and reports them as a single run.
import { once } from 'node:events'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { Readable } from 'node:stream'
import { run as runFiles } from 'node:test'
import { spec, type TestEvent } from 'node:test/reporters'
import { loadHostConfig } from '#util/config.ts'
import { messageOf } from '#util/errors.ts'
import { notProductCode, summarizeCoverage } from './coverage.ts'

export interface TestGroup {
  readonly files: readonly string[]
  /** Number of files that run concurrently. */
  readonly concurrency: number
  /** Run the files of each batch in one process: loading modules costs more than most unit tests do. */
  readonly batched?: boolean
  /** Print the line coverage of the product code. */
  readonly coverage?: boolean
  /** Work that starts with the group and never rejects. It may use the terminal, so results are printed after it ends. */
  readonly beside?: () => Promise<unknown>
}

const shownSlowFiles = 10
/** Characters kept at each end of a long failure message. The end matters because commands print their error last. */
const reasonEdgeLength = 400
/** Timeout per test file, about three times the duration of the slowest file. */
const fileTimeoutMs = 15 * 60_000
/** Matches the totals that the runner prints after each group. */
const total = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)$/

export interface RunnerOptions {
  /** Stops the running files and skips the rest. */
  readonly signal?: AbortSignal | undefined
  readonly fileLimitMs?: number
  /** Run ID, included in the names of the test worlds (test/rigs/world-name.ts). */
  readonly run?: string
  readonly isShard?: boolean
  /** Cleans up the resources that the files of a group shared. */
  readonly afterGroup?: () => Promise<void>
}

/** @returns whether every test passed. The output's last lines are the totals of all groups, and the failures. */
export async function runTestGroups(
  groups: readonly TestGroup[],
  cwd: string,
  {
    signal,
    fileLimitMs = fileTimeoutMs,
    run = '0000',
    isShard = false,
    afterGroup = async () => {},
  }: RunnerOptions = {},
): Promise<boolean> {
  const outcome = { passed: true }
  const output = Readable.from(eventsOf(groups, { cwd, signal, fileLimitMs, run, isShard, afterGroup }, outcome)).pipe(
    new spec(),
  )
  output.pipe(process.stdout, { end: false })
  await once(output, 'end')
  return outcome.passed
}

async function* eventsOf(
  groups: readonly TestGroup[],
  { cwd, signal, fileLimitMs, run, isShard, afterGroup }: Required<RunnerOptions> & { readonly cwd: string },
  outcome: { passed: boolean },
): AsyncGenerator<TestEvent> {
  const totals = new Map<string, number>()
  const seconds = new Map<string, number>()
  const failures: string[] = []
  const coverageLines: string[] = []
  const env = {
    ...loadHostConfig().environment,
    FIREDRILL_TESTS_SINCE: new Date().toISOString(),
    FIREDRILL_TEST_FILE_LIMIT_MS: String(fileLimitMs),
    FIREDRILL_TESTS_RUN: run,
    FIREDRILL_TESTS_SHARDED: String(isShard),
  }
  const execArgv = ['--import', new URL('../file-limit.ts', import.meta.url).href]
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'firedrill-tests-'))
  for (const { files, concurrency, beside, batched = false, coverage = false } of groups) {
    if (signal?.aborted === true) {
      outcome.passed = false
      break
    }
    if (files.length === 0) {
      await beside?.()
      continue
    }
    const entries = batched ? await writeBatches(files, scratch.path) : files
    const options = {
      files: entries,
      concurrency,
      cwd,
      env,
      execArgv,
      signal,
      coverage,
      coverageExcludeGlobs: notProductCode,
    }
    const events = runFiles(options) as AsyncIterable<TestEvent>
    await beside?.()
    for await (const event of events) {
      if (event.type === 'test:coverage') {
        coverageLines.push(...summarizeCoverage(event.data.summary.files, cwd))
        continue
      }
      if (event.type === 'test:summary') {
        const { success, file, duration_ms: tookMs } = event.data
        outcome.passed &&= success
        if (file !== undefined && !batched) seconds.set(relative(cwd, file), tookMs / 1000)
      }
      if (batched && event.type === 'test:complete' && files.includes(event.data.name))
        seconds.set(event.data.name, event.data.details.duration_ms / 1000)
      if (event.type === 'test:fail') failures.push(...failure(event.data, cwd))
      const [, name, count] = event.type === 'test:diagnostic' ? (total.exec(event.data.message) ?? []) : []
      if (name === undefined) yield event
      else totals.set(name, (totals.get(name) ?? 0) + Number(count))
    }
    await afterGroup()
  }
  // Print failures next to the totals, so that they appear in the tail of a CI log.
  for (const line of [...coverageLines, ...failures, ...slowest(seconds)]) yield diagnostic(line)
  for (const [name, count] of totals) yield diagnostic(`${name} ${count}`)
}

/** Batches by the folders of the root and of src/, except that the harness and the stacks are split by area, and the simulator runs apart. */
function batchOf(file: string): string {
  const [folder = ''] =
    /^test\/simulate|^(?:src\/(?:harness\/|stacks\/)?|shipped-stacks\/(?:reference\/)?)?[^/]+/.exec(dirname(file)) ?? []
  return folder.replaceAll('/', '-')
}

/** Writes one entry module per batch into `target`, because Node's runner starts a process per file. Returns their paths. */
function writeBatches(files: readonly string[], target: string): Promise<readonly string[]> {
  const loader = JSON.stringify(new URL('../run-batch.ts', import.meta.url))
  const batches = [...Map.groupBy(files, batchOf)].map(async ([name, batch]) => {
    const entry = join(target, `${name}.mjs`)
    await writeFile(entry, `import { runBatch } from ${loader}\nawait runBatch(${JSON.stringify(batch)})\n`)
    return entry
  })
  return Promise.all(batches)
}

/** Formats a test failure as one line. Skips suites, because their failed tests are reported individually. */
function failure({ name, file, details }: Extract<TestEvent, { type: 'test:fail' }>['data'], cwd: string): string[] {
  const { cause, failureType } = details.error as Error & { failureType?: string }
  if (failureType === 'subtestsFailed') return []
  const reason = messageOf(cause ?? details.error).replaceAll(/\s+/g, ' ')
  return [`failed: ${name} (${relative(cwd, file ?? '')}): ${shortened(reason)}`]
}

function shortened(reason: string): string {
  if (reason.length <= 2 * reasonEdgeLength) return reason
  return `${reason.slice(0, reasonEdgeLength)} [...] ${reason.slice(-reasonEdgeLength)}`
}

function slowest(seconds: ReadonlyMap<string, number>): readonly string[] {
  const shown = [...seconds].sort(([, left], [, right]) => right - left).slice(0, shownSlowFiles)
  return ['slowest files:', ...shown.map(([file, took]) => `${took.toFixed(1).padStart(7)} s  ${file}`)]
}

function diagnostic(message: string): TestEvent {
  return { type: 'test:diagnostic', data: { nesting: 0, message, level: 'info' } }
}

// Adds up the results of the groups of a test run, and of earlier runs that share its file.
import { createWriteStream, writeFileSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { spec, type TestEvent } from 'node:test/reporters'
import { messageOf } from '#util/errors.ts'
import { tryReadFile } from '#util/files.ts'
import { summarizeCoverage } from './coverage.ts'

interface Results {
  readonly totals: Record<string, number>
  readonly failures: string[]
}

interface CountedGroup {
  readonly files: readonly string[]
  readonly batched?: boolean
  readonly inBackground?: boolean
}

interface GroupResult {
  passed: number
  failed: number
  hasPassed: boolean
  seconds: number
}

/** Node's runner adds `exitCode` if the process of a test file has failed. */
type TestError = Error & { failureType?: string; exitCode?: number | null }
type Failure = Extract<TestEvent, { type: 'test:fail' }>['data']

const shownSlowFiles = 15
/** Characters kept at each end of a long failure message. The end matters because commands print their error last. */
const reasonEdgeLength = 600
/** Matches the totals that Node's runner prints after each group. */
const total = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)$/

export class Tally {
  /** Covers only this run. */
  hasPassed = true
  readonly #cwd: string
  readonly #file: string | undefined
  readonly #results: Results
  readonly #coverage: string[] = []
  readonly #timings: (readonly [file: string, seconds: number])[] = []
  /** The end of the standard error of each test process, by its absolute path. */
  readonly #stderr = new Map<string, string>()
  readonly #startedMs = performance.now()

  constructor(cwd: string, file: string | undefined) {
    this.#cwd = cwd
    this.#file = file
    const earlier = file && tryReadFile(file)
    this.#results = earlier ? (JSON.parse(earlier) as Results) : { totals: {}, failures: [] }
  }

  /**
   * Counts the results of a group, and appends them to a file in the format of Node's `spec` reporter.
   * @param onProgress receives the group's counts after each test
   */
  async log(
    group: CountedGroup,
    events: AsyncIterable<TestEvent>,
    logFile: string,
    onProgress: (counts: string) => void,
  ): Promise<GroupResult> {
    const result = { passed: 0, failed: 0, hasPassed: false, seconds: 0 }
    const counted = this.#count(group, events, result, onProgress)
    await pipeline(counted, new spec(), createWriteStream(logFile, { flags: 'a' }))
    this.hasPassed &&= result.hasPassed
    return result
  }

  /** Passes on the events of a group, except for its totals and coverage. */
  async *#count(
    group: CountedGroup,
    events: AsyncIterable<TestEvent>,
    result: GroupResult,
    onProgress: (counts: string) => void,
  ): AsyncGenerator<TestEvent> {
    const { totals, failures } = this.#results
    for await (const event of events) {
      if (event.type === 'test:coverage') {
        this.#coverage.push(...summarizeCoverage(event.data.summary.files, this.#cwd))
        continue
      }
      this.#timeFile(group, event)
      if (event.type === 'test:summary') {
        this.hasPassed &&= event.data.success
        // The group's summary follows those of its files.
        result.hasPassed = event.data.success
        result.seconds = event.data.duration_ms / 1000
      }
      if (event.type === 'test:stderr') this.#keepStderr(event.data.file, event.data.message)
      if (event.type === 'test:pass' && event.data.details.type !== 'suite') result.passed += 1
      // The failed tests of a suite are reported individually.
      if (event.type === 'test:fail' && (event.data.details.error as TestError).failureType !== 'subtestsFailed') {
        failures.push(this.#formatFailure(event.data))
        result.failed += 1
      }
      onProgress(formatCounts(result))
      const [, name, count] = event.type === 'test:diagnostic' ? (total.exec(event.data.message) ?? []) : []
      if (name === undefined) yield event
      else if (name !== 'duration_ms') totals[name] = (totals[name] ?? 0) + Number(count)
    }
  }

  slowestFiles(): readonly string[] {
    return this.#timings
      .toSorted(([, left], [, right]) => right - left)
      .slice(0, shownSlowFiles)
      .map(([file, seconds]) => `${seconds.toFixed(1).padStart(7)} s  ${file}`)
  }

  /** Saves the results, and returns the summary. Its failures are next to the totals, and so in the tail of a CI log. */
  finish(): readonly string[] {
    const { totals, failures } = this.#results
    // Groups can overlap, so this is not the sum of their times.
    totals['duration_ms'] = (totals['duration_ms'] ?? 0) + Math.round(performance.now() - this.#startedMs)
    if (this.#file !== undefined) writeFileSync(this.#file, JSON.stringify(this.#results))
    return [...this.#coverage, ...failures, ...Object.entries(totals).map(([name, count]) => `ℹ ${name} ${count}`)]
  }

  #timeFile({ batched, inBackground, files }: CountedGroup, { type, data }: TestEvent): void {
    // In the background, a file's time is mostly a wait for the CPU.
    if (inBackground) return
    if (batched && type === 'test:complete' && files.includes(data.name))
      this.#timings.push([data.name, data.details.duration_ms / 1000])
    if (!batched && type === 'test:summary' && data.file !== undefined)
      this.#timings.push([relative(this.#cwd, data.file), data.duration_ms / 1000])
  }

  #keepStderr(file: string, text: string): void {
    const path = resolve(this.#cwd, file)
    this.#stderr.set(path, `${this.#stderr.get(path) ?? ''}${text}`.slice(-reasonEdgeLength))
  }

  #formatFailure({ name, file = '', line, details }: Failure): string {
    const error = details.error as TestError
    const hasProcessDied = error.exitCode !== undefined
    const path = resolve(this.#cwd, hasProcessDied ? name : file)
    const output = hasProcessDied ? (this.#stderr.get(path) ?? '') : ''
    const reason = shortened(`${messageOf(error.cause ?? error)}\n${output}`.trim())
    return `\n✖ ${name} (${relative(this.#cwd, path)}:${line})\n${reason.replaceAll(/^(?=.)/gm, '    ')}\n`
  }
}

export function formatCounts({ passed, failed }: GroupResult): string {
  return failed === 0 ? `${passed} passed` : `${passed} passed, ${failed} failed`
}

function shortened(reason: string): string {
  if (reason.length <= 2 * reasonEdgeLength) return reason
  return `${reason.slice(0, reasonEdgeLength)} [...] ${reason.slice(-reasonEdgeLength)}`
}

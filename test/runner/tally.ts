// Adds up the results of the groups of a test run, and of earlier runs that share its file.
import { writeFileSync } from 'node:fs'
import { relative } from 'node:path'
import type { TestEvent } from 'node:test/reporters'
import { messageOf } from '#util/errors.ts'
import { tryReadFile } from '#util/files.ts'
import { summarizeCoverage } from './coverage.ts'

type Timing = readonly [name: string, seconds: number]

interface Results {
  readonly totals: Record<string, number>
  readonly failures: string[]
  readonly groups: Timing[]
  readonly files: Timing[]
}

interface CountedGroup {
  readonly name: string
  readonly files: readonly string[]
  readonly batched?: boolean
  readonly inBackground?: boolean
}

const shownSlowFiles = 15
/** Characters kept at each end of a long failure message. The end matters because commands print their error last. */
const reasonEdgeLength = 400
/** Matches the totals that Node's runner prints after each group. */
const total = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)$/

export class Tally {
  /** Covers only this run. */
  hasPassed = true
  readonly #cwd: string
  readonly #file: string | undefined
  readonly #results: Results
  readonly #coverage: string[] = []
  readonly #startedMs = performance.now()

  constructor(cwd: string, file: string | undefined) {
    this.#cwd = cwd
    this.#file = file
    const earlier = file && tryReadFile(file)
    this.#results = earlier ? (JSON.parse(earlier) as Results) : { totals: {}, failures: [], groups: [], files: [] }
  }

  /** Passes on the events of a group, except for its totals and coverage. */
  async *count(group: CountedGroup, events: AsyncIterable<TestEvent>): AsyncGenerator<TestEvent> {
    const { totals, failures, groups, files } = this.#results
    for await (const event of events) {
      if (event.type === 'test:coverage') {
        this.#coverage.push(...summarizeCoverage(event.data.summary.files, this.#cwd))
        continue
      }
      if (event.type === 'test:summary') {
        const { success, file, duration_ms: tookMs } = event.data
        this.hasPassed &&= success
        if (file === undefined)
          groups.push([group.name + (group.inBackground ? ', in the background' : ''), tookMs / 1000])
        else if (group.batched !== true) files.push([relative(this.#cwd, file), tookMs / 1000])
      }
      // In the background, a file's time is mostly a wait for the CPU.
      if (
        event.type === 'test:complete' &&
        group.batched &&
        !group.inBackground &&
        group.files.includes(event.data.name)
      )
        files.push([event.data.name, event.data.details.duration_ms / 1000])
      if (event.type === 'test:fail') failures.push(...formatFailure(event.data, this.#cwd))
      const [, name, count] = event.type === 'test:diagnostic' ? (total.exec(event.data.message) ?? []) : []
      if (name === undefined) yield event
      else if (name !== 'duration_ms') totals[name] = (totals[name] ?? 0) + Number(count)
    }
  }

  /** Saves the results, and returns the summary. Its failures are next to the totals, and so in the tail of a CI log. */
  finish(): readonly TestEvent[] {
    const { totals, failures, groups, files } = this.#results
    // Groups can overlap, so this is not the sum of their times.
    totals['duration_ms'] = (totals['duration_ms'] ?? 0) + Math.round(performance.now() - this.#startedMs)
    if (this.#file !== undefined) writeFileSync(this.#file, JSON.stringify(this.#results))
    const slowest = files.toSorted(([, left], [, right]) => right - left).slice(0, shownSlowFiles)
    const lines = [
      ...this.#coverage,
      'groups:',
      ...groups.map(formatTiming),
      'slowest files:',
      ...slowest.map(formatTiming),
      ...failures,
      ...Object.entries(totals).map(([name, count]) => `${name} ${count}`),
    ]
    return lines.map((message) => ({ type: 'test:diagnostic', data: { nesting: 0, message, level: 'info' } }))
  }
}

function formatTiming([name, seconds]: Timing): string {
  return `${seconds.toFixed(1).padStart(7)} s  ${name}`
}

/** Formats a test failure as one line. Skips suites, because their failed tests are reported individually. */
function formatFailure(
  { name, file, details }: Extract<TestEvent, { type: 'test:fail' }>['data'],
  cwd: string,
): string[] {
  const { cause, failureType } = details.error as Error & { failureType?: string }
  if (failureType === 'subtestsFailed') return []
  const reason = messageOf(cause ?? details.error).replaceAll(/\s+/g, ' ')
  return [`failed: ${name} (${relative(cwd, file ?? '')}): ${shortened(reason)}`]
}

function shortened(reason: string): string {
  if (reason.length <= 2 * reasonEdgeLength) return reason
  return `${reason.slice(0, reasonEdgeLength)} [...] ${reason.slice(-reasonEdgeLength)}`
}

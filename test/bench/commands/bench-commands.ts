// Times the commands that users call, alone or against another checkout. See "Benchmarks" in contributing/test-rigs.md.
import { createInterruptSignal, print, printNotice } from '#cli/shared.ts'
import { exitCodes } from '#schema/journal/journal.ts'
import { checkout as ownRoot } from '#world/host/checkout.ts'
import { createCatalog } from './catalog.ts'
import { type Checkout, openCheckout, type Side } from './checkout.ts'
import { Project } from './project.ts'
import { formatResults, formatSample, type Sample, summarizeRow } from './results.ts'
import { rowNames, runSeries, selectRows } from './schedule.ts'

export interface CommandsOptions {
  readonly rows?: readonly string[]
  readonly runs?: number
  readonly against?: string
  readonly list?: true
  readonly json?: true
}

/** npm forwards Ctrl-C, which the terminal has already sent to this process. That copy must not cancel the cleanup. */
const forwardedWithinMs = 1000

function listenForInterrupt(): AbortSignal {
  let firstMs: number | undefined
  return createInterruptSignal('removing the worlds', () => {
    const isForwarded = firstMs !== undefined && performance.now() - firstMs < forwardedWithinMs
    firstMs ??= performance.now()
    return isForwarded
  })
}

export async function benchCommands({ rows = ['*/*'], runs = 1, against, list, json }: CommandsOptions): Promise<void> {
  const selected = selectRows(createCatalog(), rows)
  if (list) return print(rowNames(selected).join('\n'))
  const signal = listenForInterrupt()
  const checkouts = [await openCheckout('current', ownRoot, signal)]
  if (against !== undefined) checkouts.push(await openCheckout('against', against, signal))

  const samples = new Map<string, Record<Side, Sample[]>>()
  const report = json ? printNotice : print
  function onSample(row: string, { side }: Checkout, sample: Sample): void {
    const ofRow = samples.get(row) ?? { current: [], against: [] }
    samples.set(row, ofRow)
    const run = ofRow[side].push(sample)
    report(`${row} (${side}, run ${run} of ${runs}): ${formatSample(sample)}`)
  }
  const createProject = (checkout: Checkout, example: string): Project => new Project(checkout, example, signal)
  for (const series of selected) await runSeries(series, { sides: checkouts, runs, signal, createProject, onSample })

  const results = [...samples].map(([name, ofRow]) => summarizeRow(name, ofRow))
  report(`\n${formatResults(results)}`)
  if (json) print(JSON.stringify({ checkouts, runs, rows: results }, null, 2))
  const hasFailed = results.some((result) => result.current.failedRuns > 0 || result.against?.failedRuns)
  if (signal.aborted) process.exitCode = exitCodes.unknown
  else if (hasFailed) process.exitCode = exitCodes.fail
}

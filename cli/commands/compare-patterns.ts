// `compare patterns` runs the same region-loss drill under every pattern, in a temporary world.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Command } from 'commander'
import { worstVerdict } from '#harness/lab/bench/failover.ts'
import { measurePatterns } from '#stacks/reference/lab/compare-patterns.ts'
import { loadPrices, type PriceSheet } from '#stacks/reference/lab/cost/price-sheet.ts'
import {
  type Comparison,
  costOf,
  type PatternMeasurement,
  writeComparison,
} from '#stacks/reference/lab/patterns/comparison.ts'
import { patternsHtml } from '#stacks/reference/lab/patterns/page.ts'
import { formatPatternComparison } from '#stacks/reference/lab/patterns/table.ts'
import { exitCodes } from '#protocol/journal.ts'
import { drillProgress } from '../drill-progress.ts'
import { pricesOption } from '../prices-option.ts'
import { outOption, type OutOptions, requireWritableOut } from '../out-option.ts'
import {
  createInterruptSignal,
  print,
  rateParser,
  printNotice,
  integerParser,
  worldOption,
  writeHtmlReport,
} from '../shared.ts'
import { withTemporaryWorld } from '../temporary-world.ts'

interface Options extends OutOptions {
  readonly world: string
  readonly runs: number
  readonly rate: number
  readonly prices: string
  readonly json?: true
  readonly html?: string
}

/** Operations per second. At higher rates, `active-active` builds a backlog on two slow CPUs, which inflates its RTO. */
const defaultRate = 20

export function registerComparePatterns(compare: Command): void {
  compare
    .command('patterns')
    .description('measure the RTO, RPO and cost of a region loss under every pattern')
    .addOption(worldOption().default('patterns'))
    .option('--runs <number>', 'number of drills per pattern', integerParser('--runs', 1, 1000), 3)
    .option('--rate <number>', 'operations per second: 50 or 50/s', rateParser(10), defaultRate)
    .addOption(pricesOption())
    .option('--html <file>', 'also write the HTML report to this file')
    .addOption(outOption())
    .option('--json', 'print the results as JSON')
    .action((_: unknown, command: Command) => comparePatterns(command.optsWithGlobals<Options>()))
}

/** @returns the path of the HTML report */
async function store(drillsFolder: string, comparison: Comparison, sheet: PriceSheet): Promise<string> {
  const page = join(await writeComparison(drillsFolder, comparison), 'patterns.html')
  await writeFile(page, patternsHtml(comparison, sheet))
  return page
}

function pricedJson(comparison: Comparison, prices: PriceSheet): string {
  const patterns = comparison.patterns.map((each) => ({ ...each, costPerMonth: costOf(each, prices) }))
  return JSON.stringify({ ...comparison, patterns, prices }, null, 2)
}

function exitCodeOf(patterns: readonly PatternMeasurement[]): number {
  const verdict = worstVerdict(patterns.flatMap(({ runs }) => runs))
  return exitCodes[verdict === 'pass' && patterns.some(({ use }) => 'unknown' in use) ? 'unknown' : verdict]
}

async function comparePatterns({
  world: name,
  runs,
  rate,
  prices,
  json,
  html,
  out: drillsFolder,
}: Options): Promise<void> {
  const sheet = await loadPrices(prices)
  const startedAt = new Date().toISOString()
  const beganMs = performance.now()
  const interrupted = createInterruptSignal('healing the injected faults and removing the world')
  requireWritableOut({ out: drillsFolder })
  await withTemporaryWorld({ name, doing: 'compare patterns', interrupted }, async (ready, signal) => {
    const measuring = measurePatterns({ runs, rate, ready, drillsFolder, progress: drillProgress, signal })
    let comparison: Comparison = { schemaVersion: 1, startedAt, wallMs: 0, patterns: [] }
    let page: string | null = null
    // Save after each pattern, so that earlier results survive if the next world fails to start.
    for await (const each of measuring) {
      comparison = { ...comparison, wallMs: performance.now() - beganMs, patterns: [...comparison.patterns, each] }
      page = await store(drillsFolder, comparison, sheet)
    }
    process.exitCode = signal.aborted ? exitCodes.unknown : exitCodeOf(comparison.patterns)
    if (page === null) return printNotice('nothing was measured')
    print(json === true ? pricedJson(comparison, sheet) : formatPatternComparison(comparison, sheet))
    printNotice(`report: ${page}`)
    if (html !== undefined) await writeHtmlReport(html, patternsHtml(comparison, sheet))
  })
}

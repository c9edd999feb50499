// `compare patterns`: drills the same region loss under every pattern, in a world that it makes and removes.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Command } from 'commander'
import { worstVerdict } from '#lab/bench/failover.ts'
import { measurePatterns } from '#lab/compare-patterns.ts'
import { loadPrices, type PriceSheet } from '#lab/cost/price-sheet.ts'
import { type Comparison, costOf, type PatternMeasured, writeComparison } from '#lab/patterns/comparison.ts'
import { patternsHtml } from '#lab/patterns/page.ts'
import { patternScreen } from '#lab/patterns/table.ts'
import { exitCodes } from '#protocol/journal.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { removeWorld } from '#world/down.ts'
import { lockWorld } from '#world/holds/busy-lock.ts'
import { checkout } from '#world/host/checkout.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { drillProgress } from '../drill-progress.ts'
import { pricesOption } from '../prices-option.ts'
import { hostConfig, interruption, print, rateFrom, say, wholeNumber, worldOption, writePage } from '../shared.ts'
import { WorldKeeper } from '../world-keeper.ts'

interface Options {
  readonly world: string
  readonly runs: number
  readonly rate: number
  readonly prices: string
  readonly json?: true
  readonly html?: string
}

/** With more, `active-active` takes a minute to work off its queues on two slow processors, and that would be told as its RTO. */
const usualRate = 20

export function registerComparePatterns(compare: Command): void {
  compare
    .command('patterns')
    .description('lose the home region under every pattern, and put RTO, RPO and cost side by side')
    .addOption(worldOption().default('patterns'))
    .option('--runs <number>', 'drills of each pattern', wholeNumber('--runs', 1, 1000), 3)
    .option('--rate <number>', 'operations per second: 50 or 50/s', rateFrom(10), usualRate)
    .addOption(pricesOption())
    .option('--html <file>', 'write the page there as well')
    .option('--json', 'print the figures as JSON')
    .action((_: unknown, command: Command) => comparePatterns(command.optsWithGlobals<Options>()))
}

const drillsFolder = join(checkout, 'drills')

/** @returns the page's file */
async function store(comparison: Comparison, sheet: PriceSheet): Promise<string> {
  const page = join(await writeComparison(drillsFolder, comparison), 'patterns.html')
  await writeFile(page, patternsHtml(comparison, sheet))
  return page
}

function pricedJson(comparison: Comparison, prices: PriceSheet): string {
  const patterns = comparison.patterns.map((each) => ({ ...each, costPerMonth: costOf(each, prices) }))
  return JSON.stringify({ ...comparison, patterns, prices }, null, 2)
}

function exitCodeOf(patterns: readonly PatternMeasured[]): number {
  const verdict = worstVerdict(patterns.flatMap(({ runs }) => runs))
  return exitCodes[verdict === 'pass' && patterns.some(({ use }) => 'unknown' in use) ? 'unknown' : verdict]
}

async function comparePatterns({ world: name, runs, rate, prices, json, html }: Options): Promise<void> {
  const sheet = await loadPrices(prices)
  const startedAt = new Date().toISOString()
  const beganMs = performance.now()
  const config = hostConfig()
  const interrupted = interruption('healing what the drill has broken, and removing its world')
  const engine = await connectEngine(config, say)
  await using lock = await lockWorld({ docker: engine.docker, world: name, doing: 'compare patterns', say })
  if ((await listWorlds(engine.docker)).includes(name))
    throw new EnvironmentError(
      `expected no world ${name}, since it is made for each pattern, saw one; name another with --world, or remove it: ./firedrill down --world ${name}`,
    )
  const signal = AbortSignal.any([interrupted, lock.lost])
  try {
    await using keeper = new WorldKeeper({ engine, config, name, signal: interrupted, lock })
    const measuring = measurePatterns({
      runs,
      rate,
      ready: (runbook) => keeper.ready(runbook.topology, signal, runbook),
      drillsFolder,
      progress: drillProgress,
      signal,
    })
    let comparison: Comparison = { schemaVersion: 1, startedAt, wallMs: 0, patterns: [] }
    let page: string | null = null
    // Stored after each pattern: a world that does not come up takes nothing with it.
    for await (const each of measuring) {
      comparison = { ...comparison, wallMs: performance.now() - beganMs, patterns: [...comparison.patterns, each] }
      page = await store(comparison, sheet)
    }
    process.exitCode = signal.aborted ? exitCodes.unknown : exitCodeOf(comparison.patterns)
    if (page === null) return say('nothing was measured')
    print(json === true ? pricedJson(comparison, sheet) : patternScreen(comparison, sheet))
    say(`page: ${page}`)
    if (html !== undefined) await writePage(html, patternsHtml(comparison, sheet))
  } finally {
    await lock.claim()
    await removeWorld(engine.docker, name)
  }
}

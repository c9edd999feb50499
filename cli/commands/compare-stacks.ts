// `compare stacks` runs one runbook on several topologies, each drill in a temporary world.
import { randomInt } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Command } from 'commander'
import { worstVerdict } from '#harness/lab/bench/failover.ts'
import { notesOf, renderVariantsHtml, renderVariantsText, roundTripsMs } from '#harness/lab/compare/render.ts'
import { schedule } from '#harness/lab/compare/variants.ts'
import { formatFileTimestamp } from '#harness/measure/record/drill-folder.ts'
import { loadTopology } from '#harness/runbook/topology-file.ts'
import { loadRunbook, RunbookInvalid } from '#harness/runbook/validate.ts'
import { exitCodes } from '#protocol/journal.ts'
import { makeFolder } from '#runtime/make-folder.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { outOption, type OutOptions } from '../out-option.ts'
import { integerParser, print, printNotice, rateParser, worldOption } from '../shared.ts'
import { type PlannedVariant, runVariants } from '../run-variants.ts'
import { collectRepeatedOption } from '../topology-options.ts'
import { type RunSettings, settingsOf } from './run.ts'

interface Options extends OutOptions, RunSettings {
  readonly world: string
  readonly runbook: string
  readonly runs: number
  readonly seed?: number
  readonly json?: true
}

export function registerCompareStacks(compare: Command): void {
  compare
    .command('stacks')
    .description('run the same drill on several stacks and compare the results')
    .argument('<topologies...>', 'two or more built-in topologies such as standard, or YAML files')
    .addOption(worldOption().default('stacks'))
    .option('--runbook <name>', 'built-in runbook name, or a file', 'region-loss')
    .option('--runs <number>', 'number of drills per stack', integerParser('--runs', 1, 1000), 1)
    .option('--rate <number>', 'operations per second; short for --set load.rate=<number>/s', rateParser(1))
    .option('--set <name=value>', 'set a runbook parameter or value (repeatable)', collectRepeatedOption, [])
    .option('--seed <number>', 'random seed for the load (default: generated)', integerParser('--seed', 0, 2 ** 31 - 1))
    .option('--allow-exec', 'let exec steps run commands on this machine')
    .addOption(outOption())
    .option('--json', 'print the results as JSON')
    .action(async (names: readonly string[], _: unknown, command: Command) => {
      const options = command.optsWithGlobals<Options>()
      await compareStacks(await loadStacks(names, options), options)
    })
}

/** @throws RunbookInvalid with the problems of all topologies */
async function loadStacks(names: readonly string[], options: Options): Promise<readonly PlannedVariant[]> {
  if (new Set(names).size < Math.max(2, names.length))
    throw new EnvironmentError('specify at least two topologies, each once; to repeat a drill, use --runs')
  const settings = { set: settingsOf(options), canApprove: false, allowExec: options.allowExec }
  const variants: PlannedVariant[] = []
  const problems: string[] = []
  for (const name of names)
    try {
      const loaded = await loadRunbook(options.runbook, { ...settings, topology: await loadTopology(name) })
      variants.push({ name, loaded, runs: [], settings: { ...options, topology: name } })
    } catch (error) {
      if (!(error instanceof RunbookInvalid)) throw error
      problems.push(...error.problems.map((each) => (each.startsWith(name) ? each : `${name}: ${each}`)))
    }
  if (problems.length > 0) throw new RunbookInvalid(problems)
  return variants
}

async function compareStacks(variants: readonly PlannedVariant[], options: Options): Promise<void> {
  const { runbook, out, seed = randomInt(2 ** 31) } = options
  const title = `${runbook} on ${variants.length} stacks, seed ${seed}`
  const folder = join(out, 'stacks', formatFileTimestamp(new Date()))
  const page = join(folder, 'stacks.html')
  const batches = (signal: AbortSignal) => schedule(variants, options.runs, signal).map((each) => [each])
  try {
    const isFinished = await runVariants({ ...options, kind: 'stacks', seed }, batches, async () => {
      makeFolder(folder)
      await writeFile(page, renderVariantsHtml(title, variants, folder))
    })
    process.exitCode = exitCodes[isFinished ? worstVerdict(variants.flatMap(({ runs }) => runs)) : 'unknown']
  } finally {
    // Print the finished runs even if a world could not be removed.
    if (variants.some(({ runs }) => runs.length > 0)) {
      const results = variants.map(({ name, loaded, runs }) => ({
        name,
        roundTripsMs: roundTripsMs(loaded.runbook),
        runs,
      }))
      const json = { runbook, seed, page, notes: notesOf(variants), stacks: results }
      print(options.json === true ? JSON.stringify(json, null, 2) : renderVariantsText(title, variants))
      printNotice(`report: ${page}`)
    }
  }
}

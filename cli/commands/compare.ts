import type { Command } from 'commander'
import { defaultColumns, type Definition, loadDefinition } from '#lab/experiment/definition.ts'
import { isStoredResult, readResult, type Result, runOf } from '#lab/experiment/result.ts'
import { allDrills, findDuplicateGroups, findGroup } from '#harness/report/find-drills.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { addExperimentOptions, type ExperimentOptions, planWithOptions } from '../experiment-options.ts'
import { reportExperiment, runExperiment } from '../experiment.ts'
import { outOption } from '../out-option.ts'
import { integerParser, printNotice, rateParser, worldOption } from '../shared.ts'
import { runbookSettingOption } from '../topology-options.ts'

interface Options extends ExperimentOptions {
  readonly only?: string
  readonly runbook?: string
}

export function registerCompare(program: Command): void {
  const command = program
    .command('compare')
    .description('run an experiment file, or show stored results')
    .argument(
      '<experiment>',
      'patterns, strategies, steering, caches, stacks, a YAML file, a stored experiment, or "drills"',
    )
    .argument(
      '[variants...]',
      'topologies that replace the variants; after "drills", a drill, runbook, glob or NAME=drill,drill each',
    )
  addExperimentOptions(command)
    .option('--only <variants>', 'comma-separated variants to run')
    .option('--runbook <name>', 'runbook for all tables')
    .addOption(runbookSettingOption())
    .option('--rate <number>', 'operations per second; short for --set load.rate=<number>/s', rateParser(1))
    .option(
      '--seed <number>',
      'random seed of the experiment (default: generated)',
      integerParser('--seed', 0, 2 ** 31 - 1),
    )
    .option('--dry-run', 'validate and list the drills; does not need Docker')
    .option('--yes', 'confirm approve steps, and a duration of more than an hour')
    .option('--allow-exec', 'let exec steps run commands on this machine')
    .option('--junit <file>', 'write a JUnit file')
    .option('--json', 'print the result as JSON')
    .addOption(worldOption())
    .addOption(outOption())
    .action(compare)
}

async function compare(experiment: string, variants: readonly string[], options: Options): Promise<void> {
  if (experiment !== 'drills' && !isStoredResult(experiment)) {
    const definition = select(await loadDefinition(experiment), variants, options)
    return runExperiment(await planWithOptions(definition, options), options)
  }
  if ((options.runs ?? options.vary ?? options.resume ?? options.only) !== undefined)
    throw new EnvironmentError(
      'stored results can only be shown; to add runs, repeat the original command with --resume',
    )
  if (experiment === 'drills') return reportExperiment(await groupDrills(variants, options.out), options)
  if (variants.length > 0)
    throw new EnvironmentError('specify one stored experiment; to test against it, use run --baseline')
  return reportExperiment(await readResult(experiment), options)
}

function select(definition: Definition, topologies: readonly string[], { only, runbook }: Options): Definition {
  const all =
    topologies.length > 0 ? topologies.map((topology) => ({ name: topology, topology, set: [] })) : definition.variants
  const known = all.map(({ name }) => name)
  const wanted = only?.split(/, */) ?? known
  const wrong = wanted.find((name) => !known.includes(name))
  if (wrong !== undefined)
    throw new EnvironmentError(`unknown variant ${JSON.stringify(wrong)} in --only; choose from ${known.join(', ')}`)
  const tables = definition.tables.map((table) => ({ ...table, runbook: runbook ?? table.runbook }))
  return { ...definition, tables, variants: all.filter(({ name }) => wanted.includes(name)) }
}

/** Treats each group of stored drills as a variant. Drills of different stacks are not one distribution. */
async function groupDrills(selectors: readonly string[], drillsFolder: string): Promise<Result> {
  if (selectors.length === 0)
    throw new EnvironmentError('specify the drills to compare; ./firedrill history lists them')
  const all = await allDrills(drillsFolder, printNotice)
  const groups = await Promise.all(selectors.map((selector) => findGroup(selector, drillsFolder, all, printNotice)))
  const same = findDuplicateGroups(groups)
  if (same !== null) throw new EnvironmentError(`${same.join(' and ')} select the same drills; specify different ones`)
  const runbook = 'drills'
  const series = groups.flatMap(({ name, drills, changed }) =>
    [...Map.groupBy(drills, ({ stack }) => stack.label)].map(([label, own]) => {
      const runs = own.map((journal) => runOf(journal))
      return { variant: `${name} (${label})`, runbook, notes: [...changed], planned: runs.length, runs }
    }),
  )
  const notes = ['These drills did not alternate, and their settings may differ']
  const tables = [{ runbook, columns: defaultColumns }]
  return { title: 'Stored drills', startedAt: new Date().toISOString(), tables, notes, series }
}

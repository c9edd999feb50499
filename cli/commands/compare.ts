import type { Command } from 'commander'
import { compareGroups, renderComparisonHtml, renderComparisonText, splitByStack } from '#harness/report/compare.ts'
import { allDrills, findGroup, findDuplicateGroups } from '#harness/report/find-drills.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { comparisonTables } from '../comparison-tables.ts'
import { outOption, type OutOptions } from '../out-option.ts'
import { print, printNotice, writeHtmlReport } from '../shared.ts'
import { registerComparePatterns } from './compare-patterns.ts'
import { registerCompareStacks } from './compare-stacks.ts'
import { registerCompareTable } from './compare-table.ts'

export function registerCompare(program: Command): void {
  const command = program
    .command('compare')
    .description('compare drills, patterns, stacks, strategies, caches, steering')
    .argument(
      '<drills...>',
      "two or more of: a drill, a runbook name, a glob such as '*-region-loss', NAME=drill,drill",
    )
    .option('--html <file>', 'write an HTML report with plots')
    .addOption(outOption())
    .option('--json', 'print the results as JSON')
    .action(compare)
  registerComparePatterns(command)
  registerCompareStacks(command)
  for (const table of comparisonTables) registerCompareTable(command, table)
}

async function compare(
  selectors: readonly string[],
  options: OutOptions & { readonly html?: string; readonly json?: true },
): Promise<void> {
  if (selectors.length < 2) throw new EnvironmentError('specify at least two drills or groups to compare')
  const drillsFolder = options.out
  const all = await allDrills(drillsFolder, printNotice)
  const selected = await Promise.all(selectors.map((word) => findGroup(word, drillsFolder, all, printNotice)))
  const groups = selected.flatMap(splitByStack)
  const names = groups.map(({ name }) => name)
  if (new Set(names).size < names.length)
    throw new EnvironmentError(
      `group names must be unique (${names.join(', ')}); name each group with NAME=drill,drill`,
    )
  const same = findDuplicateGroups(selected)
  if (same !== null) throw new EnvironmentError(`${same.join(' and ')} select the same drills; specify different ones`)
  const compared = compareGroups(groups)
  if (options.json !== true) print(renderComparisonText(groups, compared))
  else {
    print(JSON.stringify(compared, null, 2))
    for (const each of groups.flatMap(({ changed }) => changed)) printNotice(each)
  }
  if (options.html !== undefined) await writeHtmlReport(options.html, renderComparisonHtml(groups, compared))
}

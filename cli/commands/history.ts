import { join } from 'node:path'
import type { Command } from 'commander'
import { allDrills, integrityWarnings } from '#harness/report/find-drills.ts'
import { historiesOf, renderHistoryText } from '#harness/report/history.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { outOption, type OutOptions } from '../out-option.ts'
import { print, printNotice } from '../shared.ts'

export function registerHistory(program: Command): void {
  program
    .command('history')
    .description('show MTTR, RTO and RPO across past drills')
    .argument('[runbook]', 'show only drills of this runbook')
    .addOption(outOption())
    .option('--json', 'print the result as JSON')
    .action(history)
}

async function history(runbook: string | undefined, options: OutOptions & { readonly json?: true }): Promise<void> {
  const drillsFolder = options.out
  const all = [...(await allDrills(drillsFolder, printNotice))]
  const selected = runbook === undefined ? all : all.filter(([, each]) => each.runbook === runbook)
  const found = selected.map(([, journal]) => journal)
  if (found.length === 0)
    throw new EnvironmentError(
      `no finished drills${runbook === undefined ? '' : ` of ${runbook}`} in ${drillsFolder}; run a drill first, or choose another folder with --out`,
    )
  const changed = (await Promise.all(selected.map(([name]) => integrityWarnings(join(drillsFolder, name))))).flat()
  const histories = historiesOf(found)
  if (options.json !== true) return print(renderHistoryText(histories, changed))
  print(JSON.stringify(histories, null, 2))
  for (const each of changed) printNotice(each)
}

import type { Command } from 'commander'
import { dataSetOption } from '../data-set-option.ts'
import { forceOption, plannedMoveHelp, movePrimary, type MovePrimaryOptions } from '../move-primary.ts'
import { worldOption } from '../shared.ts'

export function registerSwitchover(program: Command): void {
  program
    .command('switchover')
    .description('move the primary to another region without data loss')
    .addOption(worldOption())
    .requiredOption('--to <region>', 'region to promote; it must have caught up with the primary')
    .addOption(forceOption())
    .addOption(dataSetOption())
    .addHelpText('after', plannedMoveHelp)
    .action((options: MovePrimaryOptions) => movePrimary('switchover', options))
}

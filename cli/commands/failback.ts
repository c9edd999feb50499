import type { Command } from 'commander'
import { dataSetOption } from '../data-set-option.ts'
import { forceOption, plannedMoveHelp, movePrimary, type MovePrimaryOptions } from '../move-primary.ts'
import { worldOption } from '../shared.ts'

export function registerFailback(program: Command): void {
  program
    .command('failback')
    .description('move the primary back to its home region')
    .addOption(worldOption())
    .addHelpText('after', plannedMoveHelp)
    .addOption(forceOption())
    .addOption(dataSetOption())
    .action((options: MovePrimaryOptions) => movePrimary('failback', options))
}

import type { Command } from 'commander'
import { dataSetOption } from '../data-set-option.ts'
import { movePrimary, type MovePrimaryOptions } from '../move-primary.ts'
import { worldOption } from '../shared.ts'

export function registerFailover(program: Command): void {
  program
    .command('failover')
    .description('promote a standby without waiting for the old primary')
    .addOption(worldOption())
    .option('--to <region>', 'region to promote (default: the best standby)')
    .option(
      '--accept-data-loss',
      'promote even if the lag exceeds max-loss (commit: async) or disks were lost; restores backups if they are newer',
    )
    .addHelpText(
      'after',
      '\nA failover stops even a healthy primary without draining it, so requests can fail.\nA standby with more WAL is promoted instead of --to. For a planned move, use switchover.',
    )
    .addOption(dataSetOption())
    .action((options: MovePrimaryOptions) => movePrimary('failover', options))
}

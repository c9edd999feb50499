// Adds the option --from-backup to the command `run`.
import { resolve } from 'node:path'
import type { Command } from 'commander'
import type { RunOptions } from '#cli/commands/run.ts'
import { extendCommand } from '#cli/extend-command.ts'

interface Options extends RunOptions {
  readonly fromBackup?: string
}

export function extendRun(program: Command): void {
  const command = extendCommand<Options>(program, 'run', (next) => (runbooks, options, self) => {
    if (options.fromBackup === undefined) return next(runbooks, options, self)
    const setting = `topology.second-region.from-backup=${JSON.stringify(resolve(options.fromBackup))}`
    return next(runbooks, { ...options, set: [...options.set, setting] }, self)
  })
  command
    .optionsGroup('Options:')
    .option('--from-backup <folder>', "start from a real backup instead of the setup's data")
}

import type { Command } from 'commander'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { readStatus } from '../read-status.ts'
import { ensureWatchdog } from '../watchdog.ts'
import { hostConfig, print, worldOption } from '../shared.ts'
import { formatStatus, hasProblem } from '../status-screen.ts'

export function registerStatus(program: Command): void {
  program
    .command('status')
    .description('show containers, roles, epochs, replication, routes and faults')
    .addOption(worldOption())
    .option('--json', 'print the result as JSON')
    .addHelpText('after', '\nExit codes: 0 healthy, 1 a problem or an active fault, 3 usage or environment error.')
    .action(async (options: { readonly world: string; readonly json?: true }) => {
      const engine = await requireEngine(hostConfig())
      await ensureWatchdog(engine, options.world)
      const status = await readStatus(engine.docker, options.world)
      print(options.json === true ? JSON.stringify(status, null, 2) : formatStatus(status))
      if (hasProblem(status)) process.exitCode = 1
    })
}

import type { Command } from 'commander'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { readStatus } from '../read-status.ts'
import { ensureWatchdog } from '../watchdog.ts'
import { hostConfig, print, worldOption } from '../shared.ts'
import { formatStatus } from '../status-screen.ts'

export function registerStatus(program: Command): void {
  program
    .command('status')
    .description('show containers, roles, epochs, replication, routes and faults')
    .addOption(worldOption())
    .option('--json', 'print the result as JSON')
    .action(async (options: { readonly world: string; readonly json?: true }) => {
      const engine = await requireEngine(hostConfig())
      await ensureWatchdog(engine, options.world)
      const status = await readStatus(engine.docker, options.world)
      print(options.json === true ? JSON.stringify(status, null, 2) : formatStatus(status))
    })
}

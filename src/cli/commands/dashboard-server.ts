import type { Command } from 'commander'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { hostConfig, createInterruptSignal, printNotice, worldOption } from '../shared.ts'

export function registerDashboardServer(program: Command): void {
  program
    .command('dashboard-server', { hidden: true })
    .description('serve the dashboard until its world is removed')
    .addOption(worldOption())
    .action(async ({ world }: { readonly world: string }) => {
      const engine = await requireEngine(hostConfig())
      // Loaded late, because --help imports every command.
      const { runDashboard } = await import('#dashboard/run-dashboard.ts')
      await runDashboard({
        world,
        source: engine,
        say: printNotice,
        signal: createInterruptSignal('stopping the dashboard'),
      })
    })
}

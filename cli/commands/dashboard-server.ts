// `dashboard-server`: the process behind a world's dashboard.
import type { Command } from 'commander'
import { reachEngine } from '#world/docker/docker-engine.ts'
import { hostConfig, interruption, say, worldOption } from '../shared.ts'
import { beforeManualFault } from './chaos.ts'

export function registerDashboardServer(program: Command): void {
  program
    .command('dashboard-server', { hidden: true })
    .description('the process behind `dashboard`; ends when its world has gone')
    .addOption(worldOption())
    .action(async ({ world }: { readonly world: string }) => {
      const config = hostConfig()
      const engine = await reachEngine(config)
      // Loaded late, because --help imports every command.
      const { runDashboard } = await import('#observe/dashboard/run-dashboard.ts')
      await runDashboard({
        docker: engine.docker,
        world,
        environment: config.environment,
        beforeFault: () => beforeManualFault(engine, world),
        say,
        signal: interruption('ending the dashboard'),
      })
    })
}

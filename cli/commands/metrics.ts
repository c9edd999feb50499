import type { Command } from 'commander'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { outOption, type OutOptions } from '../out-option.ts'
import { hostConfig, print, worldOption } from '../shared.ts'

export function registerMetrics(program: Command): void {
  program
    .command('metrics')
    .description('print world and drill metrics in Prometheus format')
    .addOption(worldOption())
    .addOption(outOption())
    .action(async (options: OutOptions & { readonly world: string }) => {
      const { docker } = await requireEngine(hostConfig())
      await using world = await openWorldOn(docker, options.world)
      // Loaded late, because --help imports every command.
      const { renderWorldMetrics } = await import('#lab/metrics/world-metrics.ts')
      print(await renderWorldMetrics(world, options.out))
    })
}

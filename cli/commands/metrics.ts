// `metrics`: the whole world once, in Prometheus' text format.
import { join } from 'node:path'
import type { Command } from 'commander'
import { checkout } from '#world/host/checkout.ts'
import { reachEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { hostConfig, print, worldOption } from '../shared.ts'

export function registerMetrics(program: Command): void {
  program
    .command('metrics')
    .description("print the metrics of a world and of its drills once, in Prometheus' text format")
    .addOption(worldOption())
    .action(async (options: { readonly world: string }) => {
      const { docker } = await reachEngine(hostConfig())
      await using world = await openWorldOn(docker, options.world)
      // Loaded late, because --help imports every command.
      const { renderWorldMetrics } = await import('#observe/metrics/world-metrics.ts')
      print(await renderWorldMetrics(world, join(checkout, 'drills')))
    })
}

import type { Command } from 'commander'
import { ensureDashboard } from '#lab/dashboard/address.ts'
import { hostConfig, print, worldOption } from '../shared.ts'

export function registerDashboard(program: Command): void {
  program
    .command('dashboard')
    .description('start the live dashboard and print its URL')
    .addOption(worldOption())
    .action(async (options: { readonly world: string }) => {
      print(await ensureDashboard(options.world, hostConfig().environment))
    })
}

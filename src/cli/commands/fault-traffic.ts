import { type Command, InvalidArgumentError } from 'commander'
import { moveTraffic } from '#run/steps/move-traffic.ts'
import { unsupportedBySteering } from '#plan/checks/capabilities.ts'
import type { TrafficCommand } from '#schema/steering/commands.ts'
import { EnvironmentError } from '#util/errors.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { isRegion } from '#schema/topology/layout.ts'
import { firedrill } from '#world/host/checkout.ts'
import { print, worldOption } from '../shared.ts'
import { commandContext } from '../command-context.ts'
import { sendIfGameDay, stepJsonOption, type StepOptions } from '../game-day-step.ts'

export function registerShiftTraffic(parent: Command): void {
  parent
    .command('shift-traffic')
    .description("move a percentage of a region's traffic to other regions")
    .argument('<region>', 'region to move traffic from')
    .argument('<percent>', 'such as 50 or 50%; it replaces an earlier shift, and 0 ends it', parsePercent)
    .addOption(worldOption())
    .option('--to <region>', 'region that receives the traffic (default: the next nearest one)')
    .addOption(stepJsonOption())
    .action((from: string, percent: number, { to, ...options }: StepOptions & { readonly to?: string }) =>
      send(options, { kind: 'shift-traffic', from, percent, to }),
    )
}

export function registerDrain(parent: Command): void {
  parent
    .command('drain')
    .description('steer clients away from a region before maintenance')
    .argument('<region>', 'region to drain')
    .addOption(worldOption())
    .option('--undo', 'steer clients to the region again')
    .addOption(stepJsonOption())
    .action((from: string, { undo, ...options }: StepOptions & { readonly undo?: true }) =>
      send(options, { kind: undo ? 'undrain' : 'drain', from }),
    )
}

function parsePercent(text: string): number {
  if (/^(100|\d\d?)%?$/.test(text)) return Number.parseInt(text, 10)
  throw new InvalidArgumentError('expected a whole percentage from 0 to 100, such as 50 or 50%')
}

async function send(options: StepOptions, command: TrafficCommand<string>): Promise<void> {
  const { kind, ...shift } = command
  if (await sendIfGameDay(options, { [kind]: kind === 'shift-traffic' ? shift : command.from })) return
  await commandContext.inWorld(options.world, `fault ${kind}`, async (world) => {
    const from = resolveRegion(world.topology, command.from, 'the region')
    const to = command.to === undefined ? undefined : resolveRegion(world.topology, command.to, '--to')
    const unsupported = unsupportedBySteering(world.topology, command.kind)
    if (unsupported !== null)
      throw new EnvironmentError(`${unsupported}. See ${firedrill} help up to recreate world ${world.name}`)
    print((await moveTraffic(world, { ...command, from, to })).summary)
  })
}

function resolveRegion(topology: Topology, name: string, label: string): Region {
  if (isRegion(topology, name)) return name
  throw new EnvironmentError(`${label} must be one of ${topology.regions.join(', ')}, not ${JSON.stringify(name)}`)
}

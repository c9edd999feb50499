import { type Command, InvalidArgumentError } from 'commander'
import { moveTraffic } from '#harness/drill/move-traffic.ts'
import { unsupportedBySteering } from '#harness/runbook/capabilities.ts'
import type { TrafficCommand } from '#protocol/steering/commands.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { hostConfig, print, printNotice, worldOption } from '../shared.ts'
import { resolveRegion } from '../target.ts'

export function registerShiftTraffic(program: Command): void {
  program
    .command('shift-traffic')
    .description("move a percentage of a region's traffic to other regions")
    .argument('<region>', 'region to move traffic from')
    .argument('<percent>', 'such as 50 or 50%; it replaces an earlier shift, and 0 ends it', parsePercent)
    .addOption(worldOption())
    .option('--to <region>', "region that receives the traffic (default: the policy's next choice)")
    .action((from: string, percent: number, { world, to }: { readonly world: string; readonly to?: string }) =>
      send(world, { kind: 'shift-traffic', from, percent, to }),
    )
}

export function registerDrain(program: Command): void {
  program
    .command('drain')
    .description('steer clients away from a region before maintenance')
    .argument('<region>', 'region to drain')
    .addOption(worldOption())
    .option('--undo', 'steer clients to the region again')
    .action((from: string, { world, undo }: { readonly world: string; readonly undo?: true }) =>
      send(world, { kind: undo ? 'undrain' : 'drain', from }),
    )
}

function parsePercent(text: string): number {
  if (/^(100|\d\d?)%?$/.test(text)) return Number.parseInt(text, 10)
  throw new InvalidArgumentError('expected a whole percentage from 0 to 100, such as 50 or 50%')
}

async function send(name: string, command: TrafficCommand<string>): Promise<void> {
  const engine = await requireEngine(hostConfig())
  const from = await resolveRegion(engine, name, command.from, 'the region')
  const to = command.to === undefined ? undefined : await resolveRegion(engine, name, command.to)
  await using lock = await lockWorld({ docker: engine.docker, world: name, doing: command.kind, say: printNotice })
  await using world = await openWorldOn(engine.docker, name)
  const unsupported = unsupportedBySteering(world.topology, command.kind)
  if (unsupported !== null)
    throw new EnvironmentError(`${unsupported}. See ./firedrill help up to recreate world ${name}`)
  if (!lock.isHeld) await lock.claim()
  print((await moveTraffic(world, { ...command, from, to })).summary)
}

import type { Command } from 'commander'
import { lockWorld } from '#world/locks/world-lock.ts'
import { type Engine, requireEngine } from '#world/docker/docker-engine.ts'
import { describeStuckNetworks, removeWorld } from '#world/down.ts'
import { EnvironmentError } from '#util/errors.ts'
import { removeWatchdogLog, stopWatchdog } from '#world/stop-watchdog.ts'
import { createLockOwner } from '#world/locks/lock-owner.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { reportHealedFaults } from '../watchdog/watchdog.ts'
import { hostConfig, print, printNotice, worldOption } from '../shared.ts'

export function registerDown(program: Command): void {
  program
    .command('down')
    .description('remove a world and its data, without confirmation')
    .addOption(worldOption())
    .option('--all', 'remove all worlds')
    .action(async (options: { readonly world: string; readonly all?: true }) => {
      const { docker } = await requireEngine(hostConfig())
      if (options.all === true) await takeAllDown(docker)
      else await takeDown(docker, options.world)
    })
}

/** Continues with the remaining worlds if one is locked or cannot be removed. */
async function takeAllDown(docker: Engine['docker']): Promise<void> {
  const worlds = await listWorlds(docker)
  if (worlds.length === 0) print('no world is up')
  const left: string[] = []
  for (const world of worlds)
    await takeDown(docker, world).catch((error: unknown) => {
      if (!(error instanceof EnvironmentError)) throw error
      printNotice(error.message)
      left.push(world)
    })
  if (left.length > 0) throw new EnvironmentError(`could not remove these worlds: ${left.join(', ')}`)
}

async function takeDown(docker: Engine['docker'], world: string): Promise<void> {
  const self = createLockOwner('down')
  const onWatchdog = (): Promise<boolean> => stopWatchdog(docker, world, self)
  await using lock = await lockWorld({
    docker,
    world,
    doing: 'down',
    purpose: 'lifecycle',
    say: printNotice,
    onWatchdog,
  })
  await reportHealedFaults(docker, world)
  await stopWatchdog(docker, world, self)
  await lock.claim()
  const removed = await removeWorld(docker, world)
  removeWatchdogLog(world)
  const { containers, networks, volumes } = removed
  const stuck = describeStuckNetworks(removed)
  if (containers + networks + volumes === 0 && stuck === null && !lock.hasTakenOver)
    throw await worldNotFoundError(docker, world)
  print(`removed world ${world}: ${containers} containers, ${networks} networks, ${volumes} volumes`)
  if (stuck !== null) printNotice(stuck)
}

/** Removing an unknown world is an error, so that a mistyped name does not appear to succeed. */
async function worldNotFoundError(docker: Engine['docker'], world: string): Promise<EnvironmentError> {
  const others = await listWorlds(docker)
  const hint = others.length === 0 ? 'there are no worlds' : `existing worlds: ${others.join(', ')}`
  return new EnvironmentError(`world ${world} does not exist; ${hint}`)
}

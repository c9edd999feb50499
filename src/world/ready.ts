import { wanTarget } from '#schema/topology/service.ts'
import { repeat } from '#util/repeat.ts'
import type { ReadyOptions } from './deployment.ts'
import { findExit } from './find-exit.ts'
import { deploymentOf, listServices } from './registry.ts'
import type { ContainerWorld } from './running-world.ts'
import { waitForSteering } from './steering/agents.ts'

export const readyTitle = 'Wait until the world is ready'
const pollIntervalMs = 2000

/** Waits for the stack, and then for steering. @throws Error on timeout, or as soon as one of firedrill's containers exits */
export async function waitForWorld(world: ContainerWorld, options: ReadyOptions): Promise<void> {
  const deployment = deploymentOf(world.topology)
  const watched = [wanTarget, ...listServices(world.topology).filter(({ image }) => image !== undefined)]
  const over = new AbortController()
  const signal = AbortSignal.any([options.signal, over.signal])
  const exit = Promise.withResolvers<never>()
  const poll = async (): Promise<void> => {
    const error = await findExit(world, watched)
    if (error !== null) exit.reject(error)
  }
  const wait = async (): Promise<void> => {
    const serving = await deployment.waitUntilReady(world, { ...options, signal })
    await waitForSteering(world, serving, { ...options, signal })
    // Flush the initial files to disk, so that a power loss cannot lose them. In production, they would have been
    // written long before.
    await world.disks.sync(listServices(world.topology))
  }
  // Watch for containers that exit, except in an existing world whose stack scales its standbys. Such a stack may be
  // stopping containers on purpose.
  if (options.isNew || deployment.standbyRegions === undefined)
    repeat({ everyMs: pollIntervalMs, immediate: true, signal }, poll)
  try {
    await Promise.race([wait(), exit.promise])
  } finally {
    over.abort()
  }
}

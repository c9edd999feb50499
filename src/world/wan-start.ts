// Resumes a stopped or paused WAN, without which nothing in a world can be reached or healed.
import type Dockerode from 'dockerode'
import { retryUntilSuccess } from '#util/wait.ts'
import { EnvironmentError } from '#util/errors.ts'
import { wanTarget } from '#schema/topology/service.ts'
import { openWorldOn } from './docker/open-world.ts'
import { currentRecreateCommand, findContainer } from './docker/world-containers.ts'

const answersWithinMs = 20_000

/**
 * Resolves once the WAN responds.
 * @returns a description of the action taken, or null if the WAN was already running
 * @throws EnvironmentError if it does not start or respond; the world must then be recreated
 */
export async function startWan(docker: Dockerode, world: string): Promise<string | null> {
  const { id, state } = await findContainer(docker, world, wanTarget)
  try {
    const container = docker.getContainer(id)
    if (state === 'paused') await container.unpause()
    else if (state !== 'running') await container.start()
    await using opened = await openWorldOn(docker, world)
    await retryUntilSuccess(() => opened.wan.clockNs(), answersWithinMs)
  } catch (error) {
    const problem = state === 'running' ? 'is running but not responding' : `is ${state} and does not start`
    throw new EnvironmentError(
      `the WAN of world ${world} ${problem}: ${(error as Error).message.trim()}; recreate the world: ${await currentRecreateCommand(docker, world)}`,
      { cause: error },
    )
  }
  return state === 'running' ? null : `wan (${state}) resumed`
}

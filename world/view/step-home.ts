// A primary never goes home by itself: whoever waits for that has to order it.
import type { Region } from '#protocol/sites.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { RunningWorld } from '../running-world.ts'
import { currentPrimary, missingForFresh, missingForHealthy, type WorldView } from './conditions.ts'
import { switchover } from './moves.ts'
import { viewWorld } from './view-world.ts'

/** What bringing home does to a world; tests have one of their own. */
export interface HomeRig {
  view(world: RunningWorld): Promise<WorldView>
  switchover(world: RunningWorld, to: Region): Promise<unknown>
}

const realRig: HomeRig = { view: viewWorld, switchover }

/**
 * Orders a switchover if a data set is healthy and its primary is not at home. Call it until it returns nothing: a refused order is given
 * again then, as an operator would. etcd drops what is sent while its leader moves, and such an epoch counts as not taken.
 * @returns what is missing until the data set is healthy and at home
 */
export async function stepHome(world: RunningWorld, rig: HomeRig = realRig): Promise<readonly string[]> {
  const { home } = world.topology
  const view = await rig.view(world)
  const missing = missingForHealthy(view)
  if (missing.length > 0 || currentPrimary(view) === home) return missing
  return rig.switchover(world, home).then(
    async () => missingForFresh(await rig.view(world), home),
    (error: unknown) => [messageOf(error)],
  )
}

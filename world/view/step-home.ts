// Failback is never automatic, so code that waits for the home region to be primary must request it.
import type { Region } from '#protocol/sites.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { RunningWorld } from '../running-world.ts'
import { currentPrimary, unmetFreshWorldConditions, unmetHealthConditions, type WorldView } from './conditions.ts'
import { switchover } from './moves.ts'
import { readWorldView } from './view-world.ts'

/** Dependencies that tests can replace. */
export interface FailbackPorts {
  view(world: RunningWorld): Promise<WorldView>
  switchover(world: RunningWorld, to: Region): Promise<unknown>
}

const realRig: FailbackPorts = { view: readWorldView, switchover }

/**
 * Starts a switchover if the data set is healthy but its primary is not in the home region. Call repeatedly until the
 * result is empty: a switchover can be rejected transiently, e.g. while etcd's leader changes.
 * @returns the unmet conditions
 */
export async function tryFailback(world: RunningWorld, rig: FailbackPorts = realRig): Promise<readonly string[]> {
  const { home } = world.topology
  const view = await rig.view(world)
  const missing = unmetHealthConditions(view)
  if (missing.length > 0 || currentPrimary(view) === home) return missing
  return rig.switchover(world, home).then(
    async () => unmetFreshWorldConditions(await rig.view(world), home),
    (error: unknown) => [messageOf(error)],
  )
}

// Failback is never automatic, so code that waits for the home region to be primary must request it.
import type { Region } from '#schema/topology/sites.ts'
import { messageOf } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import { type DataSetView, ordersView, type ReferenceWorld, unmetConditionsAcrossDataSets } from './data-set-view.ts'
import {
  currentEpoch,
  currentPrimary,
  unmetFreshWorldConditions,
  unmetHealthConditions,
  type WorldView,
} from './conditions.ts'
import { switchover } from './moves.ts'
import { scaleDown, withScalingIntent } from './scaling.ts'
import { hasStandbySize } from './sizes.ts'
import { readControllersView, readWorldView } from './view-world.ts'

const readyWithinMs = 120_000
/** Controllers move etcd's leader at most every 5 s, and only to a region that has been up for 10 s. */
const leaderMoveTimeoutMs = 15_000

/** Dependencies that tests can replace. */
interface FailbackPorts {
  view(view: DataSetView): Promise<WorldView>
  switchover(view: DataSetView, to: Region): Promise<unknown>
}

const realRig: FailbackPorts = { view: readWorldView, switchover }

/**
 * Starts a switchover if the data set is healthy but its primary is not in the home region. Call repeatedly until the
 * result is empty: a switchover can be rejected transiently, e.g. while etcd's leader changes.
 * @returns the unmet conditions
 */
export async function tryFailback(view: DataSetView, rig: FailbackPorts = realRig): Promise<readonly string[]> {
  const { home } = view.topology
  const snapshot = await rig.view(view)
  const missing = unmetHealthConditions(snapshot)
  if (missing.length > 0 || currentPrimary(snapshot) === home) return missing
  return rig.switchover(view, home).then(
    async () => unmetFreshWorldConditions(await rig.view(view), home),
    (error: unknown) => [messageOf(error)],
  )
}

/** Fails back, scales the other regions to standby size and waits for a healthy world. @throws Error on timeout */
export async function resetWorld(
  world: ReferenceWorld,
  note: (text: string) => void,
  signal: AbortSignal,
  rig?: FailbackPorts,
): Promise<void> {
  const waitFor = async (poll: () => Promise<readonly string[]>): Promise<void> => {
    const missing = await waitUntil(poll, readyWithinMs, signal, note)
    if (missing.length > 0)
      throw new Error(`the world was not ready within ${readyWithinMs / 1000} s: ${missing.join('; ')}`)
  }
  const orders = ordersView(world)
  const { home } = world.topology
  // After a failback etcd's leader is briefly in the primary's region, which would add an election to the next RTO.
  // A timeout is not an error: some topologies have no other place for it.
  const leaderProblems = async (): Promise<readonly string[]> => {
    const { controllers } = await (rig === undefined ? readControllersView(orders) : rig.view(orders))
    return controllers[home]?.etcd.leader === home ? [`etcd's leader is still in region ${home}`] : []
  }
  await withScalingIntent(orders, home, async () => {
    await waitFor(() => unmetConditionsAcrossDataSets(world, (view) => tryFailback(view, rig)))
    if (world.topology.regions.length > 1) await waitUntil(leaderProblems, leaderMoveTimeoutMs, signal, note)
    if (!hasStandbySize(world.topology)) return
    const record = currentEpoch(await readControllersView(orders))
    if (record?.primary === home)
      await scaleDown(orders, { primary: home, epoch: record.epoch, hasClients: false }, signal)
    await waitFor(async () => unmetFreshWorldConditions(await readWorldView(orders), home))
  })
}

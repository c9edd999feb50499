// Resets a world between drills, so that each drill starts healthy with the primary in the home region.
import { type FailbackPorts, tryFailback } from '#world/view/step-home.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { currentEpoch, unmetFreshWorldConditions } from '#world/view/conditions.ts'
import { scaleDown } from '#world/view/scaling.ts'
import { hasStandbySize } from '#world/view/sizes.ts'
import { readControllersView, readWorldView } from '#world/view/view-world.ts'
import { readWorldCapacity } from '#world/view/capacity.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { messageOf } from '#runtime/message-of.ts'
import { healWorld } from './heal-world.ts'
import type { Progress } from './progress.ts'
import { unmetConditionsAcrossDataSets } from '#world/view/by-data-set.ts'
import { describeCapacityShortages } from '#runbook/capacity.ts'
import { waitUntil } from '#runtime/wait.ts'

const readyWithinMs = 120_000
/** Controllers move etcd's leader at most every 5 s, and only to a region that has been up for 10 s. */
const leaderMoveTimeoutMs = 15_000

export interface ReadyOptions<World extends RunningWorld = RunningWorld> {
  /** Replaces a world that cannot be repaired. */
  readonly recreate: (why: string) => Promise<World>
  /** The next runbook. The world must have capacity for its writes. */
  readonly runbook?: Runbook
  readonly progress: Progress
  readonly signal: AbortSignal
}

/** Heals leftover faults and fails back. Recreates the world if that fails or it lacks capacity for the next drill. */
export async function prepareWorld<World extends RunningWorld>(
  world: World,
  options: ReadyOptions<World>,
): Promise<World> {
  const { progress, signal, recreate, runbook } = options
  const { left } = await healWorld(world)
  const failed = await progress
    .step('Wait for a healthy world with the home region as primary', (note) => restoreHomePrimary(world, note, signal))
    .then(async () =>
      [...left, ...(runbook === undefined ? [] : await findCapacityShortfalls(world, runbook))].join('; '),
    )
    .catch((error: unknown) => messageOf(error))
  if (failed === '' || signal.aborted) return world
  const recreated = await recreate(failed)
  // A new world begins at full size.
  if (hasStandbySize(recreated.topology))
    await progress.step('Scale down the standby regions', (note) => restoreHomePrimary(recreated, note, signal))
  if (runbook !== undefined) await requireCapacity(recreated, runbook)
  return recreated
}

/** @throws EnvironmentError if `world`, which must be newly created, lacks capacity for the runbook's writes */
export async function requireCapacity(
  world: RunningWorld,
  runbook: Runbook,
  rig = { findCapacityShortfalls },
): Promise<void> {
  const shortfalls = await rig.findCapacityShortfalls(world, runbook)
  if (shortfalls.length > 0)
    throw new EnvironmentError(
      `${shortfalls.join('; ')}, even in a new world. Free some disk space (see docker system df)`,
    )
}

/** Returns one message for each resource that lacks capacity for the runbook's writes. */
export async function findCapacityShortfalls(world: RunningWorld, runbook: Runbook): Promise<readonly string[]> {
  return describeCapacityShortages(await readWorldCapacity(world), runbook)
}

/** Fails back, scales the other regions to standby size and waits for a healthy world. @throws Error on timeout */
export async function restoreHomePrimary(
  world: RunningWorld,
  note: (text: string) => void,
  signal: AbortSignal,
  rig?: FailbackPorts,
): Promise<void> {
  const waitFor = async (poll: () => Promise<readonly string[]>): Promise<void> => {
    const missing = await waitUntil(poll, readyWithinMs, signal, note)
    if (missing.length > 0)
      throw new Error(`the world was not ready within ${readyWithinMs / 1000} s: ${missing.join('; ')}`)
  }
  await waitFor(() => unmetConditionsAcrossDataSets(world, (view) => tryFailback(view, rig)))
  const { home } = world.topology
  // After a failback etcd's leader is briefly in the primary's region, which would add an election to the next RTO.
  // A timeout is not an error: some topologies have no other place for it.
  const leaderProblems = async (): Promise<readonly string[]> => {
    const { controllers } = await (rig === undefined ? readControllersView(world) : rig.view(world))
    return controllers[home]?.etcd.leader === home ? [`etcd's leader is still in region ${home}`] : []
  }
  if (world.topology.regions.length > 1) await waitUntil(leaderProblems, leaderMoveTimeoutMs, signal, note)
  if (!hasStandbySize(world.topology)) return
  const record = currentEpoch(await readControllersView(world))
  if (record?.primary === home)
    await scaleDown(world, { primary: home, epoch: record.epoch, hasClients: false }, signal)
  await waitFor(async () => unmetFreshWorldConditions(await readWorldView(world), home))
}

// Between the drills of one world: each begins as all others do, healthy and with home as primary.
import { type HomeRig, stepHome } from '#world/view/step-home.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { currentEpoch, missingForFresh } from '#world/view/conditions.ts'
import { scaleDown } from '#world/view/scaling.ts'
import { hasStandbySize } from '#world/view/sizes.ts'
import { viewControllers, viewWorld } from '#world/view/view-world.ts'
import { roomOf } from '#world/view/room.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { messageOf } from '#runtime/message-of.ts'
import { healWorld } from './heal-world.ts'
import type { Progress } from './progress.ts'
import { missingInEach } from '#world/view/by-data-set.ts'
import { lackingRoom } from '#runbook/room.ts'
import { until } from '#runtime/wait.ts'

const readyWithinMs = 120_000
/** Controllers move etcd's leader at most every 5 s, and only to a region that has been up for 10 s. */
const leaderMoveTimeoutMs = 15_000

export interface ReadyOptions<World extends RunningWorld = RunningWorld> {
  /** A new world in the place of one that can't be made healthy any more. */
  readonly remake: (why: string) => Promise<World>
  /** The drill that comes next, for whose writes there must be room. */
  readonly runbook?: Runbook
  readonly progress: Progress
  readonly signal: AbortSignal
}

/** A failed run may leave faults, or another region in charge, or a world beyond repair: the next one begins as all others do. */
export async function readyWorld<World extends RunningWorld>(
  world: World,
  options: ReadyOptions<World>,
): Promise<World> {
  const { progress, signal, remake, runbook } = options
  const { left } = await healWorld(world)
  const failed = await progress
    .step('World is healthy, and home is primary', (note) => bringHome(world, note, signal))
    .then(async () => [...left, ...(runbook === undefined ? [] : await roomLackedBy(world, runbook))].join('; '))
    .catch((error: unknown) => messageOf(error))
  if (failed === '' || signal.aborted) return world
  const recreated = await remake(failed)
  // A new world begins at full size.
  if (hasStandbySize(recreated.topology))
    await progress.step('Standbys are scaled down', (note) => bringHome(recreated, note, signal))
  if (runbook !== undefined) await demandRoom(recreated, runbook)
  return recreated
}

/** @throws EnvironmentError if not even a new world has room */
export async function demandRoom(world: RunningWorld, runbook: Runbook, rig = { roomLackedBy }): Promise<void> {
  const lacking = await rig.roomLackedBy(world, runbook)
  if (lacking.length > 0)
    throw new EnvironmentError(`${lacking.join('; ')}, also in a new world; free some room, see: docker system df`)
}

/** What of a running world has no room for the writes of a runbook. */
export async function roomLackedBy(world: RunningWorld, runbook: Runbook): Promise<readonly string[]> {
  return lackingRoom(await roomOf(world), runbook)
}

/** @throws Error if the world is not healthy in time with home as primary, and the other regions at their standby size */
export async function bringHome(
  world: RunningWorld,
  note: (text: string) => void,
  signal: AbortSignal,
  rig?: HomeRig,
): Promise<void> {
  const demand = async (look: () => Promise<readonly string[]>): Promise<void> => {
    const missing = await until(look, readyWithinMs, signal, note)
    if (missing.length > 0) throw new Error(`not so within ${readyWithinMs / 1000} s: ${missing.join('; ')}`)
  }
  await demand(() => missingInEach(world, (seen) => stepHome(seen, rig)))
  const { home } = world.topology
  // After a failback etcd's leader is briefly in the primary's region, which would add an election to the next RTO.
  // A timeout is not an error: some topologies have no other place for it.
  const leaderProblems = async (): Promise<readonly string[]> => {
    const { controllers } = await (rig === undefined ? viewControllers(world) : rig.view(world))
    return controllers[home]?.etcd.leader === home ? [`etcd's leader is still in region ${home}`] : []
  }
  if (world.topology.regions.length > 1) await until(leaderProblems, leaderMoveTimeoutMs, signal, note)
  if (!hasStandbySize(world.topology)) return
  const record = currentEpoch(await viewControllers(world))
  if (record?.primary === home)
    await scaleDown(world, { primary: home, epoch: record.epoch, hasClients: false }, signal)
  await demand(async () => missingForFresh(await viewWorld(world), home))
}

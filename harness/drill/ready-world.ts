// Resets a world between drills, so that each drill starts healthy and in the stack's initial configuration.
import { dataSetsIn, stackOf, waitLimitMs } from '#harness/registry.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { messageOf } from '#runtime/message-of.ts'
import { requireHosts } from '#world/swarm/host-status.ts'
import { labelledConditions, waitUntil } from '#runtime/wait.ts'
import { healWorld } from './heal-world.ts'
import { isDueForRecreation, leftoverReason } from './leftover-state.ts'
import { watchRivalPrimaries } from './recovery-wait.ts'
import type { Note, Progress } from './progress.ts'

const readyWithinMs = 120_000

export interface ReadyOptions<World extends RunningWorld = RunningWorld> {
  /** Replaces a world that cannot be repaired. */
  readonly recreate: (why: string) => Promise<World>
  /** The next runbook. The world must have capacity for its writes. */
  readonly runbook?: Runbook
  readonly progress: Progress
  readonly signal: AbortSignal
}

/** Heals leftover faults and fails back. Recreates the world if that fails, or if it is unfit for the next drill. */
export async function prepareWorld<World extends RunningWorld>(
  world: World,
  options: ReadyOptions<World>,
): Promise<World> {
  const { progress, signal, recreate, runbook } = options
  if (runbook !== undefined && (await isDueForRecreation(world)))
    return prepareWorld(await recreate(leftoverReason), options)
  const { healed, left } = await healWorld(world)
  await requireHosts(world, signal)
  if (healed.length > 0) await progress.step(`Clean up: ${healed.join('; ')}`, () => Promise.resolve())
  const { drills } = stackOf(world.topology)
  const title = `Wait for a healthy world${drills === undefined ? '' : ' with the home region as primary'}`
  const failed = await progress
    .step(title, (note) => restoreHomePrimary(world, note, signal))
    .then(async () =>
      [...left, ...(runbook === undefined ? [] : await findCapacityShortfalls(world, runbook))].join('; '),
    )
    .catch((error: unknown) => messageOf(error))
  if (failed === '' || signal.aborted) return world
  const recreated = await recreate(failed)
  if (drills?.needsInitialReset(recreated.topology) === true)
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
  return stackOf(world.topology).drills?.capacityShortfalls(world, runbook) ?? []
}

/** Waits for a healthy world, after failing back if the stack supports that. @throws Error on timeout */
export async function restoreHomePrimary(world: RunningWorld, note: Note, signal: AbortSignal): Promise<void> {
  const { drills } = stackOf(world.topology)
  if (drills !== undefined) return drills.reset(world, note, signal)
  const poll = () => labelledConditions(dataSetsIn(world), (each) => each.problems({ atHome: true }))
  const withinMs = waitLimitMs(world.topology, 'resynced', readyWithinMs)
  const isHopeless = watchRivalPrimaries(world, dataSetsIn(world)[0])
  const missing = await waitUntil(poll, withinMs, signal, note, undefined, isHopeless)
  if (missing.length > 0) throw new Error(`the world did not become ready: ${missing.join('; ')}`)
}

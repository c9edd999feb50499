// Resets a world between drills, so that each drill starts healthy and in the stack's initial configuration.
import { readProblems, stackOf, waitLimitMs } from '#extensions/registry.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { messageOf } from '#util/errors.ts'
import { requireHosts } from '#world/remote-hosts/host-status.ts'
import { waitUntil } from '#util/wait.ts'
import { scalesStandbys } from '#world/registry.ts'
import type { Note, Progress } from '#extensions/progress.ts'
import { monitorRivalPrimaries } from '../final-state/recovery-wait.ts'
import { healWorld } from './heal-world.ts'

const readyWithinMs = 120_000

export interface ReadyOptions<World extends ContainerWorld = ContainerWorld> {
  /** Replaces a world that cannot be repaired. */
  readonly recreate: (why: string) => Promise<World>
  /** Set if the world has just been created or reset, so that there is nothing to heal. */
  readonly isUnused?: boolean
  readonly progress: Progress
  readonly signal: AbortSignal
}

/** Heals leftover faults and fails back. Recreates the world if that fails. */
export async function prepareWorld<World extends ContainerWorld>(
  world: World,
  options: ReadyOptions<World>,
): Promise<World> {
  const { progress, signal, recreate } = options
  const { healed, left } = options.isUnused ? { healed: [], left: [] } : await healWorld(world)
  await requireHosts(world, signal)
  if (healed.length > 0) progress.announce?.(`cleaned up: ${healed.join('; ')}`)
  const canReset = stackOf(world.topology).reset !== undefined
  const title = `Wait for a healthy world${canReset ? ' with the home region as primary' : ''}`
  const failed = await progress
    .step(title, (note) => restoreHomePrimary(world, note, signal))
    .then((fullStores) => [...left, ...fullStores].join('; '))
    .catch((error: unknown) => messageOf(error))
  if (failed === '' || signal.aborted) return world
  const recreated = await recreate(failed)
  if (scalesStandbys(recreated.topology))
    await progress.step('Scale down the standby regions', (note) => restoreHomePrimary(recreated, note, signal))
  return recreated
}

/**
 * Waits for a healthy world, after failing back if the stack supports that.
 * @returns a message for each store that is nearly full
 * @throws Error on timeout
 */
export async function restoreHomePrimary(
  world: ContainerWorld,
  note: Note,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const stack = stackOf(world.topology)
  if (stack.reset !== undefined) return stack.reset(world, note, signal)
  const poll = () => readProblems(world, { atHome: true })
  const withinMs = waitLimitMs(world.topology, 'resynced', readyWithinMs)
  const missing = await waitUntil(poll, withinMs, signal, note, undefined, monitorRivalPrimaries(world))
  if (missing.length > 0) throw new Error(`the world did not become ready: ${missing.join('; ')}`)
  return []
}

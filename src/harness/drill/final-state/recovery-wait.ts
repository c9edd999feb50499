// Ends the wait for a healthy stack early if nothing demotes a second primary.
import { dataSetsOf, describeStack, waitLimitMs } from '#harness/registry.ts'
import { waitUntil } from '#util/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { readPrimaries } from '../steps/primaries.ts'

/** Redis Sentinel needs 10 to 20 s to demote a primary that returns. */
const demotionMs = 25_000
/** A health check makes several requests per region, and competes with the region that is starting. */
const resyncPollMs = 750

/** Returns a function to poll: whether several members have claimed to be primary for `forMs` without any active fault. */
export function watchRivalPrimaries(world: RunningWorld, dataSet = dataSetsOf(world.topology)[0], forMs = demotionMs) {
  const { hasPrimary, hasEpochs } = describeStack(dataSet.topology)
  let sinceMs = Infinity
  return async (): Promise<boolean> => {
    if (!hasPrimary || hasEpochs) return false
    const ledger = await world.wan.readLedger().catch(() => null)
    const hasRivals = ledger?.length === 0 && (await readPrimaries(world, dataSet)).length > 1
    sinceMs = hasRivals ? Math.min(sinceMs, performance.now()) : Infinity
    return performance.now() - sinceMs >= forMs
  }
}

/** `waitUntil` for a step. @throws Error if two primaries persist and the step has no time limit of its own */
export async function waitForResync(
  world: RunningWorld,
  ...[poll, withinMs, signal, note]: Parameters<typeof waitUntil>
): Promise<readonly string[]> {
  const mayGiveUp = withinMs === waitLimitMs(world.topology, 'resynced', 0)
  const isHopeless = mayGiveUp ? watchRivalPrimaries(world, undefined, 2 * demotionMs) : undefined
  const missing = await waitUntil(poll, withinMs, signal, note, resyncPollMs, isHopeless)
  if (missing.length === 0 || !(await isHopeless?.())) return missing
  throw new Error(`nothing demoted the second primary: ${missing.join('; ')}. To wait longer, set "within"`)
}

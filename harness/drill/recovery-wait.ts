// Ends the wait for a healthy stack early if nothing demotes a second primary.
import { type DataSetAdapter, describeStack, readPrimaries } from '#harness/stack.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { readLedger } from '#world/wan-calls.ts'

/** Redis Sentinel needs 10 to 20 s to demote a primary that returns. */
export const demotionMs = 25_000

/** Returns a function to poll: whether several members have claimed to be primary for `forMs` without any active fault. */
export function watchRivalPrimaries(world: RunningWorld, dataSet: DataSetAdapter, forMs = demotionMs) {
  const { hasPrimary, hasEpochs } = describeStack(dataSet.topology)
  let sinceMs = Infinity
  return async (): Promise<boolean> => {
    if (!hasPrimary || hasEpochs) return false
    const ledger = await readLedger(world).catch(() => null)
    const hasRivals = ledger?.length === 0 && (await readPrimaries(dataSet)).length > 1
    sinceMs = hasRivals ? Math.min(sinceMs, performance.now()) : Infinity
    return performance.now() - sinceMs >= forMs
  }
}

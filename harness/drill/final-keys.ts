// Reads the keys of the `set` workload back in every region.
import { checkAllStoresRead } from '#harness/measure/verdict/checks.ts'
import type { FinalState, FinalStateContext } from '#harness/stack.ts'
import { finalReadReply } from '#protocol/driver.ts'
import type { Check } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import { messageOf } from '#runtime/message-of.ts'
import { throwIfInterrupted, waitUntil } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'

const intervalMs = 1000
const batchSize = 500
const batchTimeoutMs = 60_000

/** The keys that a region found, or the reason why it could not read them. */
type Reading = ReadonlySet<string> | string

async function readKeys(
  world: RunningWorld,
  host: string,
  writes: readonly Operation[],
  signal: AbortSignal,
): Promise<Reading> {
  const keys = new Set<string>()
  for (let from = 0; from < writes.length; from += batchSize) {
    throwIfInterrupted(signal)
    const body = { writes: writes.slice(from, from + batchSize).map(({ key, id }) => ({ key, id })) }
    try {
      const call = {
        method: 'POST',
        path: '/final-read',
        body,
        reply: finalReadReply,
        timeoutMs: batchTimeoutMs,
      } as const
      for (const key of (await world.gateway.control(host, call)).present) keys.add(key)
    } catch (error) {
      return messageOf(error)
    }
  }
  return keys
}

function areEqual(left: Reading | undefined, right: Reading | undefined): boolean {
  return typeof left === 'object' && typeof right === 'object' && left.symmetricDifference(right).size === 0
}

/**
 * Reads until two consecutive rounds agree in all regions, because a member that rejoins may still roll writes back.
 * If the regions still differ after `withinMs`, a key counts as present only if every readable region has it.
 * @param service the service that answers POST /final-read in each region
 */
export async function readFinalKeys(
  world: RunningWorld,
  service: string,
  { operations, progress, signal }: FinalStateContext,
  withinMs = 30_000,
): Promise<FinalState> {
  const { regions } = world.topology
  const writes = operations.filter(
    ({ kind, sentNs, outcome }) => kind === 'write' && (sentNs !== null || outcome === 'ok'),
  )
  if (operations.length === 0)
    return { finalReads: { primary: { keys: new Set() }, derived: {} }, checks: [checkAllStoresRead([], false)] }
  const readAll = (): Promise<readonly Reading[]> =>
    Promise.all(regions.map((region) => readKeys(world, `${service}.${region}`, writes, signal)))
  let previous: readonly Reading[] = []
  let latest: readonly Reading[] = []
  await progress.step('Final reads', async (note) => {
    latest = await readAll()
    const poll = async (): Promise<readonly string[]> => {
      await world.sleep(intervalMs)
      ;[previous, latest] = [latest, await readAll()]
      return [...previous, ...latest].every((each) => areEqual(each, latest[0]))
        ? []
        : ['waiting for the reads to agree']
    }
    await waitUntil(poll, withinMs, signal, note, 0)
  })

  const stable = latest.filter((each, index): each is ReadonlySet<string> => areEqual(each, previous[index]))
  const failures = latest.flatMap((each, index) => {
    const reason = typeof each === 'string' ? each : 'the data is still changing'
    return areEqual(each, previous[index]) ? [] : [{ reason: `${regions[index]}: ${reason}`, isExcused: true }]
  })
  const read = checkAllStoresRead(failures, false)
  if (stable.length === 0) return { finalReads: { primary: null, derived: {} }, checks: [read] }
  const keys = stable.reduce((all, each) => all.intersection(each))
  const differing = stable.reduce((all, each) => all.union(each)).size - keys.size
  const agree: Check = {
    name: 'regions agree',
    kind: 'safety',
    status: differing > 0 ? 'fail' : read.status,
    reason: `${differing} keys are visible in some regions only`,
  }
  return { finalReads: { primary: { keys }, derived: {} }, checks: [read, agree] }
}

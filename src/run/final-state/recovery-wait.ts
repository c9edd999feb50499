// Ends the wait for a healthy stack early if nothing demotes a second primary, or if every member has exited.
import { dataSetsOf, describeStack, readRoles, waitLimitMs } from '#extensions/registry.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { allLeaves } from '#schema/runbook/runbook-steps.ts'
import type { DataSet } from '#schema/topology/data-set.ts'
import { includesTarget } from '#schema/topology/service.ts'
import { waitUntil } from '#util/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { type Changes, lastChangeNs } from '../steps/changes.ts'
import { readPrimaries } from '../steps/primaries.ts'

/** How long two primaries may coexist. Redis Sentinel needs 10 to 20 s to demote a primary that returns. */
const demotionMs = 25_000
/** How long to wait for something other than Docker, such as a supervisor, to restart a member that has exited. */
const restartMs = 10_000
/**
 * The interval between health checks. Each makes several requests per region, and competes with the region that is
 * starting.
 */
const resyncPollMs = 750

/** Returns a function to poll: whether `check` has been true at every poll for `forMs`. */
function lastsFor(forMs: number, check: () => Promise<boolean>): () => Promise<boolean> {
  let sinceMs = Infinity
  return async () => {
    sinceMs = (await check()) ? Math.min(sinceMs, performance.now()) : Infinity
    return performance.now() - sinceMs >= forMs
  }
}

/** Returns a function to poll: whether several members have claimed to be primary for `forMs` without any active fault. */
export function monitorRivalPrimaries(
  world: RunningWorld,
  dataSet = dataSetsOf(world.topology)[0],
  forMs = demotionMs,
) {
  const { hasPrimary, hasEpochs } = describeStack(dataSet.topology)
  return lastsFor(forMs, async () => {
    if (!hasPrimary || hasEpochs) return false
    const ledger = await world.wan.readLedger().catch(() => null)
    return ledger?.length === 0 && (await readPrimaries(world, dataSet)).length > 1
  })
}

/** Whether every member has exited. A container that Docker is about to restart does not count as exited. */
export async function haveAllMembersExited(world: RunningWorld, dataSet: DataSet): Promise<boolean> {
  const exited = (await world.containers().catch(() => [])).filter(({ state }) => state === 'exited')
  if (exited.length === 0) return false
  const { members } = await readRoles(world, dataSet)
  return members.length > 0 && members.every((member) => includesTarget(exited, member))
}

/** Returns a function to poll: whether every member has exited, and nothing has started one again. */
export function monitorExitedMembers(world: RunningWorld, dataSet: DataSet) {
  return lastsFor(restartMs, () => haveAllMembersExited(world, dataSet))
}

/** How long a step has already waited in vain for `resynced`, unless a fault, heal or command has followed it. */
export function timeSpentOnResyncMs(runbook: Runbook, { changes }: Readonly<{ changes: Changes }>): number {
  const waits = allLeaves(runbook).flatMap(({ at, step }) => (step['wait-for']?.event === 'resynced' ? at : []))
  const wait = changes.steps.findLast(({ at, failed }) => failed !== null && waits.includes(at))
  if (wait === undefined || BigInt(wait.fromNs) < (lastChangeNs(changes) ?? 0n)) return 0
  return sinceMs(BigInt(wait.fromNs), wait.toNs)
}

/**
 * Polls like `waitUntil`, for a step that waits for `resynced`.
 * @throws Error if two primaries persist and the step has no time limit of its own
 */
export async function waitForResync(
  world: RunningWorld,
  ...[poll, withinMs, signal, note]: Parameters<typeof waitUntil>
): Promise<readonly string[]> {
  const mayGiveUp = withinMs === waitLimitMs(world.topology, 'resynced', 0)
  const isHopeless = mayGiveUp ? monitorRivalPrimaries(world, undefined, 2 * demotionMs) : undefined
  const missing = await waitUntil(poll, withinMs, signal, note, resyncPollMs, isHopeless)
  if (missing.length === 0 || !(await isHopeless?.())) return missing
  throw new Error(`nothing demoted the second primary: ${missing.join('; ')}. To wait longer, set "within"`)
}

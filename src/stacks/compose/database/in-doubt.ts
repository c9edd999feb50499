// The first stage of an emulated failover (contributing/fault-injection.md#commits-in-doubt).
import type { FailoverMode } from '#schema/faults/database-failover.ts'
import type { ComposeWorld } from '../health.ts'
import { failoverOf, type ManagedStore } from '../topology.ts'
import { requestDroppedReplies, runInPods, storePod } from './control.ts'
import { controlLoad } from './pool.ts'

/** A client with one connection loses one reply, so each mode chooses another of a request's commits. */
const firstSkips = { reset: 0, silent: 1, 'new-address': 2 }

export interface InDoubt {
  readonly commits: number
  /** The server's error, if it could not hold commits. */
  readonly problem?: string
  /** No request was affected before this time. Absent if none was. */
  readonly firstNs?: bigint
  /** The client ports of the connections that lost a reply. */
  readonly mutedPorts: readonly number[]
}

/**
 * Drops the replies to a few commits. The cut must follow at once.
 * @param failover with `keepsIdle`, most connections of a pool remain intact
 * @throws EnvironmentError
 */
export async function putCommitsInDoubt(
  world: ComposeWorld,
  store: ManagedStore,
  failover: Readonly<{ mode: FailoverMode; mark: string; keepsIdle: boolean }>,
): Promise<InDoubt> {
  const { mode, mark, keepsIdle } = failover
  if (mode === 'read-only' || store.isOptional || failoverOf(store) === undefined || world.topology.driver === 'check')
    return { commits: 0, mutedPorts: [] }
  await runInPods(world, [storePod(store)], 'allow-muting', mark)
  // A low rate has too few commits, and the burst that announced the fault may have ended.
  await controlLoad(world, 'burst')
  const startNs = await world.wan.clockNs()
  const reply = await requestDroppedReplies(world, store, { keepsIdle, firstSkip: firstSkips[mode] })
  if ('problem' in reply) return { commits: 0, mutedPorts: [], firstNs: startNs, problem: reply.problem }
  const { commits, mutedPorts, quietMs } = reply
  return { commits, mutedPorts, firstNs: startNs + BigInt(Math.floor(quietMs * 1e6)) }
}

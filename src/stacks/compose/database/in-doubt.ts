// The first stage of an emulated failover (contributing/fault-injection.md#commits-in-doubt).
import type { FailoverMode } from '#schema/database-failover.ts'
import type { ComposeWorld } from '../health.ts'
import { failoverOf, type ManagedStore } from '../topology.ts'
import { requestDroppedReplies, runInPods, storePod } from './control.ts'

/** A client with one connection loses one reply, so each mode chooses another of a request's commits. */
const firstSkips = { reset: 0, silent: 1, 'new-address': 2 }

export interface InDoubt {
  readonly commits: number
  /** The server's error, if it could not hold commits. */
  readonly problem?: string
  /** No request was affected before this time. Absent if none was. */
  readonly firstNs?: bigint
  /** The client ports of the pooled connections that still work. */
  readonly ports: readonly number[]
}

/**
 * Drops the replies to a few commits. The cut must follow at once.
 * @param failover `ports` are those of the pooled connections, some of which must be idle afterwards if `keepsIdle` is set
 * @throws EnvironmentError
 */
export async function putCommitsInDoubt(
  world: ComposeWorld,
  store: ManagedStore,
  failover: Readonly<{ mode: FailoverMode; mark: string; ports: readonly number[]; keepsIdle: boolean }>,
): Promise<InDoubt> {
  const { mode, mark, ports, keepsIdle } = failover
  if (mode === 'read-only' || store.isOptional || failoverOf(store) === undefined || world.topology.driver === 'check')
    return { commits: 0, ports }
  await runInPods(world, [storePod(store)], 'allow-muting', mark)
  const startNs = await world.wan.clockNs()
  const reply = await requestDroppedReplies(world, store, { keepsIdle, firstSkip: firstSkips[mode] })
  if ('problem' in reply) return { commits: 0, ports, firstNs: startNs, problem: reply.problem }
  const { commits, mutedPorts, poolPorts, quietMs, stalledMs } = reply
  // The requests that have queued meanwhile would keep every connection busy.
  await world.sleep(stalledMs)
  return {
    commits,
    firstNs: startNs + BigInt(Math.floor(quietMs * 1e6)),
    ports: [...ports, ...poolPorts].filter((port) => !mutedPorts.includes(port)),
  }
}

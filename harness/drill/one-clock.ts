// Metrics compare timestamps from many processes. This is valid only if all of them read the same kernel's clock.
import { stackOf } from '#harness/stack.ts'
import type { Topology } from '#protocol/topology.ts'
import { listServices } from '#world/deployment.ts'
import type { Check } from '#protocol/journal.ts'
import { clockReply } from '#protocol/wan.ts'
import { targetName, type RunningWorld, type Target } from '#world/running-world.ts'

/** Allows for a busy machine. */
const timeoutMs = 5000

/** The hosts whose timestamps appear in a drill's record. Each has firedrill's control listener. */
export function timedHosts(topology: Topology): readonly string[] {
  const timed = new Set(['client', ...(stackOf(topology).drills?.timedServices ?? [])])
  return listServices(topology).flatMap((each) => (timed.has(each.service) ? [targetName(each)] : []))
}

const call = { method: 'GET', path: '/clock', reply: clockReply, timeoutMs } as const

/**
 * Returns `unknown` unless all processes confirm the same kernel, because the measurement error is then unbounded.
 * @param dormant stopped containers to skip. They start on the same Docker host as the rest of their region.
 */
export async function checkSharedClock(
  { gateway, topology }: Pick<RunningWorld, 'gateway' | 'topology'>,
  dormant: readonly Target[] = [],
): Promise<Check> {
  const name = 'times of one clock'
  const hosts = timedHosts(topology).filter((host) => !dormant.some((each) => targetName(each) === host))
  const queried = ['wan', ...hosts]
  const responses = await Promise.allSettled([gateway.wan(call), ...hosts.map((host) => gateway.control(host, call))])
  const kernels = responses.map((each) => (each.status === 'fulfilled' ? each.value.kernel : null))
  const one = kernels.find((each) => each !== null)
  const others = queried.filter((_, index) => kernels[index] !== one)
  if (others.length === 0)
    return {
      name,
      kind: 'validity',
      status: 'pass',
      reason: `${queried.length} processes read the monotonic clock of the same kernel, so there is no clock skew`,
    }
  return {
    name,
    kind: 'validity',
    status: 'unknown',
    reason: `could not confirm that all processes read the same kernel's clock: the clock skew of ${others.join(', ')} is unknown`,
  }
}

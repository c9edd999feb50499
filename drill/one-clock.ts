// Metrics compare timestamps from many processes. This is valid only if all of them read the same kernel's clock.
import type { Check } from '#protocol/journal.ts'
import { serviceInstances } from '#protocol/layout.ts'
import { clockReply } from '#protocol/wan.ts'
import { targetName } from '#world/docker/world-containers.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'

/** Allows for a busy machine. */
const timeoutMs = 5000

/** Services whose timestamps appear in a drill's record. */
const timed = ['controller', 'postgres', 'gate', 'client']

const call = { method: 'GET', path: '/clock', reply: clockReply, timeoutMs } as const

/**
 * Returns `unknown` unless all processes confirm the same kernel, because the measurement error is then unbounded.
 * @param dormant stopped containers to skip. They start on the same Docker host as their region's controller.
 */
export async function checkSharedClock(
  { gateway, topology }: Pick<RunningWorld, 'gateway' | 'topology'>,
  dormant: readonly Target[] = [],
): Promise<Check> {
  const name = 'times of one clock'
  const hosts = serviceInstances(topology, timed)
    .map(({ service, site }) => `${service}.${site}`)
    .filter((host) => !dormant.some((each) => targetName(each) === host))
  const queried = ['wan', ...hosts]
  const responses = await Promise.allSettled([gateway.wan(call), ...hosts.map((host) => gateway.control(host, call))])
  const kernels = responses.map((each) => (each.status === 'fulfilled' ? each.value.kernel : null))
  const one = kernels.find((each) => each !== null)
  const others = queried.filter((_, index) => kernels[index] !== one)
  if (others.length === 0)
    return {
      name,
      status: 'pass',
      reason: `${queried.length} processes read the monotonic clock of the same kernel, so there is no clock skew`,
    }
  return {
    name,
    status: 'unknown',
    reason: `could not confirm that all processes read the same kernel's clock: the clock skew of ${others.join(', ')} is unknown`,
  }
}

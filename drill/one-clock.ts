// Every figure is computed from times that many processes read. They can be held against each other while one kernel gives them all.
import type { Check } from '#protocol/journal.ts'
import { servicesCalled } from '#protocol/layout.ts'
import { clockReply } from '#protocol/wan.ts'
import { targetName } from '#world/docker/world-containers.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'

/** A world is healthy when it is asked, but the machine may be busy. */
const timeoutMs = 5000

/** Whose times are in a drill's record. */
const timed = ['controller', 'postgres', 'gate', 'client']

const call = { method: 'GET', path: '/clock', reply: clockReply, timeoutMs } as const

/**
 * `unknown` where the clocks are several, or it can't be seen that they are one: the error of each figure is unknown then.
 * @param dormant they can't be asked. The Docker that runs their region's controller starts them.
 */
export async function timesOfOneClock(
  { gateway, topology }: Pick<RunningWorld, 'gateway' | 'topology'>,
  dormant: readonly Target[] = [],
): Promise<Check> {
  const name = 'times of one clock'
  const hosts = servicesCalled(topology, timed)
    .map(({ service, site }) => `${service}.${site}`)
    .filter((host) => !dormant.some((each) => targetName(each) === host))
  const asked = ['wan', ...hosts]
  const seen = await Promise.allSettled([gateway.wan(call), ...hosts.map((host) => gateway.control(host, call))])
  const kernels = seen.map((each) => (each.status === 'fulfilled' ? each.value.kernel : null))
  const one = kernels.find((each) => each !== null)
  const others = asked.filter((_, index) => kernels[index] !== one)
  if (others.length === 0)
    return { name, status: 'pass', reason: `${asked.length} processes read the monotonic clock of one kernel: error 0` }
  return {
    name,
    status: 'unknown',
    reason: `expected that all processes read the clock of one kernel, did not see it of ${others.join(', ')}: how far their times are off is unknown`,
  }
}

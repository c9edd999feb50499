// Metrics compare timestamps from many processes. This is valid only if all of them read the WAN's clock, or
// one with a known offset. Boot IDs cannot show that, because time namespaces share them.
import type { Topology } from '#protocol/topology.ts'
import { listServices } from '#world/registry.ts'
import type { Check } from '#protocol/journal.ts'
import { clockReply } from '#protocol/wan.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { type Target, targetName } from '#protocol/service.ts'
import { readClockOffset } from '#world/host-clocks.ts'

/** Allows for a busy machine. */
const timeoutMs = 5000

/** The hosts whose timestamps appear in a drill's record. Each has firedrill's control listener. */
export function timedHosts(topology: Topology): readonly string[] {
  return listServices(topology)
    .filter(({ service, isTimed }) => isTimed === true || service === 'client')
    .map(targetName)
}

const call = { method: 'GET', path: '/clock', reply: clockReply, timeoutMs } as const

/**
 * Returns `unknown` unless the clock of each process, less its host's offset, lies between two readings of the WAN's.
 * @param dormant stopped containers to skip. They start on the same Docker host as the rest of their region.
 */
export async function checkSharedClock(
  world: Pick<RunningWorld, 'gateway' | 'wan' | 'topology'>,
  dormant: readonly Target[] = [],
): Promise<Check> {
  const name = 'times of one clock'
  const hosts = timedHosts(world.topology).filter((host) => !dormant.some((each) => targetName(each) === host))
  const agrees = async (host: string): Promise<boolean> => {
    const { offsetNs, errorNs } = await readClockOffset(world, host)
    const before = await world.gateway.wan(call)
    const atNs = BigInt((await world.gateway.control(host, call)).monotonicNs) - offsetNs
    const after = await world.gateway.wan(call)
    return atNs + errorNs >= BigInt(before.monotonicNs) && atNs - errorNs <= BigInt(after.monotonicNs)
  }
  const agreed = await Promise.all(hosts.map((host) => agrees(host).catch(() => false)))
  const others = hosts.filter((_, index) => !agreed[index])
  const clock = world.topology.swarm
    ? 'the hub, or one with a known offset'
    : 'the same kernel, so there is no clock skew'
  const reason =
    others.length === 0
      ? `${hosts.length + 1} processes read the monotonic clock of ${clock}`
      : `could not confirm that all processes agree with the WAN's clock: the clock skew of ${others.join(', ')} is unknown`
  return { name, kind: 'validity', status: others.length === 0 ? 'pass' : 'unknown', reason }
}

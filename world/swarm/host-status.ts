// The state of a world's remote hosts, for `status` and the dashboard. Pure.
import { type HostEstimate, maxSilenceMs, type RemoteHost, remoteHostsOf } from '#protocol/hosts.ts'
import type { Topology } from '#protocol/topology.ts'
import type { ContainerFacts } from '../running-world.ts'

/** `problem` includes a fix, and is null if the host works. */
export type HostStatus = RemoteHost & Readonly<{ estimate: HostEstimate | null; problem: string | null }>

/** @param estimates undefined if the WAN did not respond */
export function hostStatuses(
  { world, topology, containers }: { world: string; topology: Topology; containers: readonly ContainerFacts[] },
  estimates: Readonly<Record<string, HostEstimate>> | undefined,
): readonly HostStatus[] {
  const heal = `then run: ./firedrill heal --world ${world}`
  return remoteHostsOf(topology).map((host) => {
    const status = { ...host, estimate: estimates?.[host.name] ?? null, problem: null }
    if (containers.some((each) => each.host === host.name && each.state === 'unreachable'))
      return { ...status, problem: `Docker does not respond; check docker --context ${host.name} info, ${heal}` }
    if (estimates === undefined || (status.estimate?.silentMs ?? Infinity) < maxSilenceMs) return status
    return { ...status, problem: `its uplink does not answer the WAN; check that UDP port 4789 is open, ${heal}` }
  })
}

export function describeHost({ estimate, problem }: HostStatus): string {
  if (problem !== null) return `UNREACHABLE: ${problem}`
  if (estimate === null) return 'round trip and clock offset unknown'
  const offset = `${(Number(estimate.offsetNs) / 1e6).toFixed(2)} ± ${estimate.errorMs.toFixed(2)} ms`
  return `round trip ${estimate.roundTripMs.toFixed(2)} ms, monotonic clock offset ${offset}`
}

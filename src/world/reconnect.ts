// Reconnects containers that were disconnected from their site's network, with their original static addresses.
import type Dockerode from 'dockerode'
import { targetName } from '#schema/topology/service.ts'
import { containerHandle, listContainers } from './docker/world-containers.ts'
import { dockerAt } from './swarm/host-client.ts'

/** @returns the names of the reconnected containers */
export async function reconnect(docker: Dockerode, world: string): Promise<readonly string[]> {
  const reconnected: string[] = []
  for (const each of await listContainers(docker, world)) {
    if (each.networks.length > 0 || each.site === null || each.state === 'unreachable') continue
    const name = targetName(each)
    const { HostConfig: wanted } = await containerHandle(docker, each).inspect()
    const known = ((wanted.ExtraHosts ?? []) as readonly string[]).find((host) => host.startsWith(`${name}:`))
    if (known === undefined) continue
    await dockerAt(docker, each.host)
      .getNetwork(wanted.NetworkMode ?? '')
      .connect({
        Container: each.id,
        EndpointConfig: { IPAMConfig: { IPv4Address: known.slice(name.length + 1) } },
      })
    reconnected.push(name)
  }
  return reconnected
}

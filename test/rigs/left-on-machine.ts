// Counts the Docker resources that remain of a world.
import type Dockerode from 'dockerode'
import { worldLabel } from '#world/docker/world-containers.ts'

/** Returns the total number of containers, networks and volumes. */
export async function countLeftoverResources(docker: Dockerode, world: string): Promise<number> {
  const label = [`${worldLabel}=${world}`]
  const [containers, networks, volumes] = await Promise.all([
    docker.listContainers({ all: true, filters: { label } }),
    docker.listNetworks({ filters: { label } }),
    docker.listVolumes({ filters: { label } }),
  ])
  return containers.length + networks.length + (volumes.Volumes ?? []).length
}

/**
 * Counts the networks that the output of `down` reports as not removable. Docker miscounts a network's endpoints when
 * containers exit simultaneously, and then keeps the network until it restarts.
 */
export function countStuckNetworks(output: string): number {
  return /Docker could not remove unused networks \((.+?)\)/.exec(output)?.[1]?.split(', ').length ?? 0
}

import { totalmem } from 'node:os'
import type { Topology } from '#protocol/topology.ts'
import { hasTmpfsDisks } from '#world/registry.ts'
import { hostConfig } from './shared.ts'

/** Returns a problem if the in-memory disks of the topology in `file` fit neither on this machine nor on the Docker host. */
export async function checkDiskMemory(file: string, topology: Topology): Promise<readonly string[]> {
  if (topology.hosts !== undefined || !hasTmpfsDisks(topology)) return []
  // The Docker client is slow to load.
  const { checkMemory } = await import('#world/prerequisites.ts')
  if (checkMemory(totalmem(), topology).fix === null) return []
  const docker = await (await import('#world/docker/docker-engine.ts')).probeEngine(hostConfig())
  const { what, fix } = checkMemory(docker.state === 'ready' ? docker.engine.memoryBytes : totalmem(), topology)
  return fix === null ? [] : [`${file}: ${what}; ${fix}`]
}

// Executes `fence`, which stops a region from outside, as a cloud's control plane does.
import { includesTarget, type Service } from '#schema/topology/service.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { retryUntilSuccess } from '#util/wait.ts'
import { keepStopped } from '#world/fence.ts'
import { listServices } from '#world/registry.ts'
import type { ContainerWorld } from '#world/running-world.ts'

/** The time allowed for a power loss to finish killing the same containers. */
const retryMs = 10_000
/** The path of a container's cgroup includes its ID. Its PID namespace may be shared with other processes. */
const killByCgroup = 'kill -KILL $(grep -lsF -- "$1" /proc/[0-9]*/cgroup | cut -d/ -f3)'

const isStore = ({ role, product }: Service): boolean => role === 'replica' || product !== undefined

/** The services that a fence stops. The testbed's own containers keep running. */
export function listFenceTargets(topology: Topology, region: Region): readonly Service[] {
  return listServices(topology).filter(
    ({ site, kind, image }) => site === region && kind === 'stack' && image === undefined,
  )
}

/**
 * Freezes the region's services, so that they accept no write. That is much quicker than a kill.
 * @returns a function that kills them, which the caller may delay until the failover is over
 */
export async function fenceRegion(
  world: ContainerWorld,
  region: Region,
  signal: AbortSignal,
): Promise<() => Promise<void>> {
  const services = listFenceTargets(world.topology, region)
  await keepStopped(world, services)
  const freeze = async (): Promise<void> =>
    world.pause(
      (await world.containers()).filter((facts) => includesTarget(services, facts) && facts.state === 'running'),
    )
  await retryUntilSuccess(freeze, retryMs, { signal })
  // Docker thaws a container to kill it, so the stores come last.
  const storesLast = services.toSorted((left, right) => Number(isStore(left)) - Number(isStore(right)))
  return async () => {
    // Docker signals only the first process, so the others could still answer the queries that have queued up.
    const frozen = (await world.containers()).filter(({ state }) => state === 'paused')
    const stores = frozen.filter((container) => includesTarget(services.filter(isStore), container))
    // This fails if a power loss has killed the container in the meantime.
    await Promise.allSettled(
      stores.map((store) => world.execWithTools(store, ['bash', '-c', killByCgroup, 'bash', store.id])),
    )
    for (const service of storesLast) await world.kill([service])
  }
}

// Keeps `fault heal` from starting a former primary after a failover that a person has made by hand.
import { readRoles } from '#extensions/registry.ts'
import { listFenceTargets } from '#run/steps/fence.ts'
import { includesTarget, targetName } from '#schema/topology/service.ts'
import { formatList } from '#schema/values.ts'
import { keepStopped, readFenced } from '#world/fence.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { isDrained } from '#world/steering/traffic.ts'

async function hasFailedOver(world: ContainerWorld): Promise<boolean> {
  const { home } = world.topology
  if (await isDrained(world, home)) return true
  const { members } = await readRoles(world)
  return members.some(({ site, role }) => site !== home && role === 'primary')
}

/**
 * Fences the services of the home region that are not running, if another region has taken over. A person may have
 * stopped them with Docker, which leaves no record of a fence.
 * @returns a notice that names the services which the heal leaves stopped, or null if there are none
 */
export async function fenceFormerPrimary(world: ContainerWorld): Promise<string | null> {
  const { topology } = world
  if (!topology.rebuildsFormerPrimary) return null
  const running = (await world.containers()).filter(({ state }) => state === 'running' || state === 'paused')
  const stopped = listFenceTargets(topology, topology.home).filter((service) => !includesTarget(running, service))
  if (stopped.length === 0) return null
  if (await hasFailedOver(world)) await keepStopped(world, stopped)
  const fenced = await readFenced(world)
  const names = stopped.filter((service) => fenced.includes(targetName(service))).map(({ service }) => service)
  if (names.length === 0) return null
  return `region ${topology.home} is fenced, so the heal does not start ${formatList(names)}. To use that region again, follow the failback in recovery-plan.md`
}

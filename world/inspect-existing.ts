// Inspects an existing world's containers, ledger and data before `up` or `run` changes it.
import type Dockerode from 'dockerode'
import { dataSetsOf, dataSetsInRegion, portsOf } from '#protocol/data-set.ts'
import { readinessCustomer } from '#protocol/own-customers.ts'
import type { Topology } from '#protocol/topology.ts'
import { ledgerReply } from '#protocol/wan.ts'
import { runInContainer } from './docker/docker-output.ts'
import { openWorldOn } from './docker/docker-world.ts'
import type { ExistingWorld } from './existing.ts'
import { usesOriginalDisks } from './lost-disks.ts'
import { imageId } from './images/base.ts'
import type { BuiltImages } from './images/build-images.ts'
import { dataSetViews } from './view/by-data-set.ts'
import { queryController } from './view/query-status.ts'
import { readDormantTargets, includesTarget } from './view/sizes.ts'
import type { ContainerFacts, Target } from './running-world.ts'
import { readTopology, recreateCommand } from './topology-environment.ts'
import { missingContainers, readInventory, targetName, worldLabel } from './docker/world-containers.ts'
import { topologyDifferences } from './topology-difference.ts'

const answersWithinMs = 5000
/** `exec` can be delayed for a long time while Docker starts another world's containers. */
const countsWithinMs = 60_000

/** @param images the required images, or null to accept any */
export async function inspectExistingWorld(
  docker: Dockerode,
  name: string,
  topology: Topology,
  images: BuiltImages | null,
): Promise<ExistingWorld> {
  const { containers, topology: existingTopology } = await readInventory(docker, name)
  const { Volumes: volumes } = await docker.listVolumes({ filters: { label: [`${worldLabel}=${name}`] } })
  const [difference, state, counts] = await Promise.all([
    differenceOf(docker, containers, topology, images),
    queryWorld(docker, name, containers),
    countsOf(docker, existingTopology ?? topology, containers),
  ])
  const awake = containers.filter((each) => !includesTarget(state?.dormant ?? [], each) || each.state === 'paused')
  const inState = (...states: readonly ContainerFacts['state'][]): readonly string[] =>
    awake.filter(({ state }) => states.includes(state)).map(targetName)
  return {
    name,
    containers: containers.length,
    volumes: (volumes ?? []).length,
    absent: missingContainers(existingTopology ?? topology, containers),
    ended: inState('created', 'exited', 'dead', 'restarting', 'removing'),
    paused: inState('paused'),
    difference,
    recreate: recreateCommand(name, topology),
    faults: state?.faults ?? null,
    // Backups may hold orders that were deleted.
    orders: maxOrderCount(counts, state?.isAsMade === true && existingTopology?.backups !== true),
  }
}

/** Describes how the containers differ from those that `up` would create. Returns null if they match. */
async function differenceOf(
  docker: Dockerode,
  containers: readonly ContainerFacts[],
  topology: Topology,
  images: BuiltImages | null,
): Promise<string | null> {
  const known = new Set(images?.images.map(({ id }) => id))
  // Skip the app: it shares the gate's image, or has a user-supplied one that is checked below.
  if (images !== null && containers.some(({ service, image }) => service !== 'app' && !known.has(image)))
    return 'its images are older than this checkout'
  const wan = containers.find(({ service }) => service === 'wan')
  if (wan === undefined) return null
  const facts = await docker.getContainer(wan.id).inspect()
  const actual = readTopology(facts.Config.Env)
  if (actual === null) return 'its settings are not valid in this version of firedrill'
  const changed = topologyDifferences(topology, actual)
  if (changed.length > 0) return changed.map((each) => `${each.name} ${each.actual} -> ${each.wanted}`).join(', ')
  if (topology.app === null) return null
  const built = await imageId(docker, topology.app)
  const isStale = containers.some(({ service, image }) => service === 'app' && image !== built)
  return isStale ? `the image ${topology.app} has changed` : null
}

/** Returns null if the world is unreachable. */
async function queryWorld(
  docker: Dockerode,
  name: string,
  containers: readonly ContainerFacts[],
): Promise<{
  readonly faults: readonly string[]
  readonly isAsMade: boolean
  readonly dormant: readonly Target[]
} | null> {
  if (containers.find(({ service }) => service === 'wan')?.state !== 'running') return null
  try {
    await using world = await openWorldOn(docker, name)
    const call = { method: 'GET', path: '/ledger', reply: ledgerReply, timeoutMs: answersWithinMs } as const
    const { entries } = await world.gateway.wan(call)
    const originalDiskChecks = dataSetViews(world).map(async (view) => {
      const { regions } = view.topology
      const answers = regions.map(async (region) => queryController(view, region, answersWithinMs).catch(() => []))
      return usesOriginalDisks(view.topology, (await Promise.all(answers)).flat())
    })
    const faults = entries.map(({ id, kind, target }) => `${kind} of ${target} (id ${id})`)
    return {
      faults,
      isAsMade: (await Promise.all(originalDiskChecks)).every(Boolean),
      dormant: await readDormantTargets(world),
    }
  } catch {
    return null
  }
}

/** Counts the orders in each region, summed over data sets. The count is null if a Postgres does not respond. */
async function countsOf(
  docker: Dockerode,
  topology: Topology,
  containers: readonly ContainerFacts[],
): Promise<readonly (number | null)[]> {
  const running = containers.filter(({ service, state }) => service === 'postgres' && state === 'running')
  return await Promise.all(
    topology.regions.map(async (region) => {
      const dataSets = dataSetsInRegion(dataSetsOf(topology), region)
      const found = running.find(({ site }) => site === region)
      if (found === undefined) return null
      const counts = await Promise.all(dataSets.map((each) => countOrders(docker, found.id, portsOf(each).postgres)))
      return counts.includes(null) ? null : counts.reduce<number>((sum, count) => sum + (count ?? 0), 0)
    }),
  )
}

/**
 * Returns the highest count, because regions can differ. Returns null instead of 0 unless the world is certainly empty.
 * @param hasOriginalDisks if false, lost disks may have held orders that are still in Kafka and Redis
 */
export function maxOrderCount(counts: readonly (number | null)[], hasOriginalDisks: boolean): number | null {
  const max = Math.max(...counts.map((each) => each ?? 0))
  return max === 0 && (counts.includes(null) || !hasOriginalDisks) ? null : max
}

async function countOrders(docker: Dockerode, id: string, port: number): Promise<number | null> {
  const query = `SELECT count(*) FROM orders WHERE customer <> '${readinessCustomer}'`
  const argv = ['psql', '-U', 'agent', '-h', '/var/run/postgresql', '-p', String(port), '-At', '-c', query, 'firedrill']
  const limit = { what: 'Postgres did not count its orders', limitMs: countsWithinMs }
  const counted = await runInContainer(docker, docker.getContainer(id), argv, limit).catch(() => null)
  return counted !== null && /^\d+\n$/.test(counted.stdout) ? Number(counted.stdout) : null
}

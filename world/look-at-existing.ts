// What there is of a world, as `up` and `run` have to know it before they touch it: from Docker, its ledger and its Postgres.
import type Dockerode from 'dockerode'
import { dataSetsOf, heldIn, portsOf } from '#protocol/data-set.ts'
import { readinessCustomer } from '#protocol/own-customers.ts'
import type { Topology } from '#protocol/topology.ts'
import { ledgerReply } from '#protocol/wan.ts'
import { runIn } from './docker/docker-output.ts'
import { openWorldOn } from './docker/docker-world.ts'
import type { ExistingWorld } from './existing.ts'
import { isAsMade } from './lost-disks.ts'
import { imageId } from './images/base.ts'
import type { BuiltImages } from './images/build-images.ts'
import { byDataSet } from './view/by-data-set.ts'
import { askController } from './view/ask.ts'
import { dormantOf, isAmong } from './view/sizes.ts'
import type { ContainerFacts, Target } from './running-world.ts'
import { readTopology, recreateCommand } from './topology-environment.ts'
import { absentFrom, lookAtContainers, targetName, worldLabel } from './docker/world-containers.ts'
import { topologyDifferences } from './topology-difference.ts'

const answersWithinMs = 5000
/** While Docker starts another world's containers, a program that is run in one that is there has to wait for its turn. */
const countsWithinMs = 60_000

/** @param images that are wanted; null: any will do */
export async function lookAtExisting(
  docker: Dockerode,
  name: string,
  topology: Topology,
  images: BuiltImages | null,
): Promise<ExistingWorld> {
  const { containers, topology: given } = await lookAtContainers(docker, name)
  const { Volumes: volumes } = await docker.listVolumes({ filters: { label: [`${worldLabel}=${name}`] } })
  const [difference, asked, counts] = await Promise.all([
    differenceOf(docker, containers, topology, images),
    askWorld(docker, name, containers),
    countsOf(docker, given ?? topology, containers),
  ])
  const awake = containers.filter((each) => !isAmong(asked?.dormant ?? [], each) || each.state === 'paused')
  const inState = (...states: readonly ContainerFacts['state'][]): readonly string[] =>
    awake.filter(({ state }) => states.includes(state)).map(targetName)
  return {
    name,
    containers: containers.length,
    volumes: (volumes ?? []).length,
    absent: absentFrom(given ?? topology, containers),
    ended: inState('created', 'exited', 'dead', 'restarting', 'removing'),
    paused: inState('paused'),
    difference,
    recreate: recreateCommand(name, topology),
    faults: asked?.faults ?? null,
    // Backups may hold orders that were deleted.
    orders: mostOrders(counts, asked?.isAsMade === true && given?.backups !== true),
  }
}

/** Of containers that are there; null: they are those that `up` would start. */
async function differenceOf(
  docker: Dockerode,
  containers: readonly ContainerFacts[],
  topology: Topology,
  images: BuiltImages | null,
): Promise<string | null> {
  const known = new Set(images?.images.map(({ id }) => id))
  // The app has the image of the gates, or is the user's own.
  if (images !== null && containers.some(({ service, image }) => service !== 'app' && !known.has(image)))
    return 'its images are older than this checkout'
  const wan = containers.find(({ service }) => service === 'wan')
  if (wan === undefined) return null
  const facts = await docker.getContainer(wan.id).inspect()
  const seen = readTopology(facts.Config.Env)
  if (seen === null) return 'another version of firedrill made it'
  const changed = topologyDifferences(topology, seen)
  if (changed.length > 0) return changed.map(({ name, seen, wanted }) => `${name} ${seen} -> ${wanted}`).join(', ')
  if (topology.app === null) return null
  const built = await imageId(docker, topology.app)
  const isStale = containers.some(({ service, image }) => service === 'app' && image !== built)
  return isStale ? `the image ${topology.app} has changed` : null
}

/** Null: it can't be asked. */
async function askWorld(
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
    const areAsMade = byDataSet(world).map(async (view) => {
      const { regions } = view.topology
      const answers = regions.map(async (region) => askController(view, region, answersWithinMs).catch(() => []))
      return isAsMade(view.topology, (await Promise.all(answers)).flat())
    })
    const faults = entries.map(({ id, kind, target }) => `${kind} of ${target} (id ${id})`)
    return { faults, isAsMade: (await Promise.all(areAsMade)).every(Boolean), dormant: await dormantOf(world) }
  } catch {
    return null
  }
}

/** By region, of all data sets together; null: a Postgres of it does not answer. */
async function countsOf(
  docker: Dockerode,
  topology: Topology,
  containers: readonly ContainerFacts[],
): Promise<readonly (number | null)[]> {
  const running = containers.filter(({ service, state }) => service === 'postgres' && state === 'running')
  return await Promise.all(
    topology.regions.map(async (region) => {
      const dataSets = heldIn(dataSetsOf(topology), region)
      const found = running.find(({ site }) => site === region)
      if (found === undefined) return null
      const counts = await Promise.all(dataSets.map((each) => countOrders(docker, found.id, portsOf(each).postgres)))
      return counts.includes(null) ? null : counts.reduce<number>((sum, count) => sum + (count ?? 0), 0)
    }),
  )
}

/**
 * The most that any region's Postgres has: a standby may be behind, and a deposed primary may have more. None only where all say so.
 * @param isAsMade else disks may have been lost: what they held nobody knows, and Kafka and Redis may have it still
 */
export function mostOrders(counts: readonly (number | null)[], isAsMade: boolean): number | null {
  const most = Math.max(...counts.map((each) => each ?? 0))
  return most === 0 && (counts.includes(null) || !isAsMade) ? null : most
}

async function countOrders(docker: Dockerode, id: string, port: number): Promise<number | null> {
  const query = `SELECT count(*) FROM orders WHERE customer <> '${readinessCustomer}'`
  const argv = ['psql', '-U', 'agent', '-h', '/var/run/postgresql', '-p', String(port), '-At', '-c', query, 'firedrill']
  const limit = { what: 'Postgres did not count its orders', limitMs: countsWithinMs }
  const counted = await runIn(docker, docker.getContainer(id), argv, limit).catch(() => null)
  return counted !== null && /^\d+\n$/.test(counted.stdout) ? Number(counted.stdout) : null
}

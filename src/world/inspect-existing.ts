// Inspects an existing world's containers, ledger and data before `up` or `run` changes it.
import type Dockerode from 'dockerode'
import type { Topology } from '#schema/topology/topology.ts'
import { ledgerReply } from '#schema/world/wan.ts'
import { type ContainerFacts, includesTarget, type Target, targetName } from '#schema/topology/service.ts'
import { type TopologyDifference, topologyDifferences } from '#schema/topology/topology-difference.ts'
import { openWorldOn } from './docker/open-world.ts'
import type { ExistingWorld } from './existing.ts'
import { readTopology, recreateCommand } from './topology-environment.ts'
import { missingContainers, readInventory, worldLabel } from './docker/world-containers.ts'
import { deploymentOf, dormantTargets, jobsOf, listServices, userImagesOf } from './registry.ts'
import { fingerprintLabel } from './docker/testbed.ts'
import { readDataState } from './reset/data-state.ts'
import type { WorldInputs } from './prepare.ts'

const answersWithinMs = 5000

/** @param inputs the images and files with which to compare the world */
export async function inspectExistingWorld(
  docker: Dockerode,
  name: string,
  topology: Topology,
  inputs: WorldInputs,
): Promise<ExistingWorld> {
  const { containers, topology: existingTopology } = await readInventory(docker, name)
  const { Volumes: volumes } = await docker.listVolumes({ filters: { label: [`${worldLabel}=${name}`] } })
  const actual = existingTopology ?? topology
  const [difference, state] = await Promise.all([
    differenceOf(docker, containers, topology, inputs),
    queryWorld(docker, name, containers),
  ])
  const usersOwn = listServices(actual).filter(({ kind, image }) => kind === 'stack' && image === undefined)
  // A user's container that has never started does not count as stopped. The stack starts it once its dependencies are
  // ready.
  const isWaiting = (facts: ContainerFacts): boolean => facts.state === 'created' && includesTarget(usersOwn, facts)
  const awake = containers
    .filter((facts) => !isWaiting(facts))
    .filter((container) => !includesTarget(state?.dormant ?? jobsOf(actual), container) || container.state === 'paused')
  const inState = (...states: readonly ContainerFacts['state'][]): readonly string[] =>
    awake.filter(({ state }) => states.includes(state)).map(targetName)
  return {
    name,
    containers: containers.length,
    volumes: (volumes ?? []).length,
    absent: missingContainers(actual, containers),
    ended: inState('created', 'exited', 'dead', 'restarting', 'removing'),
    paused: inState('paused'),
    difference,
    recreate: recreateCommand(name, topology),
    faults: state?.faults ?? null,
    records: state?.records ?? null,
  }
}

/** Describes how the containers differ from those that `up` would create. Returns null if they match. */
async function differenceOf(
  docker: Dockerode,
  containers: readonly ContainerFacts[],
  topology: Topology,
  inputs: WorldInputs,
): Promise<string | null> {
  const wan = containers.find(({ service }) => service === 'wan')
  if (wan === undefined) return null
  const container = docker.getContainer(wan.id)
  const [facts, state] = await Promise.all([container.inspect(), inputs.stack.reset && readDataState(container)])
  const difference = findTestbedDifference(facts, topology, inputs)
  if (difference !== null) return difference
  if (state?.isIncomplete) return 'a reset of its data was interrupted'
  const fingerprint = state?.fingerprint ?? facts.Config.Labels[fingerprintLabel]
  if (fingerprint === undefined || fingerprint === inputs.stack.fingerprint) return null
  const images = userImagesOf(topology).join(' or ')
  return images === '' ? 'a file, variable or image of the stack has changed' : `the image ${images} has changed`
}

/** Compares the topology and firedrill's own images. Returns null if they match. */
export function findTestbedDifference(
  wan: Dockerode.ContainerInspectInfo,
  topology: Topology,
  inputs: WorldInputs,
): string | null {
  // Comparing the WAN's image suffices, because it contains the sources of all of firedrill's other images.
  if (inputs.images.images.every(({ id }) => id !== wan.Image)) return 'its images are older than this checkout'
  const actual = readTopology(wan.Config.Env)
  if (actual === null) return 'its settings are not valid in this version of firedrill'
  return topologyDifferences(topology, actual).map(describeDifference).join(', ') || null
}

function describeDifference({ name, actual, wanted }: TopologyDifference): string {
  return actual.length + wanted.length > 200 ? `${name} changed` : `${name} ${actual} -> ${wanted}`
}

/** Returns null if the world is unreachable. */
async function queryWorld(
  docker: Dockerode,
  name: string,
  containers: readonly ContainerFacts[],
): Promise<{
  readonly faults: readonly string[]
  readonly records: number | null
  readonly dormant: readonly Target[]
} | null> {
  if (containers.find(({ service }) => service === 'wan')?.state !== 'running') return null
  try {
    await using world = await openWorldOn(docker, name)
    const call = { method: 'GET', path: '/ledger', reply: ledgerReply, timeoutMs: answersWithinMs } as const
    const { entries } = await world.gateway.wan(call)
    return {
      faults: entries.map(({ id, kind, target }) => `${kind} of ${target} (id ${id})`),
      records: (await deploymentOf(world.topology).countRecords?.(world)) ?? null,
      dormant: await dormantTargets(world),
    }
  } catch {
    return null
  }
}

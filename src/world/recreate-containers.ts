// Recreates a world's missing containers, e.g. after `docker container prune`, reusing the remaining volumes.
import { readFile } from 'node:fs/promises'
import { parse } from 'yaml'
import { z } from 'zod'
import type Dockerode from 'dockerode'
import type { Topology } from '#schema/topology/topology.ts'
import type { HostConfig } from '#util/config.ts'
import { type ContainerFacts, includesTarget, type RecreatedContainer, targetName } from '#schema/topology/service.ts'
import { composeKey } from '#schema/world/compose-file.ts'
import { EnvironmentError } from '#util/errors.ts'
import { diskKeeper } from '#schema/topology/disks.ts'
import { ensureCompose, freeProjectName, saveComposeFile, savedComposePath } from './docker/compose.ts'
import type { Engine } from './docker/docker-engine.ts'
import { openWorldOn } from './docker/open-world.ts'
import { imageId } from './images/base.ts'
import { buildImages, requiredImages } from './images/build-images.ts'
import { waitForWan } from './reach-wan.ts'
import { readTopology, recreateCommand } from './topology-environment.ts'
import { isUnfinished } from './unfinished.ts'
import { prepareHosts } from './swarm/compose-hosts.ts'
import { allEngines, requireReachable } from './remote-hosts/host-client.ts'
import {
  containerHandle,
  creationIdLabel,
  missingContainers,
  projectLabel,
  readInventory,
  targetsOf,
  worldFilter,
} from './docker/world-containers.ts'
import { dormantTargets, findService, imagesOf, listServices } from './registry.ts'
import { fingerprintLabel, prefixesLabel, tagLabel, worldComposeFile } from './docker/testbed.ts'
import { prepareWithDocker } from './prepare.ts'

const volumeLabel = 'com.docker.compose.volume'
const savedFile = z.object({
  services: z.object({ wan: z.object({ environment: z.object({ FIREDRILL_TOPOLOGY: z.string() }) }) }),
})

async function labelsOfVolumes(
  engines: readonly Dockerode[],
  world: string,
): Promise<readonly Readonly<Record<string, string>>[]> {
  const lists = await Promise.all(engines.map((docker) => docker.listVolumes({ filters: worldFilter(world) })))
  // Podman and old engines return null instead of an empty list.
  return lists.flatMap(({ Volumes }) => Volumes ?? []).map(({ Labels }) => Labels)
}

/** Whether the world has volumes, which can outlive all of its containers. */
export async function hasVolumes(docker: Dockerode, world: string): Promise<boolean> {
  return (await labelsOfVolumes([docker], world)).length > 0
}

/** Returns null if the saved compose file is missing or belongs to an earlier world. */
async function readSavedTopology(world: string, creationId: string): Promise<Topology | null> {
  const text = await readFile(savedComposePath(world), 'utf8').catch(() => '')
  if (creationId === '' || !text.includes(creationId)) return null
  const { wan } = savedFile.parse(parse(text, { merge: true, maxAliasCount: -1 })).services
  return readTopology([`FIREDRILL_TOPOLOGY=${wan.environment.FIREDRILL_TOPOLOGY.replaceAll('$$', '$')}`])
}

export interface RecreateResult {
  readonly topology: Topology
  readonly recreated: readonly RecreatedContainer[]
  /** One message for each stopped or paused container that was resumed as a side effect. */
  readonly revived: readonly string[]
}

export interface RecreateOptions {
  readonly engine: Engine
  readonly config: HostConfig
  readonly world: string
  readonly say: (line: string) => void
}

/**
 * Recreates missing containers with the world's original settings. If any are missing, this also resumes stopped ones.
 * Dormant containers are created but not started.
 * @throws EnvironmentError if compose fails or the settings cannot be recovered
 */
export async function recreateMissingContainers(options: RecreateOptions): Promise<RecreateResult> {
  const { engine, config, world, say } = options
  const { docker } = engine
  const { containers, topology: existingTopology } = await readInventory(docker, world)
  const first = containers.find(({ state }) => state !== 'unreachable')
  const facts = first && (await containerHandle(docker, first).inspect())
  // All of a world's resources carry the same world-level labels.
  const labels = facts?.Config.Labels ?? (await labelsOfVolumes([docker], world))[0] ?? {}
  const { [creationIdLabel]: creationId = '', [tagLabel]: tag = '', [prefixesLabel]: prefixes = '' } = labels
  const savedTopology = await readSavedTopology(world, creationId)
  const topology = existingTopology ?? savedTopology
  const refusal = (problem: string): Error =>
    new EnvironmentError(`world ${world} ${problem} recreate it: ${recreateCommand(world, topology)}`)
  if (topology === null)
    throw refusal(
      'was created by another installation and has no container to read its settings from; heal it there, or',
    )
  const missing = missingContainers(topology, containers)
  if (missing.length === 0) return { topology, recreated: [], revived: [] }
  requireReachable(containers)
  const volumes = await labelsOfVolumes(allEngines(docker, topology), world)
  const services = listServices(topology).filter(({ kind }) => kind !== 'job')
  const hasPods = services.some(({ kind }) => kind === 'pod')
  const absent = services.filter((service) => missing.includes(targetName(service)))
  const isRepair = !(await isUnfinished(world, creationId))
  if (hasPods && !isRepair) throw refusal('was only partly created;')
  // A pod cannot be recreated, because the containers that share its network refer to it by its container ID.
  if (absent.some(({ kind }) => kind === 'pod'))
    throw refusal(`is missing ${missing.join(', ')}, and a pod cannot be replaced;`)
  say(`world ${world} is missing ${missing.join(', ')}: recreating`)
  if (!(await ensureImages(options, topology, tag)))
    throw refusal(
      `was created from another version of the code, whose images (${tag}) no longer exist; heal it with that version, or`,
    )
  const context = { compose: await ensureCompose(config, say), engine, config, world, signal: AbortSignal.any([]) }
  if (savedTopology === null) {
    const stack = await prepareWithDocker(topology, context)
    if (stack.fingerprint !== (labels[fingerprintLabel] ?? stack.fingerprint))
      throw refusal('was created by another installation from different inputs; heal it there, or')
    const allocation = { world, creationId, tag, prefixes: prefixes.split(',') }
    await saveComposeFile(world, worldComposeFile(topology, stack, allocation, config.port))
  }
  await prepareForCompose(docker, topology, containers)
  const project = labels[projectLabel] ?? (await freeProjectName([docker], world))
  const up = await prepareHosts(topology, { ...context, isRepair, project, onLine: () => undefined })
  // Start the WAN first. Competing with all other containers, it could exceed their startup timeouts.
  await up({ services: ['wan'] })
  await using reached = await openWorldOn(docker, world)
  await waitForWan(reached, context.signal)
  if (topology.disks !== undefined) {
    await up({ services: [diskKeeper.service] })
    await reached.disks.attach()
  }
  const dormant = await dormantTargets(reached)
  const wanted = services.filter((service) => !includesTarget(dormant, service))
  for (const target of absent.filter((service) => hasPods || includesTarget(dormant, service)))
    await up({ services: [composeKey(target)], start: false })
  // With pods, start the containers without Compose. It would wait for the health checks of stopped dependencies, and
  // it would not wait until each pod has set up its routes.
  if (hasPods) await reached.start(wanted, 'normal')
  else await up({ services: wanted.map(composeKey) })
  const newVolumes = new Set(
    (await labelsOfVolumes(allEngines(docker, topology), world)).map((volume) => volume[volumeLabel]),
  )
  for (const volume of volumes) newVolumes.delete(volume[volumeLabel])
  return {
    topology,
    recreated: targetsOf(topology)
      .map((target) => ({ container: targetName(target), isEmpty: isRepair && newVolumes.has(composeKey(target)) }))
      .filter(({ container }) => missing.includes(container)),
    revived: containers
      .filter((container) => container.state !== 'running' && !includesTarget(dormant, container))
      .map((container) => `${targetName(container)} (${container.state}) resumed`),
  }
}

/**
 * Unpauses containers, because Compose cannot start a paused one. Also removes each container that shares the network
 * of a stopped one, because Compose cannot move it into that container's new network namespace.
 */
async function prepareForCompose(docker: Dockerode, topology: Topology, all: readonly ContainerFacts[]): Promise<void> {
  const running = all.filter(({ state }) => state === 'running')
  for (const facts of all) {
    const container = containerHandle(docker, facts)
    if (facts.state === 'paused') await container.unpause()
    const { sharesNetworkWith: service, pod } = findService(topology, facts) ?? {}
    if (service && !pod && !includesTarget(running, { ...facts, service })) await container.remove({ force: true })
  }
}

/** Rebuilds missing images. @returns false if the current sources do not produce `tag` */
async function ensureImages({ engine, config }: RecreateOptions, topology: Topology, tag: string): Promise<boolean> {
  const names = requiredImages(imagesOf(topology))
  const imageIds = await Promise.all(names.map((name) => imageId(engine.docker, `firedrill-${name}:${tag}`)))
  return !imageIds.includes(null) || (await buildImages(engine, config, names)).tag === tag
}

/** Returns one line per container for the output of `heal`. */
export function describeRecreated(topology: Topology, remade: readonly RecreatedContainer[]): readonly string[] {
  const emptied = new Set(remade.filter(({ isEmpty }) => isEmpty).map(({ container }) => container))
  return remade.map(({ container }) => {
    const own = listServices(topology).find((candidate) => targetName(candidate) === container)
    if (own?.kind === 'stack' && own.pod !== undefined)
      return `${container} recreated; it has only the data in its remaining volumes`
    if (!emptied.has(container)) return `${container} recreated`
    if (container === 'wan') return 'wan recreated; its fault ledger was lost with its disk'
    const [service = ''] = container.split('.')
    const isFilled = listServices(topology).some(
      (candidate) => candidate.service === service && !emptied.has(targetName(candidate)),
    )
    return `${container} recreated; its disk was lost, ${isFilled ? 'so it is empty until it resynchronizes' : 'as in all regions'}`
  })
}

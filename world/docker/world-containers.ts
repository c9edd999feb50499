// Finds a world's Docker resources by label, so that any process can inspect or remove even a partial world.
import type Dockerode from 'dockerode'
import { hostsOf, type Layout, sitesOf, standardLayout } from '#protocol/layout.ts'
import { worldName } from '#protocol/names.ts'
import type { Site } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import { roleLabel } from '../failover-roles.ts'
import type { ContainerFacts, ServiceName, Target } from '../running-world.ts'
import { readTopology, recreateCommand, parseVariables } from '../topology-environment.ts'

export const worldLabel = 'firedrill.world'
export const siteLabel = 'firedrill.site'
export const serviceLabel = 'firedrill.service'

/** Every container of a world, the WAN first. */
export function targetsOf(layout: Layout): readonly Target[] {
  const at = (site: Site): readonly Target[] =>
    Object.keys(hostsOf(layout, site)).map((service) => ({ site, service: service as ServiceName }))
  return [{ site: null, service: 'wan' }, ...sitesOf(layout).flatMap(at)]
}

/** `postgres.a`, or `wan`. */
export function targetName(target: Target): string {
  return target.site === null ? target.service : `${target.service}.${target.site}`
}

/** Returns null if the layout has no container with this name. */
export function parseTarget(layout: Layout, name: string): Target | null {
  return targetsOf(layout).find((each) => targetName(each) === name) ?? null
}

/** Lists a world's containers, excluding copies made with `docker commit`, which inherit the labels. */
export async function containersOf(docker: Dockerode, world: string): Promise<readonly Dockerode.ContainerInfo[]> {
  const found = await docker.listContainers({ all: true, filters: { label: [`${worldLabel}=${world}`] } })
  return withoutCopies(docker, found)
}

/**
 * The image name does not identify a user's app or an untagged image. Such a container is a copy if its image carries
 * a world label, which only `docker commit` adds.
 */
async function withoutCopies(
  docker: Dockerode,
  containers: readonly Dockerode.ContainerInfo[],
): Promise<readonly Dockerode.ContainerInfo[]> {
  const isNamed = ({ Image }: Dockerode.ContainerInfo): boolean => /^firedrill-[a-z]+:(latest|[\da-f]{12})$/.test(Image)
  const isNameless = ({ Image }: Dockerode.ContainerInfo): boolean => /^(sha256:)?[\da-f]{12,64}$/.test(Image)
  const mayBe = (each: Dockerode.ContainerInfo): boolean => isNameless(each) || each.Labels[serviceLabel] === 'app'
  const copies = containers.some((each) => !isNamed(each) && mayBe(each))
    ? await docker.listImages({ filters: { label: [worldLabel] } })
    : []
  const copiedImageIds = new Set(copies.map(({ Id }) => Id))
  return containers.filter((each) => isNamed(each) || (mayBe(each) && !copiedImageIds.has(each.ImageID)))
}

/** Keeps the layout's containers, in `targetsOf` order. Other labels are untrusted, as names are used in file paths. */
export function toContainerFacts(layout: Layout, found: readonly Dockerode.ContainerInfo[]): readonly ContainerFacts[] {
  const targets = targetsOf(layout)
  const names = targets.map(targetName)
  return found
    .map((each) => {
      const { [siteLabel]: site = '', [serviceLabel]: service = '' } = each.Labels
      return { each, at: names.indexOf(site === '' ? service : `${service}.${site}`) }
    })
    .toSorted((left, right) => left.at - right.at)
    .flatMap(({ each, at }) => {
      const target = targets[at]
      if (target === undefined) return []
      return [
        {
          ...target,
          id: each.Id,
          name: (each.Names[0] ?? each.Id).replace(/^\//, ''),
          image: each.ImageID,
          state: each.State as ContainerFacts['state'],
          failoverRole: each.Labels[roleLabel] ?? null,
          networks: Object.keys(each.NetworkSettings?.Networks ?? {}),
        },
      ]
    })
}

export interface WorldInventory {
  readonly containers: readonly ContainerFacts[]
  /** Read from the containers' environment. Null if no remaining container has it. */
  readonly topology: Topology | null
}

export async function readInventory(docker: Dockerode, world: string): Promise<WorldInventory> {
  const found = await containersOf(docker, world)
  const topology = await readConfiguredTopology(docker, found)
  return { containers: toContainerFacts(topology ?? standardLayout, found), topology }
}

export async function listContainers(docker: Dockerode, world: string): Promise<readonly ContainerFacts[]> {
  return (await readInventory(docker, world)).containers
}

/** Returns the default layout if the world does not exist. */
export async function layoutOf(docker: Dockerode, world: string): Promise<Layout> {
  return (await readInventory(docker, world)).topology ?? standardLayout
}

/** All containers have the same settings, so use the first one that still exists. */
async function readConfiguredTopology(
  docker: Dockerode,
  containers: readonly Dockerode.ContainerInfo[],
): Promise<Topology | null> {
  for (const { Id } of containers) {
    const facts = await docker
      .getContainer(Id)
      .inspect()
      .catch(() => null)
    const variables = facts?.Config.Env ?? []
    if (parseVariables(variables)['FIREDRILL_COMMIT'] !== undefined) return readTopology(variables)
  }
  return null
}

/** Returns the names of the layout's containers that are not in `containers`. */
export function missingContainers(layout: Layout, containers: readonly Target[]): readonly string[] {
  const existingNames = new Set(containers.map(targetName))
  return targetsOf(layout)
    .map(targetName)
    .filter((name) => !existingNames.has(name))
}

/** Returns the names of the containers that are neither running nor dormant. */
export function listNonRunningContainers(
  layout: Layout,
  containers: readonly ContainerFacts[],
  dormant: readonly Target[] = [],
): readonly string[] {
  return missingContainers(layout, [...containers.filter(({ state }) => state === 'running'), ...dormant])
}

/**
 * One container of a world, in whatever state it is.
 * @throws EnvironmentError if the world is not up or has no such container
 */
export async function findContainer(docker: Dockerode, world: string, target: Target): Promise<ContainerFacts> {
  const { containers, topology } = await readInventory(docker, world)
  const name = targetName(target)
  const found = containers.find((each) => targetName(each) === name)
  if (found !== undefined) return found
  const upCommand = `./firedrill up --world ${world}`
  if (containers.length > 0)
    throw new EnvironmentError(
      `world ${world} has no container ${name} (found ${containers.length} of ${targetsOf(topology ?? standardLayout).length}); repair it: ./firedrill heal --world ${world}, or recreate it: ${recreateCommand(world, topology)}`,
    )
  const { Volumes } = await docker.listVolumes({ filters: { label: [`${worldLabel}=${world}`] } })
  if ((Volumes ?? []).length > 0)
    throw new EnvironmentError(
      `world ${world} has no containers, but its data remains in ${Volumes.length} volumes; repair it: ./firedrill heal --world ${world}`,
    )
  const existingWorlds = await listWorlds(docker)
  if (existingWorlds.includes(world))
    throw new EnvironmentError(`world ${world} was only partly created and has no data; start it: ${upCommand}`)
  const hint = existingWorlds.length === 0 ? '' : ` (existing worlds: ${existingWorlds.join(', ')})`
  throw new EnvironmentError(`world ${world} is not up${hint}; start it: ${upCommand}`)
}

/** Returns the command line that recreates a world with its current topology. */
export async function currentRecreateCommand(docker: Dockerode, world: string): Promise<string> {
  const { topology } = await readInventory(docker, world).catch(() => ({ topology: null }))
  return recreateCommand(world, topology)
}

/** Lists the worlds that have any Docker resource. Ignores invalid names, because names are used in file paths. */
export async function listWorlds(docker: Dockerode): Promise<readonly string[]> {
  const filters = { label: [worldLabel] }
  const [containers, networks, volumes] = await Promise.all([
    docker.listContainers({ all: true, filters }),
    docker.listNetworks({ filters }),
    docker.listVolumes({ filters: { label: [worldLabel] } }),
  ])
  const labelled: readonly { readonly Labels?: Readonly<Record<string, string>> | null | undefined }[] = [
    ...(await withoutCopies(docker, containers)),
    ...networks,
    ...(volumes.Volumes ?? []),
  ]
  const names = labelled.map((each) => each.Labels?.[worldLabel]).filter((name) => name !== undefined)
  const ours = names.filter((name) => worldName.safeParse(name).success)
  return [...new Set(ours)].sort()
}

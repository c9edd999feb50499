// What Docker has of a world, found by label alone: so a world can be seen and removed whoever started it and whatever was killed.
import type Dockerode from 'dockerode'
import { hostsOf, type Layout, sitesOf, standardLayout } from '#protocol/layout.ts'
import { worldName } from '#protocol/names.ts'
import type { Site } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import { roleLabel } from '../failover-roles.ts'
import type { ContainerFacts, ServiceName, Target } from '../running-world.ts'
import { readTopology, recreateCommand, variablesOf } from '../topology-environment.ts'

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

/** Null for a name of no container of a world. */
export function parseTarget(layout: Layout, name: string): Target | null {
  return targetsOf(layout).find((each) => targetName(each) === name) ?? null
}

/**
 * All of a world's containers. What runs an image that somebody made of one of them (`docker commit`) has its labels, and is that one's
 * copy: no part of the world.
 */
export async function containersOf(docker: Dockerode, world: string): Promise<readonly Dockerode.ContainerInfo[]> {
  const found = await docker.listContainers({ all: true, filters: { label: [`${worldLabel}=${world}`] } })
  return withoutCopies(docker, found)
}

/**
 * The image of an app may have any name, and one that has lost its name is told by its id: then the image's own labels say whether it was
 * made of a container.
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
  const ofCopies = new Set(copies.map(({ Id }) => Id))
  return containers.filter((each) => isNamed(each) || (mayBe(each) && !ofCopies.has(each.ImageID)))
}

/** Those of a world, in the order of `targetsOf`. Labels of anything else are not ours: a name could be the path of anything. */
export function partsOf(layout: Layout, found: readonly Dockerode.ContainerInfo[]): readonly ContainerFacts[] {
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

/** What Docker has of a world. */
export interface Listed {
  readonly containers: readonly ContainerFacts[]
  /** As its containers were given it; null: none is left that says it. */
  readonly topology: Topology | null
}

export async function lookAtContainers(docker: Dockerode, world: string): Promise<Listed> {
  const found = await containersOf(docker, world)
  const topology = await givenTopology(docker, found)
  return { containers: partsOf(topology ?? standardLayout, found), topology }
}

export async function listContainers(docker: Dockerode, world: string): Promise<readonly ContainerFacts[]> {
  return (await lookAtContainers(docker, world)).containers
}

/** Of a world that may not be there: the usual one then. */
export async function layoutOf(docker: Dockerode, world: string): Promise<Layout> {
  return (await lookAtContainers(docker, world)).topology ?? standardLayout
}

/** All are given the same; one may be gone by now. */
async function givenTopology(
  docker: Dockerode,
  containers: readonly Dockerode.ContainerInfo[],
): Promise<Topology | null> {
  for (const { Id } of containers) {
    const facts = await docker
      .getContainer(Id)
      .inspect()
      .catch(() => null)
    const variables = facts?.Config.Env ?? []
    if (variablesOf(variables)['FIREDRILL_COMMIT'] !== undefined) return readTopology(variables)
  }
  return null
}

/** Names of the containers of a world that Docker does not have. */
export function absentFrom(layout: Layout, containers: readonly Target[]): readonly string[] {
  const there = new Set(containers.map(targetName))
  return targetsOf(layout)
    .map(targetName)
    .filter((name) => !there.has(name))
}

/** Names of the containers of a world that do not run, though they are not dormant. */
export function notRunning(
  layout: Layout,
  containers: readonly ContainerFacts[],
  dormant: readonly Target[] = [],
): readonly string[] {
  return absentFrom(layout, [...containers.filter(({ state }) => state === 'running'), ...dormant])
}

/**
 * One container of a world, in whatever state it is.
 * @throws EnvironmentError if the world is not up or has no such container
 */
export async function findContainer(docker: Dockerode, world: string, target: Target): Promise<ContainerFacts> {
  const { containers, topology } = await lookAtContainers(docker, world)
  const name = targetName(target)
  const found = containers.find((each) => targetName(each) === name)
  if (found !== undefined) return found
  const bring = `./firedrill up --world ${world}`
  if (containers.length > 0)
    throw new EnvironmentError(
      `world ${world} has no container ${name}, only ${containers.length} of ${targetsOf(topology ?? standardLayout).length}; bring it back: ./firedrill heal --world ${world}, or recreate it: ${recreateCommand(world, topology)}`,
    )
  const { Volumes } = await docker.listVolumes({ filters: { label: [`${worldLabel}=${world}`] } })
  if ((Volumes ?? []).length > 0)
    throw new EnvironmentError(
      `world ${world} has no container, and ${Volumes.length} volumes with what was written to it; bring it back: ./firedrill heal --world ${world}`,
    )
  const there = await listWorlds(docker)
  if (there.includes(world))
    throw new EnvironmentError(
      `world ${world} was begun, and nothing of it was made that could hold data; bring it up: ${bring}`,
    )
  const hint = there.length === 0 ? '' : ` (there are: ${there.join(', ')})`
  throw new EnvironmentError(`world ${world} is not up${hint}; bring it up: ${bring}`)
}

/** The command that recreates a world with the topology that its containers were given. */
export async function recreateAsItIs(docker: Dockerode, world: string): Promise<string> {
  const { topology } = await lookAtContainers(docker, world).catch(() => ({ topology: null }))
  return recreateCommand(world, topology)
}

/** Names of all worlds that Docker has anything of. A label that is no world's name is not ours: it could be the path of anything. */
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

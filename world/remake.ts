// Containers of a world that Docker has no more, as after `docker container prune`, made again as they were: with the volumes that are left.
import type Dockerode from 'dockerode'
import { electorateOf, type Layout, majorityOf, servicesCalled, standardLayout } from '#protocol/layout.ts'
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import { bringCompose, composeUp, freeProjectName, keptVariables, writeComposeFiles } from './docker/compose.ts'
import { publishOn } from './docker/docker-endpoint.ts'
import type { Engine } from './docker/docker-engine.ts'
import { openWorldOn } from './docker/docker-world.ts'
import { EnvironmentError } from './host/environment-error.ts'
import { imageId } from './images/base.ts'
import { buildImages, worldImages } from './images/build-images.ts'
import { reachWan } from './reach-wan.ts'
import { topologyOf, recreateCommand, variablesOf, worldVariables } from './topology-environment.ts'
import { isUnfinished } from './unfinished.ts'
import { absentFrom, lookAtContainers, recreateAsItIs, targetName, worldLabel } from './docker/world-containers.ts'

const projectLabel = 'com.docker.compose.project'
const volumeLabel = 'com.docker.compose.volume'
const madeLabel = 'firedrill.made'

export interface Remade {
  /** `postgres.c` */
  readonly container: string
  /** Its volume was gone too. */
  readonly isEmpty: boolean
}

async function labelsOfVolumes(docker: Dockerode, world: string): Promise<readonly Readonly<Record<string, string>>[]> {
  const { Volumes } = await docker.listVolumes({ filters: { label: [`${worldLabel}=${world}`] } })
  // Podman and old engines say null for none.
  return (Volumes ?? []).map(({ Labels }) => Labels)
}

/** Containers may all be gone, as after `docker container prune`, and what they wrote be there. */
export async function hasVolumes(docker: Dockerode, world: string): Promise<boolean> {
  return (await labelsOfVolumes(docker, world)).length > 0
}

/** `postgres.c` for each volume; by the name that docker-compose.yml gives it. */
function disksOf(volumes: readonly Readonly<Record<string, string>>[]): ReadonlySet<string> {
  return new Set(volumes.map((labels) => labels[volumeLabel]?.replace('-', '.') ?? ''))
}

/** What is left of how a world was made. */
interface Left {
  readonly made: string | undefined
  /** Of any container that is left; null: none is. */
  readonly facts: Dockerode.ContainerInspectInfo['Config'] | null
  /** As of `keptVariables`. */
  readonly kept: readonly string[] | null
}

/** What compose has to be told so that what it makes fits what is left. */
interface Making {
  readonly topology: Topology
  readonly variables: Readonly<Record<string, string>>
}

/** The world's folder in the checkout that made it says all; of one that another checkout made, a container that is left does. */
async function makingOf({ engine, config, world }: RemakeOptions, { made, facts, kept }: Left): Promise<Making> {
  if (kept !== null) {
    const variables = variablesOf(kept) as Readonly<Record<string, string>>
    // The port that it had may have been taken since.
    const port = config.port === null ? {} : { FIREDRILL_PORT: String(config.port) }
    return { topology: topologyOf(kept), variables: { ...variables, ...port } }
  }
  if (made === undefined)
    throw new EnvironmentError(
      `world ${world} was made by another version of firedrill; recreate it: ${await recreateAsItIs(engine.docker, world)}`,
    )
  if (facts === null)
    throw new EnvironmentError(
      `world ${world} has no container that says how it was made, and another checkout made it: heal it there, or recreate it: ${recreateCommand(world, null)}`,
    )
  const topology = topologyOf(facts.Env)
  const { FIREDRILL_NETS: nets, FIREDRILL_REGIONS: regions } = variablesOf(facts.Env)
  // Worlds had other addresses before they said which regions they have.
  if (nets === undefined || regions === undefined)
    throw new EnvironmentError(
      `world ${world} does not tell with which networks it was made; recreate it: ${recreateCommand(world, topology)}`,
    )
  const prefixes = nets.split(',')
  const tag = facts.Image.split(':').at(-1) ?? 'latest'
  const publishes = { port: config.port, publishOn: publishOn(engine.endpoint) }
  return { topology, variables: worldVariables({ world, made, topology, prefixes, tag, ...publishes }) }
}

export interface Remaking {
  readonly layout: Layout
  readonly remade: readonly Remade[]
  /** What was dead or paused and was brought back by the way, in words. */
  readonly revived: readonly string[]
}

export interface RemakeOptions {
  readonly engine: Engine
  readonly config: HostConfig
  readonly world: string
  readonly say: (line: string) => void
}

/**
 * What the world was made with is read from the containers that are left; those stay as they are, though compose starts the dead.
 * @returns nothing if nothing is missing
 * @throws EnvironmentError in one line if compose can't
 */
export async function remakeMissing(options: RemakeOptions): Promise<Remaking> {
  const { engine, config, world, say } = options
  const { docker } = engine
  const { containers, topology: given } = await lookAtContainers(docker, world)
  const volumes = await labelsOfVolumes(docker, world)
  // The app may be the user's own, whose image says nothing of the tag of ours.
  const first = containers.find(({ service }) => service !== 'app')
  const facts = first === undefined ? null : (await docker.getContainer(first.id).inspect()).Config
  // All parts of a world have the same labels of it.
  const labels = facts?.Labels ?? volumes[0] ?? {}
  const made = labels[madeLabel]
  const kept = await keptVariables(world, made)
  const layout = given ?? (kept === null ? standardLayout : topologyOf(kept))
  const missing = absentFrom(layout, containers)
  if (missing.length === 0 || containers.length + volumes.length === 0) return { layout, remade: [], revived: [] }
  say(`world ${world} lacks ${missing.join(', ')}: made again`)
  const { topology, variables } = await makingOf(options, { made, facts, kept })
  const hasBegun = made === undefined || !(await isUnfinished(world, made))
  await bringImages(options, topology, variables['FIREDRILL_TAG'] ?? '')
  // Compose would start them as if they were dead, which Docker refuses.
  for (const { id, state } of containers) if (state === 'paused') await docker.getContainer(id).unpause()
  const composing = {
    compose: await bringCompose(config, say),
    engine,
    config,
    world,
    // A member of etcd that is made again and finds no data has lost its disk.
    files: await writeComposeFiles(world, topology, {
      ...variables,
      FIREDRILL_ETCD: hasBegun ? 'existing' : 'new',
    }),
    project: labels[projectLabel] ?? (await freeProjectName(docker, world)),
    onLine: () => undefined,
    signal: new AbortController().signal,
  }
  // The WAN first, as in a new world: among all others it may take longer to start than anybody waits for it.
  await composeUp({ ...composing, services: ['wan'] })
  await using reached = await openWorldOn(docker, world)
  await reachWan(reached, composing.signal)
  await composeUp(composing)
  const before = disksOf(volumes)
  const after = disksOf(await labelsOfVolumes(docker, world))
  const isEmpty = (container: string): boolean => hasBegun && after.has(container) && !before.has(container)
  return {
    layout,
    remade: missing.map((container) => ({ container, isEmpty: isEmpty(container) })),
    revived: containers
      .filter(({ state }) => state !== 'running')
      .map((each) => `${targetName(each)} (${each.state}) brought back`),
  }
}

/** Images are built from the checkout as it is: others can't be had again. @throws EnvironmentError where they are needed */
async function bringImages({ engine, config, world }: RemakeOptions, topology: Topology, tag: string): Promise<void> {
  const there = await Promise.all(
    worldImages(topology).map((name) => imageId(engine.docker, `firedrill-${name}:${tag}`)),
  )
  if (!there.includes(null) || (await buildImages(engine, config, topology)).tag === tag) return
  throw new EnvironmentError(
    `world ${world} was made by another state of the code (images ${tag}), and Docker has these images no more; check that state out and heal it there, or recreate it: ${await recreateAsItIs(engine.docker, world)}`,
  )
}

/** What no other part of the world can fill again, in words. */
export function lostForGood(remade: readonly Remade[], world: string, topology: Topology): readonly string[] {
  const { regions } = topology
  const members = electorateOf(topology).length
  const emptied = (service: string): number =>
    remade.filter(({ container, isEmpty }) => isEmpty && container.startsWith(`${service}.`)).length
  const recreate = `recreate the world: ${recreateCommand(world, topology)}`
  return [
    ...(members - emptied('etcd') < majorityOf(topology)
      ? [
          `${emptied('etcd')} of ${members} members of etcd have lost their disks, and with them the epochs: nobody can be promoted any more. Read what you need (./firedrill connect postgres.${regions[0]} --world ${world}), then ${recreate}`,
        ]
      : []),
    ...(emptied('kafka') === regions.length
      ? [`every Kafka has lost its disk, and with it all events so far: drills would miss them; ${recreate}`]
      : []),
  ]
}

/** In words, for `heal`. */
export function remadeWords(layout: Layout, remade: readonly Remade[]): readonly string[] {
  const emptied = new Set(remade.filter(({ isEmpty }) => isEmpty).map(({ container }) => container))
  return remade.map(({ container }) => {
    if (!emptied.has(container)) return `${container} made again`
    if (container === 'wan') return 'wan made again; what it knew of faults is gone with its disk'
    const [service = ''] = container.split('.')
    const isFilled = servicesCalled(layout, [service]).some(({ site }) => !emptied.has(`${service}.${site}`))
    return `${container} made again; its disk was gone, ${isFilled ? 'so it is empty until it is filled' : 'as in all regions'}`
  })
}

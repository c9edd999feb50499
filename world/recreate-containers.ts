// Recreates a world's missing containers, e.g. after `docker container prune`, reusing the remaining volumes.
import type Dockerode from 'dockerode'
import { electorateOf, type Layout, majorityOf, serviceInstances, standardLayout } from '#protocol/layout.ts'
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import { ensureCompose, composeUp, freeProjectName, readSavedVariables, writeComposeFiles } from './docker/compose.ts'
import { publishAddress } from './docker/docker-endpoint.ts'
import type { Engine } from './docker/docker-engine.ts'
import { openWorldOn } from './docker/docker-world.ts'
import { EnvironmentError } from './host/environment-error.ts'
import { imageId } from './images/base.ts'
import { buildImages, worldImages } from './images/build-images.ts'
import { waitForWan } from './reach-wan.ts'
import { topologyOf, recreateCommand, parseVariables, worldVariables } from './topology-environment.ts'
import { isUnfinished } from './unfinished.ts'
import {
  missingContainers,
  readInventory,
  currentRecreateCommand,
  targetName,
  worldLabel,
} from './docker/world-containers.ts'

const projectLabel = 'com.docker.compose.project'
const volumeLabel = 'com.docker.compose.volume'
const creationIdLabel = 'firedrill.made'

export interface RecreatedContainer {
  /** `postgres.c` */
  readonly container: string
  /** True if its volume had to be recreated too. */
  readonly isEmpty: boolean
}

async function labelsOfVolumes(docker: Dockerode, world: string): Promise<readonly Readonly<Record<string, string>>[]> {
  const { Volumes } = await docker.listVolumes({ filters: { label: [`${worldLabel}=${world}`] } })
  // Podman and old engines return null instead of an empty list.
  return (Volumes ?? []).map(({ Labels }) => Labels)
}

/** Volumes can outlive all of a world's containers. */
export async function hasVolumes(docker: Dockerode, world: string): Promise<boolean> {
  return (await labelsOfVolumes(docker, world)).length > 0
}

/** Maps each volume to the name of its container, e.g. `postgres-c` to `postgres.c`. */
function disksOf(volumes: readonly Readonly<Record<string, string>>[]): ReadonlySet<string> {
  return new Set(volumes.map((labels) => labels[volumeLabel]?.replace('-', '.') ?? ''))
}

/** Sources from which the world's original settings can be recovered. */
interface SettingsSources {
  readonly made: string | undefined
  /** Configuration of any remaining container, or null if there is none. */
  readonly facts: Dockerode.ContainerInspectInfo['Config'] | null
  /** Lines of the world's `.env` file, if available. */
  readonly kept: readonly string[] | null
}

/** Compose inputs that produce containers matching the remaining ones. */
interface ComposeSettings {
  readonly topology: Topology
  readonly variables: Readonly<Record<string, string>>
}

/** Uses the world's `.env` file or, if another installation created the world, a remaining container. */
async function recoverSettings(
  { engine, config, world }: RecreateOptions,
  { made, facts, kept }: SettingsSources,
): Promise<ComposeSettings> {
  if (kept !== null) {
    const variables = parseVariables(kept) as Readonly<Record<string, string>>
    // Allow overriding the original port, which may now be in use.
    const port = config.port === null ? {} : { FIREDRILL_PORT: String(config.port) }
    return { topology: topologyOf(kept), variables: { ...variables, ...port } }
  }
  if (made === undefined)
    throw new EnvironmentError(
      `world ${world} has no ${creationIdLabel} label; recreate it: ${await currentRecreateCommand(engine.docker, world)}`,
    )
  if (facts === null)
    throw new EnvironmentError(
      `world ${world} was created by another installation and has no container to read its settings from; heal it there, or recreate it: ${recreateCommand(world, null)}`,
    )
  const topology = topologyOf(facts.Env)
  const { FIREDRILL_NETS: nets } = parseVariables(facts.Env)
  if (nets === undefined)
    throw new EnvironmentError(
      `cannot determine the networks of world ${world}; recreate it: ${recreateCommand(world, topology)}`,
    )
  const prefixes = nets.split(',')
  const tag = facts.Image.split(':').at(-1) ?? 'latest'
  const publishes = { port: config.port, publishOn: publishAddress(engine.endpoint) }
  return { topology, variables: worldVariables({ world, made, topology, prefixes, tag, ...publishes }) }
}

export interface RecreateResult {
  readonly layout: Layout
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
 * @throws EnvironmentError if compose fails or the settings cannot be recovered
 */
export async function recreateMissingContainers(options: RecreateOptions): Promise<RecreateResult> {
  const { engine, config, world, say } = options
  const { docker } = engine
  const { containers, topology: existingTopology } = await readInventory(docker, world)
  const volumes = await labelsOfVolumes(docker, world)
  // Skip the app, because a user-supplied image does not have firedrill's tag.
  const first = containers.find(({ service }) => service !== 'app')
  const facts = first === undefined ? null : (await docker.getContainer(first.id).inspect()).Config
  // All of a world's resources carry the same world-level labels.
  const labels = facts?.Labels ?? volumes[0] ?? {}
  const creationId = labels[creationIdLabel]
  const savedVariables = await readSavedVariables(world, creationId)
  const layout = existingTopology ?? (savedVariables === null ? standardLayout : topologyOf(savedVariables))
  const missing = missingContainers(layout, containers)
  if (missing.length === 0 || containers.length + volumes.length === 0) return { layout, recreated: [], revived: [] }
  say(`world ${world} is missing ${missing.join(', ')}: recreating`)
  const { topology, variables } = await recoverSettings(options, { made: creationId, facts, kept: savedVariables })
  const wasCreated = creationId === undefined || !(await isUnfinished(world, creationId))
  await ensureImages(options, topology, variables['FIREDRILL_TAG'] ?? '')
  // Compose would try to start paused containers, which Docker rejects.
  for (const { id, state } of containers) if (state === 'paused') await docker.getContainer(id).unpause()
  const composing = {
    compose: await ensureCompose(config, say),
    engine,
    config,
    world,
    // Once the cluster has formed, an etcd member without data must rejoin it rather than bootstrap a new one.
    files: await writeComposeFiles(world, topology, {
      ...variables,
      FIREDRILL_ETCD: wasCreated ? 'existing' : 'new',
    }),
    project: labels[projectLabel] ?? (await freeProjectName(docker, world)),
    onLine: () => undefined,
    signal: new AbortController().signal,
  }
  // Start the WAN first. Competing with all other containers, it could exceed their startup timeouts.
  await composeUp({ ...composing, services: ['wan'] })
  await using reached = await openWorldOn(docker, world)
  await waitForWan(reached, composing.signal)
  await composeUp(composing)
  const before = disksOf(volumes)
  const after = disksOf(await labelsOfVolumes(docker, world))
  const isEmpty = (container: string): boolean => wasCreated && after.has(container) && !before.has(container)
  return {
    layout,
    recreated: missing.map((container) => ({ container, isEmpty: isEmpty(container) })),
    revived: containers
      .filter(({ state }) => state !== 'running')
      .map((each) => `${targetName(each)} (${each.state}) resumed`),
  }
}

/** Rebuilds missing images. @throws EnvironmentError if the current sources do not produce `tag` */
async function ensureImages(
  { engine, config, world }: RecreateOptions,
  topology: Topology,
  tag: string,
): Promise<void> {
  const imageIds = await Promise.all(
    worldImages(topology).map((name) => imageId(engine.docker, `firedrill-${name}:${tag}`)),
  )
  if (!imageIds.includes(null) || (await buildImages(engine, config, topology)).tag === tag) return
  throw new EnvironmentError(
    `world ${world} was created from another version of the code, whose images (${tag}) no longer exist; heal it with that version, or recreate it: ${await currentRecreateCommand(engine.docker, world)}`,
  )
}

/** Describes lost data that cannot be restored from another region. */
export function describePermanentLosses(
  remade: readonly RecreatedContainer[],
  world: string,
  topology: Topology,
): readonly string[] {
  const { regions } = topology
  const members = electorateOf(topology).length
  const emptied = (service: string): number =>
    remade.filter(({ container, isEmpty }) => isEmpty && container.startsWith(`${service}.`)).length
  const recreate = `recreate the world: ${recreateCommand(world, topology)}`
  return [
    ...(members - emptied('etcd') < majorityOf(topology)
      ? [
          `${emptied('etcd')} of ${members} etcd members have lost their disks and the epoch records, so no node can be promoted. Export any data that you need (./firedrill connect postgres.${regions[0]} --world ${world}), then ${recreate}`,
        ]
      : []),
    ...(emptied('kafka') === regions.length
      ? [`every Kafka broker has lost its disk and all past events, which drills would report as missing; ${recreate}`]
      : []),
  ]
}

/** Returns one line per container for the output of `heal`. */
export function describeRecreated(layout: Layout, remade: readonly RecreatedContainer[]): readonly string[] {
  const emptied = new Set(remade.filter(({ isEmpty }) => isEmpty).map(({ container }) => container))
  return remade.map(({ container }) => {
    if (!emptied.has(container)) return `${container} recreated`
    if (container === 'wan') return 'wan recreated; its fault ledger was lost with its disk'
    const [service = ''] = container.split('.')
    const isFilled = serviceInstances(layout, [service]).some(({ site }) => !emptied.has(`${service}.${site}`))
    return `${container} recreated; its disk was lost, ${isFilled ? 'so it is empty until it resynchronizes' : 'as in all regions'}`
  })
}

// Runs a world's saved compose file on all of its hosts.
import { readFile } from 'node:fs/promises'
import { parse } from 'yaml'
import type Dockerode from 'dockerode'
import type { Topology } from '#schema/topology/topology.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { pause } from '#util/wait.ts'
import { uplinkOf } from '#schema/topology/service.ts'
import { EnvironmentError } from '#util/errors.ts'
import { composeKey, secretsMount } from '#schema/world/compose-file.ts'
import { type ComposeOptions, composeUp, saveComposeFile, savedComposePath } from '../docker/compose.ts'
import { requireEngine } from '../docker/docker-engine.ts'
import { readContainerFile, writeContainerFile } from '../docker/docker-files.ts'
import { secretsFile } from '../docker/wan-credentials.ts'
import { containerHandle, findContainer, hubLabel, listContainers } from '../docker/world-containers.ts'
import { nodeIdOf, requireHost, requireReachable, withContext } from '../remote-hosts/host-client.ts'
import { createOverlay, retryAttachment } from './overlay.ts'
import { sendImages } from './send-images.ts'
import { mapValues, splitByHost, type WorldFile } from './split-file.ts'
import { startableServices } from './start-order.ts'

type Request = Partial<Pick<ComposeOptions, 'services' | 'start' | 'onLine' | 'signal'>>

/**
 * Sends the images and creates the overlay networks, if the world has remote hosts.
 * @returns a `composeUp` for the whole world. Its first call must request only `wan`, which includes the uplinks.
 */
export async function prepareHosts(
  topology: Topology,
  options: ComposeOptions,
): Promise<(request: Request) => Promise<void>> {
  const { swarm } = topology
  if (swarm === undefined) return (request) => composeUp({ ...options, ...request })
  const { engine, config, world, project } = options
  const hub = engine.docker
  await settleAllOrThrow(swarm.hosts.map((host) => requireHost(hub, host)))
  const hubId = await nodeIdOf(hub)
  if (swarm.hosts.some(({ nodeId }) => nodeId === hubId))
    throw new EnvironmentError(`this is a remote host of world ${world}; switch to the Docker context of its hub`)
  const saved = parse(await readFile(savedComposePath(world), 'utf8'), { merge: true, maxAliasCount: -1 }) as WorldFile
  const { files, overlays } = splitByHost(saved, topology, swarm, project)
  const remote = swarm.hosts.map(({ name }) => ({ name, services: Object.values(files.get(name)!.services) }))
  const wanted = remote.map(({ name, services }) => [name, [...new Set(services.map(({ image }) => image))]] as const)
  const sent = await sendImages(hub, new Map(wanted), options.signal)
  const existing = new Set((await hub.listNetworks()).map(({ Name }) => Name))
  for (const overlay of overlays.filter(({ name }) => !existing.has(name)))
    await createOverlay(hub, { ...overlay, labels: { ...overlay.labels, [hubLabel]: hubId } })
  const parts = await Array.fromAsync(files, async ([host, file]) => {
    const services = mapValues(file.services, ({ image, ...rest }) => ({
      ...rest,
      depends_on: undefined,
      image: host === undefined ? image : sent.get(image),
    }))
    const part = host === undefined ? 'hub' : `host-${host}`
    await saveComposeFile(world, { ...file, services }, part)
    return { file, part, engine: host === undefined ? engine : await requireEngine(withContext(config, host)) }
  })

  const startOnHosts = (keys: readonly string[], request: Request): Promise<void> =>
    settleAllOrThrow(
      parts.map(async ({ file, ...own }) => {
        const services = keys.filter((key) => key in file.services)
        if (services.length > 0) await retryAttachment(() => composeUp({ ...options, ...request, ...own, services }))
      }),
    )
  return async (request) => {
    const { services: keys = Object.keys(saved.services), signal = options.signal } = request
    if (request.services?.[0] === 'wan')
      return startOnHosts(['wan', ...remote.map(({ name }) => composeKey(uplinkOf(name)))], request)
    for (const { name, services } of remote)
      if (services.some(({ volumes }) => volumes?.includes(secretsMount))) await sendSecrets(hub, world, name)
    if (options.isRepair === true || request.start === false) return startOnHosts(keys, request)
    const pending = new Map(keys.map((key) => [key, saved.services[key] ?? {}]))
    while (pending.size > 0) {
      const containers = await listContainers(hub, world)
      requireReachable(containers)
      const startable = startableServices(pending, containers)
      await (startable.length > 0 ? startOnHosts(startable, request) : pause(500, signal))
      for (const key of startable) pending.delete(key)
    }
  }
}

/** Copies the WAN's secrets into the host's `secrets` volume, unless they are already there. */
async function sendSecrets(hub: Dockerode, world: string, host: string): Promise<void> {
  const wan = containerHandle(hub, await findContainer(hub, world, { site: null, service: 'wan' }))
  const uplink = containerHandle(hub, await findContainer(hub, world, uplinkOf(host)))
  const [secrets, copy] = await Promise.all([wan, uplink].map((container) => readContainerFile(container, secretsFile)))
  if (secrets && secrets !== copy) await writeContainerFile(uplink, secretsFile, secrets)
}

// Opens a running world. Its addresses, topology and secrets are all read from Docker, so it does not matter which
// process started it, or whether it was started with `up` or with compose.
import type Dockerode from 'dockerode'
import { ports } from '#schema/topology/sites.ts'
import { storedTopology } from '#schema/topology/topology.ts'
import { loadHostConfig } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { wanTarget } from '#schema/topology/service.ts'
import { parseJson } from '#util/parse-json.ts'
import { readTopology } from '../topology-environment.ts'
import { redactorOf } from '../redact.ts'
import { findEndpoint } from './docker-endpoint.ts'
import { readContainerFile } from './docker-files.ts'
import { DockerGateway, publishedGateway } from './docker-gateway.ts'
import { forwardOverSsh } from './ssh-forward.ts'
import { findContainer, invalidSettingsError } from './world-containers.ts'
import { readCredentials } from './wan-credentials.ts'
import { firedrill } from '../host/checkout.ts'
import { DockerWorld, editedTopologyFile } from './docker-world.ts'

/**
 * Opens a world that is up.
 * @throws EnvironmentError if the world does not exist or its WAN is not running
 */
export async function openWorldOn(docker: Dockerode, name: string): Promise<DockerWorld> {
  const wan = await findContainer(docker, name, wanTarget)
  if (wan.state !== 'running')
    throw new EnvironmentError(
      `the WAN of world ${name} is ${wan.state}, so nothing can be reached; start it: ${firedrill} fault heal --world ${name}`,
    )
  const container = docker.getContainer(wan.id)
  const facts = await container.inspect()
  const port = publishedGateway(facts)
  if (port === null)
    throw new EnvironmentError(`the WAN of world ${name} has no published port ${ports.gateway}; recreate the world`)
  const { secrets, gatewayToken } = await readCredentials(container, facts.State.StartedAt)
  const { publishedAt, options } = findEndpoint(loadHostConfig())
  const login = options.ssh?.login
  // Log in now, because gateway calls have short timeouts.
  if (login) await forwardOverSsh({ login, remote: `${publishedAt}:${port}` })
  const address = {
    host: publishedAt,
    login,
    port,
    token: gatewayToken,
    controlToken: secrets.control,
    findPort: async () => publishedGateway(await container.inspect()),
  }
  const edited = storedTopology.safeParse(parseJson(await readContainerFile(container, editedTopologyFile)))
  const topology = edited.data ?? readTopology(facts.Config.Env)
  if (topology === null) throw invalidSettingsError(name)
  return new DockerWorld({
    name,
    topology,
    redact: await redactorOf(container, facts.Config.Env),
    secrets,
    gateway: new DockerGateway(address),
    docker,
  })
}

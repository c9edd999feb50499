// Shared code for integration tests: starts containers from a world's images with Testcontainers. All resources of a
// rig carry one label, by which they are removed.
import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import {
  type ExecResult,
  GenericContainer,
  getContainerRuntimeClient,
  PullPolicy,
  StartedNetwork,
  type StartedTestContainer,
  Wait,
} from 'testcontainers'
import { overlaps } from '#world/docker/address-range.ts'
import { machineRanges } from '#world/host/routes.ts'
import { hostConfig, printNotice } from '#cli/shared.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { buildImages } from '#world/images/build-images.ts'
import { removeWorld } from '#world/down.ts'
import { freeze, thaw } from '#world/docker/freeze.ts'
import { worldLabel } from '#world/docker/world-containers.ts'
import { parseNetwork } from '#util/ipv4-address.ts'
import { testWorldName } from './world-name.ts'
import type Dockerode from 'dockerode'

// Cleanup uses the label. The reaper's image cannot be pulled in every environment.
process.env['TESTCONTAINERS_RYUK_DISABLED'] = 'true'

export type ImageName =
  | 'node'
  | 'services'
  | 'postgres'
  | 'mariadb'
  | 'redis'
  | 'kafka'
  | 'etcd'
  | 'mongodb'
  | 'glb'
  | 'pod'
  | 'resolver'
  | 'anycast'
  | 'clock-objects'
  | 'copy'
  | `test-${string}`
export type PublishedPort = number | `${number}/udp`

/** Polls until the result is not null, undefined or false. @throws AssertionError on timeout */
export async function eventually<Value>(
  description: string,
  poll: () => Promise<Value | null | undefined | false>,
  timeoutMs = 60_000,
): Promise<Value> {
  const deadline = performance.now() + timeoutMs
  // The interval grows, so that a long wait does not take CPU time from the containers that it waits for.
  for (let intervalMs = 20; ; intervalMs = Math.min(200, intervalMs * 1.1)) {
    const value = await poll()
    if (value !== null && value !== undefined && value !== false) return value
    assert.ok(performance.now() < deadline, `timed out after ${timeoutMs} ms waiting for ${description}`)
    await new Promise((resolve) => setTimeout(resolve, intervalMs))
  }
}

/** Checks the host's routes too. Docker checks only its own networks, and a killed daemon leaves its bridges behind. */
async function freeNet(): Promise<string> {
  const taken = await machineRanges()
  const all = Array.from({ length: 128 }, (_, index) => `198.19.${128 + index}`)
  const free = all.filter((net) => !overlaps(parseNetwork(`${net}.0/24`), taken))
  const net = free[randomInt(free.length)]
  assert.ok(net, 'every /24 in 198.19.128.0/17 overlaps a route of this machine')
  return net
}

/** A rig's /24 network. `net` is its first three octets. */
export interface RigNetwork {
  readonly started: StartedNetwork
  readonly net: string
}

export class Rig implements AsyncDisposable {
  readonly name: string
  readonly docker: Dockerode

  private constructor(name: string, docker: Dockerode) {
    this.name = name
    this.docker = docker
  }

  /** @param purpose used in resource names, e.g. `agent` */
  static async open(purpose: string): Promise<Rig> {
    const { container } = await getContainerRuntimeClient()
    return new Rig(testWorldName(purpose), container.dockerode)
  }

  /**
   * Creates a network in 198.19.128.0/17, a range that worlds rarely reach. Testcontainers' `Network` class accepts
   * neither labels nor the explicit subnet that static addresses require, so this uses its client directly.
   */
  async network(suffix = 'site', { gateway = 254, isInternal = false } = {}): Promise<RigNetwork> {
    const client = await getContainerRuntimeClient()
    const name = `${this.name}-${suffix}`
    for (let attempt = 1; ; attempt += 1) {
      const net = await freeNet()
      const IPAM = { Config: [{ Subnet: `${net}.0/24`, Gateway: `${net}.${gateway}` }] }
      try {
        const network = await client.network.create({ Name: name, Labels: this.#labels, Internal: isInternal, IPAM })
        return { started: new StartedNetwork(client, name, network), net }
      } catch (error) {
        if (attempt === 50 || !String(error).includes('overlaps')) throw error
      }
    }
  }

  container(image: ImageName): RigContainer {
    return new RigContainer(image, this.#labels)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await removeWorld(this.docker, this.name)
  }

  get #labels(): Record<string, string> {
    return { [worldLabel]: this.name }
  }
}

const builds = new Map<ImageName, Promise<unknown>>()

/** The test runner builds only the images of the default steering mode. */
async function buildOnDemand(image: ImageName): Promise<void> {
  const build = async () => buildImages(await connectEngine(hostConfig(), printNotice), hostConfig(), [image])
  if (['resolver', 'anycast', 'clock-objects', 'copy'].includes(image) && !builds.has(image)) builds.set(image, build())
  await builds.get(image)
}

/** Container builder. It has no wait strategy by default, because most rigs poll for readiness themselves. */
export class RigContainer extends GenericContainer {
  readonly #image: ImageName
  readonly #furtherNetworks: { network: RigNetwork; address: string }[] = []

  constructor(image: ImageName, labels: Record<string, string>) {
    super(`firedrill-${image}`)
    this.#image = image
    // Images are built locally. Cleanup uses the label, so the reaper is not needed.
    this.withPullPolicy(PullPolicy.neverPull()).withAutoCleanup(false).withWaitStrategy(Wait.forAll([]))
    this.withLabels(labels)
    this.hostConfig.Init = true
  }

  /** Attaches the container to a network with a static address. May be called once per network. */
  withAddress(network: RigNetwork, address: string): this {
    if (this.networkMode !== undefined) {
      this.#furtherNetworks.push({ network, address })
      return this
    }
    this.createOpts.NetworkingConfig = {
      EndpointsConfig: { [network.started.getName()]: { IPAMConfig: { IPv4Address: address } } },
    }
    return this.withNetwork(network.started)
  }

  /** Adds entries (host name to address) to the container's hosts file. */
  withHosts(addresses: Readonly<Record<string, string>>): this {
    return this.withExtraHosts(Object.entries(addresses).map(([host, ipAddress]) => ({ host, ipAddress })))
  }

  /** Sets options for which Testcontainers has no API. */
  withHostConfig(more: Pick<Dockerode.HostConfig, 'Sysctls' | 'Devices' | 'Dns' | 'DnsSearch' | 'CpuShares'>): this {
    Object.assign(this.hostConfig, more)
    return this
  }

  async run(): Promise<StartedRigContainer> {
    await buildOnDemand(this.#image)
    const started = await this.start()
    const { container } = await getContainerRuntimeClient()
    return new StartedRigContainer(started, container.getById(started.getId()))
  }

  // Testcontainers would publish the ports on all addresses of this machine.
  protected override async beforeContainerCreated(): Promise<void> {
    const published: Record<string, Dockerode.PortBinding[]> = this.hostConfig.PortBindings ?? {}
    for (const binding of Object.values(published).flat()) binding.HostIp = '127.0.0.1'
  }

  protected override async containerCreated(id: string): Promise<void> {
    const { network: networks } = await getContainerRuntimeClient()
    for (const { network, address } of this.#furtherNetworks) {
      const EndpointConfig = { IPAMConfig: { IPv4Address: address } }
      await networks.getById(network.started.getId()).connect({ Container: id, EndpointConfig })
    }
  }
}

/** Adds kill and pause, which Testcontainers lacks, to a started container. */
export class StartedRigContainer {
  readonly #started: StartedTestContainer
  readonly #container: Dockerode.Container

  constructor(started: StartedTestContainer, container: Dockerode.Container) {
    this.#started = started
    this.#container = container
  }

  get id(): string {
    return this.#container.id
  }

  async isRunning(): Promise<boolean> {
    return (await this.#container.inspect()).State.Running
  }

  /** @param quotaUs CPU time in every 100 ms, or -1 for no limit */
  async limitCpu(quotaUs: number): Promise<void> {
    await this.#container.update({ CpuQuota: quotaUs })
  }

  /** `127.0.0.1:port` at which the test reaches `port`. Docker may choose another one at each start. */
  async at(port: PublishedPort): Promise<string> {
    const { NetworkSettings } = await this.#container.inspect()
    const bound = NetworkSettings.Ports[typeof port === 'number' ? `${port}/tcp` : port]?.[0]?.HostPort
    assert.ok(bound, `port ${port} is not published; the container may have exited: ${await this.log()}`)
    return `127.0.0.1:${bound}`
  }

  async kill(): Promise<void> {
    await this.#container.kill()
  }

  /** Restarts the container after `kill`. */
  async start(): Promise<void> {
    await this.#container.start()
  }

  async pause(): Promise<void> {
    await freeze(this.#container)
  }

  async unpause(): Promise<void> {
    await thaw(this.#container)
  }

  async restart(): Promise<void> {
    await this.#started.restart({ timeout: 3000 })
  }

  /** Also removes the container's volumes. */
  async remove(): Promise<void> {
    await this.#container.remove({ force: true, v: true })
  }

  async log(): Promise<string> {
    return (await this.#container.logs({ stdout: true, stderr: true })).toString('utf8')
  }

  exec(command: readonly string[], user?: string): Promise<ExecResult> {
    return this.#started.exec([...command], user === undefined ? {} : { user })
  }

  address(network: RigNetwork): string {
    return this.#started.getIpAddress(network.started.getName())
  }
}

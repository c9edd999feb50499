// Implements RunningWorld on Docker. Addresses, topology and secrets are all read from Docker, so it does not matter
// which process started the world, or whether it was started with `up` or with compose.
import type Dockerode from 'dockerode'
import { z } from 'zod'
import { type DataSet, builtInDataSet } from '#protocol/data-set.ts'
import { ports } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import { settleAllOrThrow } from '#runtime/all-done.ts'
import { loadHostConfig } from '#runtime/config.ts'
import { waitUntilListed } from './container-state.ts'
import { cpuShares, spareCpuShares } from './cpu-shares.ts'
import { findEndpoint } from './docker-endpoint.ts'
import { requireEngine } from './docker-engine.ts'
import { followEvents } from './docker-events.ts'
import { readContainerFile, writeContainerFile } from './docker-files.ts'
import { limitContainer, readContainerLimits, readContainerStatistics } from './docker-limits.ts'
import { readContainerOutput, runInContainer } from './docker-output.ts'
import { DockerGateway } from './docker-gateway.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import { freeze, thaw } from './freeze.ts'
import type {
  ContainerFacts,
  ContainerStatistics,
  DockerEvent,
  EngineFacts,
  EventStream,
  KnownSecrets,
  ContainerLimits,
  RunningWorld,
  ServiceName,
  StartPriority,
  Target,
} from '../running-world.ts'
import { topologyOf } from '../topology-environment.ts'
import { containersOf, findContainer, parseTarget, toContainerFacts, targetName } from './world-containers.ts'
import { unsupportedFaults, type EngineInfo, type UnsupportedFault } from './fault-support.ts'

/** Version of the compose that created a container. */
const composeVersionLabel = 'com.docker.compose.version'
const secretsFile = '/run/firedrill/secrets.json'
const gatewayTokenFile = '/var/lib/firedrill/wan/token'
const wanTarget: Target = { site: null, service: 'wan' }

/** The order in which a site's containers start, each with the port that shows that it is up. Kafka takes longest. */
const startOrder: Readonly<Record<ServiceName, number | null>> = {
  wan: null,
  etcd: ports.etcd,
  postgres: ports.control,
  controller: ports.control,
  redis: ports.redis,
  app: ports.app,
  gate: ports.control,
  dns: ports.control,
  bridge: ports.control,
  objects: ports.control,
  resolver: ports.dns,
  glb: ports.glb,
  client: ports.control,
  kafka: ports.kafka,
}
/** Maximum wait for a site's containers to start listening. */
export const listenTimeoutMs = 15_000
/** Timeout for `exec`. In a CPU-starved container, even a trivial program can take almost a minute. */
const execTimeoutMs = 180_000
const listenPauseMs = 200

const secretsShape = z.object({
  control: z.string(),
  fence: z.string(),
  postgres: z.string(),
})

/** A RunningWorld with the Docker-specific members that only `world/` and `cli/` need. */
export class DockerWorld implements RunningWorld {
  readonly name: string
  readonly topology: Topology
  readonly dataSet: DataSet
  readonly secrets: KnownSecrets
  readonly gateway: DockerGateway
  readonly docker: Dockerode
  private ids = new Map<string, string>()

  constructor(options: {
    readonly name: string
    readonly topology: Topology
    readonly secrets: KnownSecrets
    readonly gateway: DockerGateway
    readonly docker: Dockerode
  }) {
    this.name = options.name
    this.topology = options.topology
    this.dataSet = builtInDataSet(options.topology)
    this.secrets = options.secrets
    this.gateway = options.gateway
    this.docker = options.docker
  }

  async containers(): Promise<readonly ContainerFacts[]> {
    const found = toContainerFacts(this.topology, await containersOf(this.docker, this.name))
    this.ids = new Map(found.map((each) => [targetName(each), each.id]))
    return found
  }

  async engine(): Promise<EngineFacts> {
    const [version, info, wan] = await Promise.all([
      this.docker.version(),
      this.docker.info(),
      this.id(wanTarget).then((id) => this.docker.getContainer(id).inspect()),
    ])
    return {
      version: version.Version,
      compose: wan.Config.Labels[composeVersionLabel] ?? null,
      processors: Number(info.NCPU),
      memoryBytes: Number(info.MemTotal),
      kernel: String(info.KernelVersion),
      system: String(info.OperatingSystem),
    }
  }

  async unsupportedFaults(): Promise<readonly UnsupportedFault[]> {
    return unsupportedFaults((await this.docker.info()) as EngineInfo)
  }

  async kill(targets: readonly Target[]): Promise<void> {
    await this.each(targets, async (container) => unlessAlready(container.kill(), 409))
  }

  async stop(targets: readonly Target[]): Promise<void> {
    await this.each(targets, async (container) => unlessAlready(container.stop(), 304))
  }

  async start(
    targets: readonly Target[],
    priority: StartPriority = this.topology.regions.length > 1 ? 'spare' : 'normal',
  ): Promise<void> {
    const ordered = Object.keys(startOrder).flatMap((service) => targets.filter((each) => each.service === service))
    const startSite = async (siteTargets: readonly Target[]): Promise<void> => {
      const booting: Target[] = []
      try {
        // One at a time: the work of dockerd and of the checks cannot be given a lower priority.
        for (const target of siteTargets) if (await this.launch(target, priority)) booting.push(target)
        const deadlineMs = performance.now() + listenTimeoutMs
        for (const target of booting) {
          await this.untilListening(target, deadlineMs)
          await this.setCpuShares(target, cpuShares[target.service])
        }
      } finally {
        // Covers a failure above, and an earlier start that was interrupted.
        await settleAllOrThrow(siteTargets.map((target) => this.setCpuShares(target, cpuShares[target.service])))
      }
    }
    await settleAllOrThrow([...Map.groupBy(ordered, ({ site }) => site).values()].map(startSite))
  }

  /** @returns false if the container was already running */
  private async launch(target: Target, priority: StartPriority): Promise<boolean> {
    if (await this.isRunning(target)) return false
    if (priority === 'spare') await this.setCpuShares(target, spareCpuShares)
    await this.each([target], async (container) => unlessAlready(container.start(), 304))
    return true
  }

  private async isRunning(target: Target): Promise<boolean> {
    return (await this.on(target, (container) => container.inspect())).State.Running
  }

  private async setCpuShares(target: Target, shares: number): Promise<void> {
    await this.on(target, async (container) => {
      if ((await container.inspect()).HostConfig.CpuShares !== shares) await container.update({ CpuShares: shares })
    })
  }

  private async untilListening(target: Target, deadlineMs: number): Promise<void> {
    const port = startOrder[target.service]
    if (port === null) return
    while (performance.now() < deadlineMs) {
      try {
        ;(await this.gateway.connect(targetName(target), port)).destroy()
        return
      } catch {
        if (!(await this.isRunning(target))) return
        await this.sleep(listenPauseMs)
      }
    }
  }

  async pause(targets: readonly Target[]): Promise<void> {
    await this.each(targets, freeze)
  }

  async unpause(targets: readonly Target[]): Promise<void> {
    await this.each(targets, thaw)
  }

  async sleep(ms: number): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, ms))
  }

  async exec(
    target: Target,
    argv: readonly string[],
    limitMs = execTimeoutMs,
  ): Promise<{ readonly exitCode: number; readonly stdout: string; readonly stderr: string }> {
    const timeoutMessage = `${argv[0] ?? ''} in ${targetName(target)} did not finish`
    return this.on(target, (container) =>
      runInContainer(this.docker, container, argv, { what: timeoutMessage, limitMs }),
    )
  }

  async writeFile(target: Target, path: string, text: string): Promise<void> {
    await this.on(target, (container) => writeContainerFile(container, path, text))
  }

  async limitsOf(target: Target): Promise<ContainerLimits> {
    return this.on(target, (container) => readContainerLimits(this.docker, container))
  }

  async limit(target: Target, limits: Partial<ContainerLimits>): Promise<void> {
    await this.on(target, (container) => limitContainer(this.docker, container, limits))
  }

  async statistics(target: Target): Promise<ContainerStatistics> {
    return this.on(target, (container) => readContainerStatistics(this.docker, container))
  }

  async events(sinceMs: number | null, onEvent: (event: DockerEvent) => void): Promise<EventStream> {
    return followEvents(this, sinceMs, onEvent)
  }

  /** The container that had this id in the latest listing, or null. */
  targetOf(id: string): Target | null {
    const [name] = [...this.ids].find(([, each]) => each === id) ?? []
    return name === undefined ? null : parseTarget(this.topology, name)
  }

  /** Retries once with a new container ID if another process, such as `heal`, has recreated the container. */
  private async on<Value>(target: Target, work: (container: Dockerode.Container) => Promise<Value>): Promise<Value> {
    const id = await this.id(target)
    try {
      return await work(this.docker.getContainer(id))
    } catch (error) {
      if ((error as { statusCode?: number }).statusCode !== 404) throw error
      await this.containers()
      const now = await this.id(target)
      if (now === id) throw error
      return work(this.docker.getContainer(now))
    }
  }

  async logs(target: Target): Promise<string> {
    return this.on(target, readContainerOutput)
  }

  /** @throws EnvironmentError if the world has no such container */
  async id(target: Target): Promise<string> {
    const name = targetName(target)
    if (!this.ids.has(name)) await this.containers()
    return this.ids.get(name) ?? (await findContainer(this.docker, this.name, target)).id
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.gateway.close()
  }

  private async each(
    targets: readonly Target[],
    act: (container: Dockerode.Container) => Promise<void>,
  ): Promise<void> {
    const change = async (container: Dockerode.Container): Promise<void> => {
      await act(container)
      await waitUntilListed(this.docker, container)
    }
    await settleAllOrThrow(targets.map(async (target) => this.on(target, change)))
  }
}

/** Calls `openWorldOn` with the configured Docker endpoint. */
export async function openWorld(name: string): Promise<DockerWorld> {
  const engine = await requireEngine(loadHostConfig())
  return openWorldOn(engine.docker, name)
}

/**
 * Opens a world that is up.
 * @throws EnvironmentError if the world does not exist or its WAN is not running
 */
export async function openWorldOn(docker: Dockerode, name: string): Promise<DockerWorld> {
  const wan = await findContainer(docker, name, wanTarget)
  if (wan.state !== 'running')
    throw new EnvironmentError(
      `the WAN of world ${name} is ${wan.state}, so nothing can be reached; start it: ./firedrill heal --world ${name}`,
    )
  const container = docker.getContainer(wan.id)
  const facts = await container.inspect()
  const port = publishedGateway(facts)
  if (port === null)
    throw new EnvironmentError(`the WAN of world ${name} has no published port ${ports.gateway}; recreate the world`)
  const { secrets, gatewayToken } = await readSecrets(container)
  const address = {
    host: findEndpoint(loadHostConfig()).publishedAt,
    port,
    token: gatewayToken,
    controlToken: secrets.control,
    findPort: async () => publishedGateway(await container.inspect()),
  }
  return new DockerWorld({
    name,
    topology: topologyOf(facts.Config.Env),
    secrets,
    gateway: new DockerGateway(address),
    docker,
  })
}

function publishedGateway(facts: Dockerode.ContainerInspectInfo): number | null {
  const published = facts.NetworkSettings.Ports[`${ports.gateway}/tcp`]?.[0]
  return published === undefined ? null : Number(published.HostPort)
}

/** Waits up to 20 s for the secrets that the WAN writes on its first start. */
async function readSecrets(container: Dockerode.Container): Promise<{ secrets: KnownSecrets; gatewayToken: string }> {
  const deadline = performance.now() + 20_000
  for (;;) {
    const secretsText = await readContainerFile(container, secretsFile)
    const gatewayToken = (await readContainerFile(container, gatewayTokenFile))?.trim()
    if (secretsText !== null && secretsText !== '' && gatewayToken !== undefined && gatewayToken !== '')
      return { secrets: secretsShape.parse(JSON.parse(secretsText)), gatewayToken }
    if (performance.now() > deadline)
      throw new EnvironmentError('the WAN has not written the secrets within 20 s; see: ./firedrill logs wan')
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}

async function unlessAlready(work: Promise<unknown>, alreadyStatus: number): Promise<void> {
  try {
    await work
  } catch (error) {
    if ((error as { statusCode?: number }).statusCode !== alreadyStatus) throw error
  }
}

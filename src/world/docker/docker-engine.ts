// Connects to the Docker engine and checks that it is usable. On Debian, can also install and start it.
import type Dockerode from 'dockerode'
import type { HostConfig } from '#util/config.ts'
import { withTimeout } from '#util/wait.ts'
import { EnvironmentError } from '#util/errors.ts'
import { installHint, startHint } from '../host/platform.ts'
import { createDocker } from './docker-client.ts'
import { type Endpoint, findEndpoint } from './docker-endpoint.ts'
import { type DockerProduct, identifyProduct } from './docker-product.ts'
import { installDocker, isDockerInstalled, startDaemon } from './docker-set-up.ts'
import { checkNetworkNamespace } from './other-network.ts'
import { type EngineInfo, type UnsupportedFault, unsupportedFaults } from './fault-support.ts'
import { SshFailed } from './ssh-forward.ts'

export interface Engine {
  readonly docker: Dockerode
  readonly endpoint: Endpoint
  readonly version: string
  readonly product: DockerProduct
  /** As Docker names it: `amd64`, `arm64`. */
  readonly arch: string
  /** Memory and CPUs available to containers. */
  readonly memoryBytes: number
  readonly cpus: number
  /** Name of the Docker host, and Docker's data directory on it. */
  readonly machine: string
  readonly rootFolder: string
  /** `cgroupfs`, `systemd` or `none`. */
  readonly cgroupDriver: string
  /** The operating system, kernel, cgroups, storage driver and runtime, for a bug report. */
  readonly details: string
  readonly unsupportedFaults: readonly UnsupportedFault[]
}

export type EngineState =
  | { readonly state: 'ready'; readonly engine: Engine }
  | {
      readonly state: 'missing' | 'stopped' | 'denied' | 'too-old' | 'unusable'
      readonly reason: string
      readonly fix: string
    }

const oldestVersion = [20, 10] as const

/** Creates a client for the configured endpoint without checking that it responds. */
export function dockerOf(config: HostConfig): Dockerode {
  return createDocker(findEndpoint(config).options)
}

/** The fields used from Docker's `/info`. */
interface Info extends EngineInfo {
  readonly OSType?: string
  readonly OperatingSystem?: string
  readonly KernelVersion?: string
  readonly Name?: string
  readonly DockerRootDir?: string
  readonly SecurityOptions?: readonly string[]
  readonly MemTotal?: number
  readonly NCPU?: number
  readonly Driver?: string
  readonly CgroupVersion?: string
}

/** Checks whether Docker is usable, without installing or starting it. */
export async function probeEngine(config: HostConfig): Promise<EngineState> {
  const endpoint = findEndpoint(config)
  const docker = createDocker(endpoint.options)
  try {
    const replies = Promise.all([docker.version(), docker.info()])
    const [version, info] = (await withTimeout(replies, 10_000, 'no response')) as [Dockerode.DockerVersion, Info]
    const product = identifyProduct({
      host: endpoint.host,
      components: (version.Components ?? []).map(({ Name }) => Name),
      operatingSystem: info.OperatingSystem ?? '',
      machine: info.Name ?? '',
      rootFolder: info.DockerRootDir ?? '',
      securityOptions: info.SecurityOptions ?? [],
    })
    if (product.name === 'Podman') {
      const reason = `Podman ${version.Version} at ${endpoint.host} is not supported: firedrill requires Docker Engine 20.10 or newer`
      return { state: 'unusable', reason, fix: 'install Docker, or choose it with DOCKER_HOST or docker context use' }
    }
    const [major = 0, minor = 0] = version.Version.split('.').map((part) => Number.parseInt(part, 10))
    if (major < oldestVersion[0] || (major === oldestVersion[0] && minor < oldestVersion[1])) {
      const reason = `Docker Engine ${version.Version} is too old: firedrill requires 20.10 or newer`
      return { state: 'too-old', reason, fix: 'upgrade Docker, see docs.docker.com/engine/install' }
    }
    if (info.OSType !== 'linux') {
      const reason = `Docker runs ${String(info.OSType)} containers, but firedrill requires Linux containers`
      return { state: 'unusable', reason, fix: 'switch Docker Desktop to Linux containers' }
    }
    const elsewhere = await checkNetworkNamespace({ docker, endpoint, product, kernel: info.KernelVersion ?? '' })
    if (elsewhere !== null) return { state: 'unusable', ...elsewhere }
    return {
      state: 'ready',
      engine: {
        docker,
        endpoint,
        version: version.Version,
        product,
        arch: version.Arch,
        memoryBytes: Number(info.MemTotal),
        cpus: Number(info.NCPU),
        machine: info.Name ?? '',
        rootFolder: info.DockerRootDir ?? '',
        cgroupDriver: info.CgroupDriver ?? 'none',
        details: describeEngine(version, info),
        unsupportedFaults: unsupportedFaults(info),
      },
    }
  } catch (error) {
    return diagnoseConnectionError(error as NodeJS.ErrnoException, endpoint)
  }
}

function describeEngine(version: Dockerode.DockerVersion, info: Info): string {
  const runc = (version.Components ?? []).find(({ Name }) => Name === 'runc')?.Version ?? 'not used'
  const cgroups = `cgroup v${info.CgroupVersion} (${info.CgroupDriver})`
  return `${info.OperatingSystem} on ${version.Arch}, Linux ${info.KernelVersion}, ${cgroups}, storage ${info.Driver}, runc ${runc}`
}

/**
 * Connects to a running Docker daemon. Unlike `connectEngine`, never installs or starts one.
 * @throws EnvironmentError with a suggested fix
 */
export async function requireEngine(config: HostConfig): Promise<Engine> {
  return readyEngine(await probeEngine(config))
}

function readyEngine(probe: EngineState): Engine {
  if (probe.state !== 'ready') throw new EnvironmentError(`${probe.reason}; ${probe.fix}`)
  return probe.engine
}

/**
 * Connects to Docker. As root on Debian, installs or starts it if necessary, after announcing this through `log`.
 * @throws EnvironmentError with a suggested fix
 */
export async function connectEngine(config: HostConfig, log: (line: string) => void): Promise<Engine> {
  let probe = await probeEngine(config)
  if (probe.state === 'missing' && (await installDocker(log))) probe = await probeEngine(config)
  if ((probe.state === 'stopped' || probe.state === 'missing') && isDockerInstalled()) {
    const answers = async (): Promise<boolean> => (await probeEngine(config)).state === 'ready'
    if (await startDaemon(answers, log)) probe = await probeEngine(config)
  }
  return readyEngine(probe)
}

/** Converts a connection error into a state, a reason and a suggested fix. */
export function diagnoseConnectionError(
  error: NodeJS.ErrnoException,
  endpoint: Pick<Endpoint, 'host' | 'context'>,
  isInstalled = isDockerInstalled(),
): EngineState {
  const where = `Docker at ${endpoint.host}`
  if (error instanceof SshFailed) return { state: 'unusable', reason: error.reason, fix: error.fix }
  if (error.code === 'EACCES' || error.code === 'EPERM')
    return {
      state: 'denied',
      reason: `permission denied for ${where}`,
      fix: 'run: sudo usermod -aG docker $USER, then log in again; or run this command with sudo',
    }
  const local = endpoint.host.startsWith('unix:') && endpoint.context === 'default'
  // Any other error means that something is listening.
  const isSilent = error.code === 'ENOENT' || error.code === 'ECONNREFUSED'
  if (isSilent && local && !isInstalled)
    return {
      state: 'missing',
      reason: `Docker is missing (nothing is listening at ${endpoint.host})`,
      fix: installHint('engine'),
    }
  if (isSilent)
    return {
      state: local ? 'stopped' : 'unusable',
      reason: `${where} (context ${endpoint.context}) is not responding: ${error.message}`,
      fix: local ? startHint() : 'start it, or choose another context from: docker context ls',
    }
  const flag = ['default', 'DOCKER_HOST'].includes(endpoint.context) ? '' : ` --context ${endpoint.context}`
  const isUnverified = /CERT|SIGNATURE/.test(error.code ?? '')
  const hint = isUnverified ? 'fix the certificates, which firedrill always verifies' : `see: docker${flag} info`
  return { state: 'unusable', reason: `${where} failed: ${error.message.trim()}`, fix: hint }
}

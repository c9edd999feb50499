// The Docker engine: reached, checked, and on a bare Debian machine installed and started.
import type Dockerode from 'dockerode'
import type { HostConfig } from '#runtime/config.ts'
import { createDocker } from './docker-client.ts'
import { type Endpoint, findEndpoint } from './docker-endpoint.ts'
import { type Product, productOf } from './docker-product.ts'
import { installDocker, isDockerInstalled, startDaemon } from './docker-set-up.ts'
import { otherNetwork } from './other-network.ts'
import { unsupportedFaults, type EngineInfo, type UnsupportedFault } from './fault-support.ts'
import { EnvironmentError } from '../host/environment-error.ts'

export interface Engine {
  readonly docker: Dockerode
  readonly endpoint: Endpoint
  readonly version: string
  readonly product: Product
  /** As Docker names it: `amd64`, `arm64`. */
  readonly arch: string
  /** Memory and processors that containers have. */
  readonly memoryBytes: number
  readonly processors: number
  /** The name of the machine that runs the containers, and Docker's folder on it. */
  readonly machine: string
  readonly rootFolder: string
  /** `cgroupfs`, `systemd` or `none`. */
  readonly cgroupDriver: string
  readonly unsupportedFaults: readonly UnsupportedFault[]
}

export type EngineState =
  | { readonly state: 'ready'; readonly engine: Engine }
  | {
      readonly state: 'missing' | 'stopped' | 'denied' | 'too-old' | 'unusable'
      readonly reason: string
      readonly mend: string
    }

const oldestVersion = [20, 10] as const

/** Docker as configured, whether it answers now or not. */
export function dockerOf(config: HostConfig): Dockerode {
  return createDocker(findEndpoint(config).options)
}

/** What of Docker's `/info` is read. */
interface Info extends EngineInfo {
  readonly OSType?: string
  readonly OperatingSystem?: string
  readonly KernelVersion?: string
  readonly Name?: string
  readonly DockerRootDir?: string
  readonly SecurityOptions?: readonly string[]
  readonly MemTotal?: number
  readonly NCPU?: number
}

/** Looks only; changes nothing. */
export async function probeEngine(config: HostConfig): Promise<EngineState> {
  const endpoint = findEndpoint(config)
  const docker = createDocker(endpoint.options)
  try {
    const [version, info] = (await withDeadline(Promise.all([docker.version(), docker.info()]), 10_000)) as [
      Dockerode.DockerVersion,
      Info,
    ]
    const product = productOf({
      host: endpoint.host,
      components: (version.Components ?? []).map(({ Name }) => Name),
      operatingSystem: info.OperatingSystem ?? '',
      machine: info.Name ?? '',
      rootFolder: info.DockerRootDir ?? '',
      securityOptions: info.SecurityOptions ?? [],
    })
    if (product.name === 'Podman') {
      const reason = `Podman ${version.Version} answers at ${endpoint.host}, expected Docker Engine 20.10 or newer: firedrill was never run on Podman`
      return { state: 'unusable', reason, mend: 'install Docker, or choose it with DOCKER_HOST or docker context use' }
    }
    const [major = 0, minor = 0] = version.Version.split('.').map((part) => Number.parseInt(part, 10))
    if (major < oldestVersion[0] || (major === oldestVersion[0] && minor < oldestVersion[1])) {
      const reason = `Docker Engine ${version.Version} is too old, expected 20.10 or newer`
      return { state: 'too-old', reason, mend: 'upgrade Docker, see docs.docker.com/engine/install' }
    }
    if (info.OSType !== 'linux') {
      const reason = `Docker runs ${String(info.OSType)} containers, expected Linux containers`
      return { state: 'unusable', reason, mend: 'switch Docker Desktop to Linux containers' }
    }
    const elsewhere = await otherNetwork({ docker, endpoint, product, kernel: info.KernelVersion ?? '' })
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
        processors: Number(info.NCPU),
        machine: info.Name ?? '',
        rootFolder: info.DockerRootDir ?? '',
        cgroupDriver: info.CgroupDriver ?? 'none',
        unsupportedFaults: unsupportedFaults(info),
      },
    }
  } catch (error) {
    return explain(error as NodeJS.ErrnoException, endpoint)
  }
}

/**
 * Docker, as it is: who only looks, or breaks something, starts no daemon that somebody has stopped.
 * @throws EnvironmentError with the command that mends it
 */
export async function reachEngine(config: HostConfig): Promise<Engine> {
  return readyEngine(await probeEngine(config))
}

function readyEngine(seen: EngineState): Engine {
  if (seen.state !== 'ready') throw new EnvironmentError(`${seen.reason}; ${seen.mend}`)
  return seen.engine
}

/**
 * Docker, ready to bring something up. As root on Debian it is installed if it is missing, and started if it does not run; `say` is told
 * first.
 * @throws EnvironmentError with the command that mends it
 */
export async function connectEngine(config: HostConfig, say: (line: string) => void): Promise<Engine> {
  let seen = await probeEngine(config)
  if (seen.state === 'missing' && (await installDocker(say))) seen = await probeEngine(config)
  if ((seen.state === 'stopped' || seen.state === 'missing') && isDockerInstalled()) {
    const answers = async (): Promise<boolean> => (await probeEngine(config)).state === 'ready'
    if (await startDaemon(answers, say)) seen = await probeEngine(config)
  }
  return readyEngine(seen)
}

/** What is said of a Docker that can't be used. */
export function explain(
  error: NodeJS.ErrnoException,
  endpoint: Pick<Endpoint, 'host' | 'context'>,
  isInstalled = isDockerInstalled(),
): EngineState {
  const where = `Docker at ${endpoint.host}`
  if (error.code === 'EACCES' || error.code === 'EPERM')
    return {
      state: 'denied',
      reason: `no permission for ${where}`,
      mend: 'run: sudo usermod -aG docker $USER, then log in again; or run this command with sudo',
    }
  const local = endpoint.host.startsWith('unix:') && endpoint.context === 'default'
  // Any other failure is somebody's who listens there.
  const isSilent = error.code === 'ENOENT' || error.code === 'ECONNREFUSED'
  if (isSilent && local && !isInstalled)
    return { state: 'missing', reason: `Docker is missing (nothing answers at ${endpoint.host})`, mend: howToInstall() }
  if (isSilent)
    return {
      state: local ? 'stopped' : 'unusable',
      reason: `${where} (context ${endpoint.context}) does not answer`,
      mend: local ? howToStart() : 'start it, or choose another with: docker context use default',
    }
  return { state: 'unusable', reason: `${where} failed: ${error.message}`, mend: 'see: docker info' }
}

function howToInstall(): string {
  if (process.platform === 'darwin') return 'install Docker Desktop or colima: brew install --cask docker'
  return 'install it: sudo apt-get install docker.io docker-compose (Debian, Ubuntu), else see docs.docker.com/engine/install'
}

function howToStart(): string {
  if (process.platform === 'darwin') return 'start Docker Desktop: open -a Docker'
  return 'start it: sudo systemctl start docker (or sudo service docker start)'
}

async function withDeadline<Result>(work: Promise<Result>, timeoutMs: number): Promise<Result> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no answer within ${timeoutMs} ms`)), timeoutMs)
  })
  try {
    return await Promise.race([work, late])
  } finally {
    clearTimeout(timer)
  }
}

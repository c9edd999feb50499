// Provides the base image: FIREDRILL_BASE if set, else Debian's slim image, else one built locally with mmdebstrap.
import { spawn } from 'node:child_process'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError } from '#util/errors.ts'
import { followProgress, ignoreStatus } from '../docker/docker-client.ts'
import { canInstallPackages, findProgram, installPackages } from '../docker/docker-set-up.ts'
import { hubReference, pullImage, type PullRequest } from './pull.ts'
import type Dockerode from 'dockerode'
import { firedrill } from '../host/checkout.ts'

const pulledBase = 'debian:trixie-slim'
const builtBase = 'firedrill-base:trixie'
/** As in Debian's slim image: no fsync per file, no translations and no cached downloads. */
const asDebiansImage = [
  '--dpkgopt=force-unsafe-io',
  '--aptopt=Acquire::Languages "none"',
  '--customize-hook=rm -rf "$1"/usr/share/locale/* "$1"/usr/share/man/*/* "$1"/usr/share/doc/*/*.gz "$1"/var/cache/apt/*.bin',
  `--customize-hook=echo 'APT::Keep-Downloaded-Packages "false"; Dir::Cache::srcpkgcache ""; Dir::Cache::pkgcache "";' > "$1/etc/apt/apt.conf.d/docker-clean"`,
]
/** Without root, mmdebstrap needs newuidmap to map subordinate user IDs; see user_namespaces(7). */
const withoutRoot = `install the tools for a rootless build (sudo apt-get install mmdebstrap uidmap) or run ${firedrill} up --build-only once with sudo`
const alternatives = 'set FIREDRILL_MIRROR to a mirror of Docker Hub, or set FIREDRILL_BASE to a Debian trixie image'

interface BaseRequest extends PullRequest {
  readonly docker: Dockerode
  /** Docker's architecture: `amd64`, `arm64`. */
  readonly arch: string
  /** Shows a message for longer than `note` does, and also without a terminal. */
  readonly announce: (text: string) => void
}

/**
 * @returns the id of the base image
 * @throws EnvironmentError if the image cannot be found, pulled or built, or has the wrong architecture
 */
export async function ensureBaseImage(request: BaseRequest): Promise<string> {
  const { docker, config } = request
  if (config.base !== null) {
    const failure = (await imageId(docker, config.base)) === null ? await pullImage(request, config.base) : null
    if (failure !== null) throw new EnvironmentError(`${failure}; correct FIREDRILL_BASE, or run docker login`)
    return checkArchitecture(request, config.base)
  }
  const published = hubReference(config, pulledBase)
  for (const candidate of [published, pulledBase, builtBase])
    if ((await imageId(docker, candidate)) !== null) return checkArchitecture(request, candidate)
  const failure = await pullImage(request, published)
  if (failure === null) return checkArchitecture(request, published)
  await bootstrap(request, failure)
  return checkArchitecture(request, builtBase)
}

/** Returns the image ID. An image for another architecture would fail later in the build with an obscure error. */
export async function checkArchitecture(
  { docker, arch }: Pick<BaseRequest, 'docker' | 'arch'>,
  reference: string,
): Promise<string> {
  const { Id: id, Architecture: actual } = await docker.getImage(reference).inspect()
  if (actual === arch) return id
  throw new EnvironmentError(
    `image ${reference} is for ${actual}, but Docker runs on ${arch}; run: docker pull --platform linux/${arch} ${reference}`,
  )
}

export async function imageId(docker: Dockerode, reference: string): Promise<string | null> {
  const image = await docker.getImage(reference).inspect().catch(ignoreStatus(404))
  return image?.Id ?? null
}

async function bootstrap({ docker, announce, signal }: BaseRequest, pullFailure: string): Promise<void> {
  if (findProgram('mmdebstrap') === null) {
    const local = findProgram('apt-get') === null ? '' : `. To build it locally instead, ${withoutRoot}`
    if (!canInstallPackages()) throw new EnvironmentError(`${pullFailure}; run docker login, ${alternatives}${local}`)
    await installPackages(['mmdebstrap'], announce)
  }
  announce(`${pullFailure}; building it with mmdebstrap`)
  const argv = ['--variant=minbase', '--aptopt=Acquire::Retries "3"', ...asDebiansImage, 'trixie', '-']
  const child = spawn('mmdebstrap', argv, { stdio: ['ignore', 'pipe', 'pipe'], signal })
  let stderr = ''
  child.stderr.on('data', (chunk: Buffer) => void (stderr += chunk.toString()))
  const ended = new Promise<number>((resolve) => {
    child.once('error', () => resolve(127))
    child.once('close', (code) => resolve(code ?? 1))
  })
  // Tag the image only after mmdebstrap succeeds, because Docker also imports truncated output.
  let id: string | null = null
  const onEvent = ({ status }: { readonly status?: string }): void => void (id = status ?? id)
  try {
    await followProgress(docker, await docker.importImage(child.stdout, {}), {
      activity: 'building the base image',
      // Never aborted: the import ends when mmdebstrap exits, and its image ID is needed for cleanup.
      signal: AbortSignal.any([]),
      onEvent,
    })
    if ((await ended) !== 0 || id === null) {
      const advice = process.getuid?.() === 0 ? "check that Debian's packages can be reached" : withoutRoot
      throw new EnvironmentError(
        `${pullFailure}, and mmdebstrap failed: ${lastLines(stderr, 1)}; ${advice}, ${alternatives}`,
      )
    }
    const [repo = '', tag = ''] = builtBase.split(':')
    await docker.getImage(id).tag({ repo, tag })
  } catch (error) {
    if (id !== null) await docker.getImage(id).remove({ force: true })
    throw error
  }
}

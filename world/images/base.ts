// The base image: FIREDRILL_BASE, else Debian's slim image from a registry, else one made here by mmdebstrap. Nothing else differs.
import { spawn } from 'node:child_process'
import type Dockerode from 'dockerode'
import type { HostConfig } from '#runtime/config.ts'
import { lastLines } from '../host/child-process.ts'
import { followProgress } from '../docker/docker-client.ts'
import { canInstallPackages, findProgram, installPackages } from '../docker/docker-set-up.ts'
import { EnvironmentError } from '../host/environment-error.ts'

const pulledBase = 'debian:trixie-slim'
const madeBase = 'firedrill-base:trixie'
/** What no build on it needs: a sync for each file, translations, and downloads that stay in a layer. */
const asDebiansImage = [
  '--dpkgopt=force-unsafe-io',
  '--aptopt=Acquire::Languages "none"',
  '--customize-hook=rm -rf "$1"/usr/share/locale/* "$1"/usr/share/man/*/* "$1"/usr/share/doc/*/*.gz',
  `--customize-hook=echo 'APT::Keep-Downloaded-Packages "false"; Dir::Cache::srcpkgcache ""; Dir::Cache::pkgcache "";' > "$1/etc/apt/apt.conf.d/docker-clean"`,
]
const firstWordTimeoutMs = 15_000
/** Without root mmdebstrap takes a range of the user's ids (user_namespaces(7)), which newuidmap hands out. */
const withoutRoot =
  'install what it needs without root (sudo apt-get install mmdebstrap uidmap), run ./firedrill build once with sudo'
const orNamed = 'or name an image of Debian trixie with FIREDRILL_BASE'

interface BaseRequest {
  readonly docker: Dockerode
  /** Docker's architecture: `amd64`, `arm64`. */
  readonly arch: string
  readonly config: HostConfig
  readonly note: (text: string) => void
  readonly signal: AbortSignal
}

/**
 * @returns the id of the base image
 * @throws EnvironmentError if it is neither there nor can be pulled or made, or is of another architecture
 */
export async function bringBase(request: BaseRequest): Promise<string> {
  const { docker, config } = request
  if (config.base !== null) {
    if ((await imageId(docker, config.base)) === null && !(await pull(request, config.base)))
      throw new EnvironmentError(`FIREDRILL_BASE=${config.base}: no such image here, and it can't be pulled`)
    return fitting(request, config.base)
  }
  for (const each of [pulledBase, madeBase]) if ((await imageId(docker, each)) !== null) return fitting(request, each)
  if (await pull(request, pulledBase)) return fitting(request, pulledBase)
  await make(request)
  return fitting(request, madeBase)
}

/** Somebody may have pulled one for another machine: its programs would fail in the middle of a build, in no plain words. */
async function fitting({ docker, arch }: BaseRequest, reference: string): Promise<string> {
  const { Id: id, Architecture: seen } = await docker.getImage(reference).inspect()
  if (seen === arch) return id
  throw new EnvironmentError(
    `image ${reference}: expected one for ${arch}, saw one for ${seen}; bring the right one: docker pull --platform linux/${arch} ${reference}`,
  )
}

export async function imageId(docker: Dockerode, reference: string): Promise<string | null> {
  try {
    return (await docker.getImage(reference).inspect()).Id
  } catch (error) {
    if ((error as { statusCode?: number }).statusCode === 404) return null
    throw error
  }
}

/** False if no registry answers in time or has it. */
async function pull({ docker, note, signal }: BaseRequest, reference: string): Promise<boolean> {
  note(`pulling ${reference}`)
  const silence = new AbortController()
  const timer = setTimeout(() => silence.abort(new Error('no word from the registry')), firstWordTimeoutMs)
  const ended = AbortSignal.any([signal, silence.signal])
  try {
    const stream = await docker.pull(reference, { abortSignal: ended })
    const onEvent = ({ status = '' }: { readonly status?: string }): void => {
      clearTimeout(timer)
      note(status)
    }
    await followProgress(docker, stream, { what: `pulling ${reference}`, signal: ended, onEvent })
    return true
  } catch {
    signal.throwIfAborted()
    return false
  } finally {
    clearTimeout(timer)
  }
}

async function make({ docker, note, signal }: BaseRequest): Promise<void> {
  if (findProgram('mmdebstrap') === null) {
    if (!canInstallPackages())
      throw new EnvironmentError(
        `no registry has answered for ${pulledBase}; to make it here, ${withoutRoot}, ${orNamed}`,
      )
    await installPackages(['mmdebstrap'], note)
  }
  note('making Debian trixie with mmdebstrap')
  const argv = ['--variant=minbase', '--aptopt=Acquire::Retries "3"', ...asDebiansImage, 'trixie', '-']
  const child = spawn('mmdebstrap', argv, { stdio: ['ignore', 'pipe', 'pipe'], signal })
  let words = ''
  child.stderr.on('data', (chunk: Buffer) => {
    words += chunk.toString()
    note(lastLines(words, 1))
  })
  const ended = new Promise<number>((resolve) => {
    child.once('error', () => resolve(127))
    child.once('close', (code) => resolve(code ?? 1))
  })
  // It gets its name when it is whole: of a program that was ended, Docker would take what there is.
  let id: string | null = null
  const onEvent = ({ status }: { readonly status?: string }): void => void (id = status ?? id)
  try {
    await followProgress(docker, await docker.importImage(child.stdout, {}), {
      what: 'making the base',
      // The program's end ends it, and its id is told by then.
      signal: AbortSignal.any([]),
      onEvent,
    })
    if ((await ended) !== 0 || id === null) {
      const advice = process.getuid?.() === 0 ? "check that Debian's packages can be reached" : withoutRoot
      throw new EnvironmentError(
        `no registry has answered for ${pulledBase}, and mmdebstrap failed: ${lastLines(words, 1)}; ${advice}, ${orNamed}`,
      )
    }
    const [repo = '', tag = ''] = madeBase.split(':')
    await docker.getImage(id).tag({ repo, tag })
  } catch (error) {
    if (id !== null) await docker.getImage(id).remove({ force: true })
    throw error
  }
}

// Builds a world's images through the Docker API. Builds independent images in parallel and skips unchanged ones.
import { globSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { withClock } from '#schema/faults/clock-skew.ts'
import type { HostConfig } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { lastLines } from '#util/child-process.ts'
import { artifactsFolder, checkout, machineFolder } from '../host/checkout.ts'
import { followProgress } from '../docker/docker-client.ts'
import { dockerFolder } from '../docker/docker-endpoint.ts'
import type { Engine } from '../docker/docker-engine.ts'
import { type FileLockOwner, waitForLock } from '../host/process-lock.ts'
import { type ProgressCallback, phaseClock, printNotice, showStep } from '../host/progress.ts'
import { ensureArtifact } from './artifacts.ts'
import { checkArchitecture, ensureBaseImage, imageId } from './base.ts'
import { findBuildProxies } from './build-proxies.ts'
import { fallBackToBuildx } from './buildx.ts'
import { artifactPattern, artifactsOf, type BuildContext, hashContext, packContext, readContext } from './context.ts'
import { hubReference, pullImage } from './pull.ts'

/** The folder NAME that contains a Dockerfile becomes the image firedrill-NAME. */
const dockerfiles = new Map(
  globSync(
    ['services/Dockerfile', '{services,src/containers,src/containers/images,src/containers/steering}/*/Dockerfile'],
    {
      cwd: checkout,
    },
  ).map((path) => [basename(dirname(path)), path]),
)

/** For each `clock-NAME` image, the image that it extends with the library for `clock-skew`. */
const variantBases = new Map<string, string>()
for (const [name, dockerfile] of dockerfiles)
  if (readContext(checkout, dockerfile).hasClockVariant) variantBases.set(withClock(name), name)
for (const variant of variantBases.keys()) dockerfiles.set(variant, 'src/containers/images/clock/variant.Dockerfile')

/** @param argument a build argument of the image, other than `BASE` */
function parentOf(name: string, argument: string): string {
  return argument === 'IMAGE' ? variantBases.get(name)! : argument.toLowerCase()
}

function contextOf(name: string): BuildContext {
  const dockerfile = dockerfiles.get(name)
  if (dockerfile === undefined) throw new Error(`there is no Dockerfile for the image ${name}`)
  return readContext(checkout, dockerfile)
}

export const testbedImages = [...dockerfiles.keys()].filter((name) => contextOf(name).hasTestbed)

/** Adds all parent images, and `node` unless another image has the testbed. Parents come before their children. */
export function requiredImages(names: readonly string[]): readonly string[] {
  const lineage = (name: string): readonly string[] => [
    ...contextOf(name).bases.flatMap((parent) => (parent === 'BASE' ? [] : lineage(parentOf(name, parent)))),
    name,
  ]
  const named = names.flatMap(lineage)
  const testbed = named.some((name) => testbedImages.includes(name)) ? [] : lineage('node')
  return [...new Set([...testbed, ...named])]
}

export const imageNames = requiredImages(['node', ...[...dockerfiles.keys()].toSorted()])

/**
 * A hash of the sources of all images, whether or not they are built, because the tag must not depend on the topology.
 */
function sourceTag(extra: readonly string[], files: readonly string[] = []): string {
  const copied = imageNames.flatMap((name) => contextOf(name).sources)
  const sources = [...new Set([...copied, ...files])].filter((source) => !artifactPattern.test(source))
  return hashContext(checkout, artifactsFolder, { ...contextOf('node'), sources }, extra).slice(0, 12)
}

/** The tag of the images in FIREDRILL_REGISTRY. It depends on neither the architecture nor the base image. */
export function publishedTag(): string {
  const locks = globSync('{services,src/containers}/**/{jars.lock,package-lock.json}', { cwd: checkout })
  return `source-${sourceTag([], [...dockerfiles.values(), ...locks].toSorted())}`
}

/** The images wait for each other and for other processes, so they share one phase. */
const phase = "Prepare firedrill's images"

export interface BuiltImages {
  /** Hash of the sources, used as a common tag for all images. */
  readonly tag: string
  readonly images: readonly { readonly name: string; readonly id: string; readonly built: boolean }[]
}

export type BuildOptions = Readonly<{ cpushares?: number }>

/**
 * @param signal cancels the build; completed images are kept
 * @throws EnvironmentError with the failed step and its last output, or the abort reason
 */
export async function buildImages(
  engine: Engine,
  config: HostConfig,
  names: readonly string[],
  signal: AbortSignal = AbortSignal.any([]),
  options: BuildOptions = {},
): Promise<BuiltImages> {
  const onWait = (owner: FileLockOwner): void => {
    printNotice(`waiting for process ${owner.pid} to finish building images`)
  }
  using _phase = phaseClock.begin(phase)
  await using _lock = await waitForLock(join(machineFolder(), 'build.lock'), 'build images', onWait, signal)
  try {
    return await new ImageBuild(engine, config, signal, options).run(requiredImages(names))
  } catch (error) {
    // Report the abort rather than the errors that it caused.
    signal.throwIfAborted()
    throw error
  }
}

type Image = Readonly<{ id: string; content: string; origin: 'built' | 'pulled' | 'up to date' }>

class ImageBuild {
  private readonly engine: Engine
  private readonly config: HostConfig
  private readonly signal: AbortSignal
  private readonly options: BuildOptions
  private base: Promise<string> | null = null
  /** The registry to pull from. Null after a failed pull, because each further attempt could wait for a timeout. */
  private registry: string | null
  private readonly artifacts = new Map<string, Promise<void>>()
  private readonly results = new Map<string, Promise<Image>>()

  constructor(engine: Engine, config: HostConfig, signal: AbortSignal, options: BuildOptions) {
    this.engine = engine
    this.config = config
    this.signal = signal
    this.options = options
    // Published images would not be based on FIREDRILL_BASE.
    this.registry = config.base === null ? config.registry : null
  }

  async run(names: readonly string[]): Promise<BuiltImages> {
    const results = await Promise.all(
      names.map(async (name) => {
        const announce = (text: string): void => printNotice(`image ${name}: ${text}`)
        const prepare = (note: ProgressCallback) => this.image(name, note, announce)
        return { name, ...(await showStep(`Prepare image ${name}`, prepare, { phase })) }
      }),
    )
    for (const [origin, images] of Map.groupBy(results, (image) => image.origin))
      if (origin !== 'up to date') printNotice(`images ${origin}: ${images.map(({ name }) => name).join(', ')}`)
    const tag = sourceTag([(await this.image('runtime', () => {})).content])
    for (const { name, id } of results) {
      const image = this.engine.docker.getImage(id)
      for (const alias of ['latest', tag]) await image.tag({ repo: `firedrill-${name}`, tag: alias })
    }
    return { tag, images: results.map(({ name, id, origin }) => ({ name, id, built: origin === 'built' })) }
  }

  private image(name: string, note: ProgressCallback, announce = note): Promise<Image> {
    const result = this.results.get(name) ?? this.make(name, note, announce)
    this.results.set(name, result)
    return result
  }

  private async make(name: string, note: ProgressCallback, announce: ProgressCallback): Promise<Image> {
    const context = contextOf(name)
    const bases = context.bases.map(async (parent) => {
      const id = parent === 'BASE' ? this.baseId(note, announce) : this.ownId(parentOf(name, parent), note)
      return [parent, await id] as const
    })
    const bringing = artifactsOf(context).map((artifact) => this.artifact(artifact, note))
    const [found] = await Promise.all([Promise.all(bases), ...bringing])
    const parents = Object.fromEntries(found)
    const content = hashContext(checkout, artifactsFolder, context, [this.engine.arch, JSON.stringify(parents)])
    const present = await imageId(this.engine.docker, contentReference(name, content))
    if (present !== null) return { id: present, content, origin: 'up to date' }
    const pulled = await this.pull(name, content, note, announce)
    if (pulled !== null) return { id: pulled, content, origin: 'pulled' }
    const id = await this.build(name, context, parents, content, note)
    return { id, content, origin: 'built' }
  }

  /** Pulls a published image, and tags it as if it had been built here. Returns its ID, or null if it must be built. */
  private async pull(name: string, content: string, note: ProgressCallback, announce: ProgressCallback) {
    const { engine, config, registry, signal } = this
    const { published } = contextOf(name)
    const own = registry === null ? [] : [`${registry}/firedrill-${name}:${publishedTag()}`]
    for (const reference of published === undefined ? own : [...own, hubReference(config, published)]) {
      const isLocal = (await imageId(engine.docker, reference)) !== null
      const failure = isLocal ? null : await pullImage({ ...engine, config, note, signal }, reference)
      if (failure !== null) {
        this.registry = null
        announce(`${failure}; building it instead`)
        continue
      }
      const id = await checkArchitecture(engine, reference)
      const [repo = '', tag = ''] = contentReference(name, content).split(':')
      await engine.docker.getImage(id).tag({ repo, tag })
      // Remove the registry's tag, because the cleanup of old images skips every image with a tag that is not
      // firedrill's.
      if (!isLocal) await engine.docker.getImage(reference).remove()
      return id
    }
    return null
  }

  private baseId(note: ProgressCallback, announce: ProgressCallback): Promise<string> {
    this.base ??= ensureBaseImage({ ...this.engine, config: this.config, note, announce, signal: this.signal })
    return this.base
  }

  private async ownId(name: string, note: ProgressCallback): Promise<string> {
    note(`waiting for image ${name}`)
    return (await this.image(name, note)).id
  }

  private artifact(name: string, note: ProgressCallback): Promise<void> {
    const result =
      this.artifacts.get(name) ??
      ensureArtifact(name, { arch: this.engine.arch, config: this.config, note, signal: this.signal })
    this.artifacts.set(name, result)
    return result
  }

  private async build(
    name: string,
    context: BuildContext,
    parents: Readonly<Record<string, string>>,
    content: string,
    note: ProgressCallback,
  ): Promise<string> {
    const { docker } = this.engine
    this.signal.throwIfAborted()
    const settings = {
      ...this.sources(),
      t: contentReference(name, content),
      dockerfile: context.dockerfile,
    }
    const legacySettings = { ...settings, ...this.options, buildargs: { ...settings.buildargs, ...parents } }
    const pack = () => packContext(checkout, artifactsFolder, context)
    await docker.buildImage(pack(), { ...legacySettings, forcerm: true, version: '1' }).then(
      (stream) => this.followLegacyBuild(name, stream, note),
      (refusal: Error) => {
        const { engine, config, signal } = this
        note('building with buildx')
        return fallBackToBuildx(name, refusal, { engine, config, archive: pack(), settings, parents, signal })
      },
    )
    const id = await imageId(docker, contentReference(name, content))
    if (id === null)
      throw new EnvironmentError(
        `image ${name} is missing after its build. The disk may be full; see: docker system df`,
      )
    return id
  }

  private async followLegacyBuild(name: string, stream: NodeJS.ReadableStream, note: ProgressCallback): Promise<void> {
    let output = ''
    let step = ''
    const onEvent = ({ stream: text = '' }: { readonly stream?: string }): void => {
      output += text
      const heading = /^Step (\d+\/\d+) : .*/m.exec(text)
      if (heading === null) return
      step = heading[0]
      // The build's own output is shown only if it fails. Out of context, a harmless warning would alarm the user.
      note(`build step ${heading[1]}`)
    }
    const options = { activity: `building image ${name}`, signal: this.signal, onEvent }
    await followProgress(this.engine.docker, stream, options).catch((error: Error) => {
      throw new EnvironmentError(`image ${name} failed at ${step}: ${error.message}\n${lastLines(output, 12)}`, {
        cause: error,
      })
    })
  }

  /** Proxy settings for builds. Docker keeps them out of the images. */
  private sources(): { readonly buildargs: Readonly<Record<string, string>>; readonly networkmode?: 'host' } {
    const { config, engine } = this
    const configFile = join(dockerFolder(config), 'config.json')
    const { buildArguments, onLoopback } = findBuildProxies(config.environment, configFile, engine.endpoint.host)
    return {
      buildargs: buildArguments,
      ...(onLoopback ? { networkmode: 'host' } : {}),
    }
  }
}

function contentReference(name: string, content: string): string {
  return `firedrill-${name}:content-${content.slice(0, 16)}`
}

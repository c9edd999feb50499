// Builds a world's images through the Docker API. Builds independent images in parallel and skips unchanged ones.
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { hasObjectStores, type Layout } from '#protocol/layout.ts'
import type { HostConfig } from '#runtime/config.ts'
import { artifactsFolder, checkout, machineFolder } from '../host/checkout.ts'
import { lastLines } from '../host/child-process.ts'
import { followProgress } from '../docker/docker-client.ts'
import { dockerFolder } from '../docker/docker-endpoint.ts'
import type { Engine } from '../docker/docker-engine.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import { type FileLockOwner, waitForLock } from '../host/process-lock.ts'
import { showSteps } from '../host/progress.ts'
import { ensureArtifact } from './artifacts.ts'
import { ensureBaseImage, imageId } from './base.ts'
import { findBuildProxies } from './build-proxies.ts'
import { artifactsOf, type BuildContext, hashContext, packContext, readContext } from './context.ts'

/** Each has services/<name>/Dockerfile and becomes firedrill-<name>. Every world needs these. */
export const requiredImages = [
  'debian',
  'runtime',
  'clock',
  'java',
  'node',
  'postgres',
  'kafka',
  'etcd',
  'glb',
  'resolver',
] as const
/** Compiling the object store takes minutes. */
const objectStoreImages = ['versity', 'objects'] as const
/** Parents come before their children. */
export const imageNames = [...requiredImages, 'redis', ...objectStoreImages] as const
export type ImageName = (typeof imageNames)[number]

/** No container runs these. */
const parentImages: readonly ImageName[] = ['debian', 'runtime', 'clock', 'java', 'versity']

/** The settings that decide which images a world needs. */
type Needs = Pick<Layout, 'attachments' | 'backups' | 'stores'>

function neededBy(needs: Needs): readonly ImageName[] {
  return [
    ...requiredImages,
    ...(needs.stores?.redis?.length === 0 ? [] : (['redis'] as const)),
    ...(hasObjectStores(needs) ? objectStoreImages : []),
  ]
}

/** Returns the images that a world's containers run, excluding parent images. */
export function worldImages(needs: Needs): readonly ImageName[] {
  return neededBy(needs).filter((name) => !parentImages.includes(name))
}

const contentLabel = 'firedrill.content'

export interface BuiltImages {
  /** Hash of the sources, used as a common tag for all images. */
  readonly tag: string
  readonly images: readonly { readonly name: ImageName; readonly id: string; readonly built: boolean }[]
}

/**
 * @param signal cancels the build; completed images are kept
 * @throws EnvironmentError with the failed step and its last output, or the abort reason
 */
export async function buildImages(
  engine: Engine,
  config: HostConfig,
  needs: Needs,
  signal: AbortSignal = AbortSignal.any([]),
): Promise<BuiltImages> {
  const onWait = (owner: FileLockOwner): void => {
    process.stderr.write(`firedrill: waiting for process ${owner.pid} to finish building images\n`)
  }
  await using _lock = await waitForLock(join(machineFolder(), 'build.lock'), 'build images', onWait, signal)
  try {
    return await new ImageBuild(engine, config, signal).run(neededBy(needs))
  } catch (error) {
    // Report the abort rather than the errors that it caused.
    signal.throwIfAborted()
    throw error
  }
}

class ImageBuild {
  private readonly engine: Engine
  private readonly config: HostConfig
  private readonly signal: AbortSignal
  private base: Promise<string> | null = null
  private readonly artifacts = new Map<string, Promise<void>>()
  private readonly results = new Map<ImageName, Promise<{ id: string; content: string; built: boolean }>>()

  constructor(engine: Engine, config: HostConfig, signal: AbortSignal) {
    this.engine = engine
    this.config = config
    this.signal = signal
  }

  async run(names: readonly ImageName[]): Promise<BuiltImages> {
    await showSteps(
      names.map((name) => ({
        title: `image ${name}`,
        work: async (note, rename) => {
          const { built } = await this.image(name, note)
          rename(`image ${name}: ${built ? 'built' : 'up to date'}`)
        },
      })),
      { concurrent: true },
    )
    const results = await Promise.all(names.map(async (name) => ({ name, ...(await this.image(name, () => {})) })))
    // The tag must not depend on the topology. The node image copies all of services/, so it covers the optional images' sources.
    const contents = results.slice(0, requiredImages.length).map((result) => result.content)
    const tag = createHash('sha256').update(contents.join()).digest('hex').slice(0, 12)
    for (const { name, id } of results) {
      const image = this.engine.docker.getImage(id)
      for (const each of ['latest', tag]) await image.tag({ repo: `firedrill-${name}`, tag: each })
    }
    return { tag, images: results.map(({ name, id, built }) => ({ name, id, built })) }
  }

  private image(
    name: ImageName,
    note: (text: string) => void,
  ): Promise<{ id: string; content: string; built: boolean }> {
    const known = this.results.get(name)
    if (known !== undefined) return known
    const result = this.make(name, note)
    this.results.set(name, result)
    return result
  }

  private async make(
    name: ImageName,
    note: (text: string) => void,
  ): Promise<{ id: string; content: string; built: boolean }> {
    const context = readContext(checkout, `services/${name}/Dockerfile`)
    const bases = context.bases.map(async (parent) => {
      return [parent, await (parent === 'BASE' ? this.baseId(note) : this.ownId(parent, note))] as const
    })
    const bringing = artifactsOf(context).map((artifact) => this.artifact(artifact, note))
    const [found] = await Promise.all([Promise.all(bases), ...bringing])
    const parents = Object.fromEntries(found)
    const content = hashContext(checkout, artifactsFolder, context, [this.engine.arch, JSON.stringify(parents)])
    const present = await findByContent(this.engine.docker, name, content)
    if (present !== null) return { id: present, content, built: false }
    const id = await this.build(name, context, parents, content, note)
    return { id, content, built: true }
  }

  private baseId(note: (text: string) => void): Promise<string> {
    this.base ??= ensureBaseImage({ ...this.engine, config: this.config, note, signal: this.signal })
    return this.base
  }

  private async ownId(argument: string, note: (text: string) => void): Promise<string> {
    const name = parentImages.find((each) => each === argument.toLowerCase())
    if (name === undefined) throw new Error(`ARG ${argument} in a Dockerfile names no parent image`)
    note(`waiting for image ${name}`)
    return (await this.image(name, note)).id
  }

  private artifact(name: string, note: (text: string) => void): Promise<void> {
    const known = this.artifacts.get(name)
    if (known !== undefined) return known
    const result = ensureArtifact(name, { arch: this.engine.arch, config: this.config, note, signal: this.signal })
    this.artifacts.set(name, result)
    return result
  }

  private async build(
    name: ImageName,
    context: BuildContext,
    parents: Readonly<Record<string, string>>,
    content: string,
    note: (text: string) => void,
  ): Promise<string> {
    const { docker } = this.engine
    this.signal.throwIfAborted()
    const { buildargs, ...network } = this.sources()
    const stream = await docker.buildImage(packContext(checkout, artifactsFolder, context), {
      ...network,
      t: contentReference(name, content),
      dockerfile: context.dockerfile,
      buildargs: { ...buildargs, ...parents },
      labels: { [contentLabel]: content },
      forcerm: true,
      version: '1',
    })
    let output = ''
    let step = ''
    const onEvent = ({ stream: text = '' }: { readonly stream?: string }): void => {
      output += text
      const heading = /^Step \d+\/\d+ : .*/m.exec(text)
      if (heading !== null) step = heading[0]
      const last = lastLines(text, 1)
      if (last !== '') note(`${step.split(' : ')[0] ?? ''} ${last}`.slice(0, 150))
    }
    const options = { activity: `building image ${name}`, signal: this.signal, onEvent }
    await followProgress(docker, stream, options).catch((error: Error) => {
      throw new EnvironmentError(`image ${name} failed at ${step}: ${error.message}\n${lastLines(output, 12)}`, {
        cause: error,
      })
    })
    const id = await findByContent(docker, name, content)
    if (id === null)
      throw new EnvironmentError(
        `image ${name} is missing after its build. The disk may be full; see: docker system df`,
      )
    return id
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

/** Searches by tag rather than by label, because derived images inherit labels. */
async function findByContent(docker: Dockerode, name: ImageName, content: string): Promise<string | null> {
  return imageId(docker, contentReference(name, content))
}

function contentReference(name: ImageName, content: string): string {
  return `firedrill-${name}:content-${content.slice(0, 16)}`
}

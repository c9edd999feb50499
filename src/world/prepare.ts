// Obtains the inputs of a world: firedrill's images, and the stack's own files and images.
import { hash } from 'node:crypto'
import { hostname } from 'node:os'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { findImageLabelProblem } from '#schema/world/labels.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { runProcess } from '#util/child-process.ts'
import type { HostConfig } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { redactor } from '#util/secrets.ts'
import type { PrepareContext, PreparedWorld } from './deployment.ts'
import { type Compose, composeEnvironment, ensureCompose } from './docker/compose.ts'
import type { Engine } from './docker/docker-engine.ts'
import { defaultAllocation } from './docker/testbed.ts'
import { machineFolder } from './host/checkout.ts'
import { type FileLockOwner, waitForLock } from './host/process-lock.ts'
import { printNotice, showStep } from './host/progress.ts'
import { imageId } from './images/base.ts'
import { buildImages, type BuiltImages, imageNames } from './images/build-images.ts'
import { deploymentOf, imagesOf, userImagesOf } from './registry.ts'
import { dockerAt } from './remote-hosts/host-client.ts'

export interface DockerTools {
  readonly engine: Engine
  readonly config: HostConfig
  readonly compose: Compose
  readonly signal: AbortSignal
  readonly isPreview?: true
}

/** The inputs of a world besides its topology. */
export interface WorldInputs {
  readonly images: BuiltImages
  readonly stack: PreparedWorld
}

export type Prepared = WorldInputs & { readonly compose: Compose }

/** Quick checks that need none of firedrill's images. @throws UserError */
export async function precheck(topology: Topology, hub: Dockerode): Promise<void> {
  await userImageIds(topology, hub)
  await deploymentOf(topology).precheck?.(topology, (host) => dockerAt(hub, host))
}

/** Builds firedrill's images first, because the stack's own may be based on them. */
export async function prepareInputs(
  topology: Topology,
  tools: Omit<DockerTools, 'compose'>,
  say: (line: string) => void,
): Promise<Prepared> {
  const { engine, config, signal } = tools
  const [compose, images] = await Promise.all([
    ensureCompose(config, say),
    buildImages(engine, config, imagesOf(topology), signal),
  ])
  return { compose, images, stack: await prepareWithDocker(topology, { ...tools, compose }) }
}

export async function prepareWithDocker(topology: Topology, tools: DockerTools): Promise<PreparedWorld> {
  const ids = await userImageIds(topology, tools.engine.docker)
  const stack = await prepareDeployment(topology, async () => tools)
  return { ...stack, fingerprint: stack.fingerprint + ids.join(',') }
}

/**
 * Prepares a stack, and connects to Docker only if the stack asks for it. Unlike that of `prepareWithDocker`, the
 * resulting fingerprint omits the IDs of the user's app images (`Service.userImage`), which only Docker knows.
 */
export async function prepareDeployment(
  topology: Topology,
  findTools: () => Promise<DockerTools>,
): Promise<PreparedWorld> {
  const secrets: string[] = []
  const inputs: unknown[] = []
  const stack = await deploymentOf(topology).prepare(topology, async () =>
    createPrepareContext(await findTools(), secrets, inputs),
  )
  return {
    ...stack,
    fingerprint: inputs.length === 0 ? '' : hash('sha256', JSON.stringify(inputs)),
    secrets,
    networkCount: Object.keys(stack.composeFile(defaultAllocation()).networks).length,
  }
}

/** The stack appends to `secrets` and `inputs`. */
export function createPrepareContext(tools: DockerTools, secrets: string[], inputs: unknown[]): PrepareContext {
  const { engine, config, compose, signal } = tools
  return {
    dockerAt: (host) => dockerAt(engine.docker, host),
    isHubRemote: !/^(unix|npipe):/.test(engine.endpoint.host) && engine.machine !== hostname(),
    isHubVirtual: engine.product.hasOwnMachine && engine.product.name !== 'rootless Docker',
    composeVersion: compose.version,
    isPreview: tools.isPreview === true,
    async runCompose(argv, options) {
      const base = await composeEnvironment(config.environment, engine.endpoint)
      const environment = { ...base, ...options.environment }
      // Builds run one at a time. Concurrent builds would cache two copies of a layer, and a rebuild that used the
      // other copy would make the image seem to have changed.
      const onWait = ({ pid }: FileLockOwner) => printNotice(`waiting for process ${pid} to finish its build`)
      await using _lock = argv.includes('build')
        ? await waitForLock(join(machineFolder(), 'stack-build.lock'), 'build images', onWait, signal)
        : null
      const result = await runProcess([...compose.command, ...argv], { ...options, environment, signal })
      signal.throwIfAborted()
      return result
    },
    findImageId: (reference) => imageId(engine.docker, reference),
    async buildBundledImages(references) {
      const bundled = imageNames.filter((name) => references.includes(`firedrill-${name}`))
      if (bundled.length > 0) await buildImages(engine, config, bundled, signal)
    },
    step: (title, work) => showStep(title, work, { redact: redactor(secrets) }),
    addSecrets: (added) => secrets.push(...added),
    addInputs: (added) => inputs.push(...added),
  }
}

/** @throws EnvironmentError if an image is missing or has a reserved label */
function userImageIds(topology: Topology, docker: Dockerode): Promise<readonly string[]> {
  return Array.fromAsync(userImagesOf(topology), async (image) => {
    const id = await imageId(docker, image)
    if (id === null)
      throw new EnvironmentError(`the app image ${image} does not exist; build it: docker build --tag ${image} FOLDER`)
    const problem = findImageLabelProblem(image, (await docker.getImage(image).inspect()).Config)
    if (problem !== null) throw new EnvironmentError(problem)
    return id
  })
}

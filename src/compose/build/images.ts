// Builds or pulls the images of the user's compose files.
import { hash } from 'node:crypto'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import type Dockerode from 'dockerode'
import type { PrepareContext } from '#world/deployment.ts'
import { stateFolder } from '#world/host/checkout.ts'
import { imageNames } from '#world/images/build-images.ts'
import { inspectVariant } from '#world/images/platform.ts'
import { lastLines, type ProcessResult } from '#util/child-process.ts'
import { EnvironmentError } from '#util/errors.ts'
import { makeFolder, tryReadFile } from '#util/files.ts'
import { redactor } from '#util/secrets.ts'
import { escapeDollars, mapStrings } from '#util/json-strings.ts'
import type { ComposeEntry } from '#schema/world/compose-file.ts'
import { findImageLabelProblem } from '#schema/world/labels.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { hashBuildInputs, listBaseImages } from './build-inputs.ts'
import { type Build, findBuild } from '../load/builders.ts'
import { type ComposeService, composeService } from '../load/compose-model.ts'
import type { Definition } from '../load/definition.ts'

export interface Image {
  readonly reference: string
  /** Undefined for the engine's own platform. */
  readonly platform?: string | undefined
  /** The paths of the image's VOLUME instructions. */
  readonly volumes: readonly string[]
  readonly entrypoint?: readonly string[] | undefined
  readonly command?: readonly string[] | undefined
  /** The value of the image's LD_PRELOAD variable. */
  readonly preload?: string | undefined
  /** A hash of the image's layers and settings. The image ID may change even if a build is fully cached. */
  readonly contents: string
}

export interface Images {
  readonly services: Readonly<Record<string, Image>>
  /** The image of the driver command, if the workload is one. */
  readonly driver?: Image | undefined
}

/** A service, or the driver command, that needs an image. */
interface ImageUser {
  readonly name: string
  readonly service: ComposeService
  /** Adds the place of one of its keys in the user's files. */
  readonly locate: (key: string, message: string) => string
}

interface ImageSource extends ImageUser {
  readonly reference: string
  readonly platform: string | undefined
  /** Undefined if the image exists or must be pulled. */
  readonly build?: Build | undefined
}

/** The name of the driver command among the services that Compose builds or pulls. */
const driverName = 'firedrill-driver'

const describeImage = ({ reference, platform }: ImageSource): string =>
  platform === undefined ? reference : `${reference} for ${platform}`

async function inspectImage(docker: Dockerode, source: ImageSource): Promise<Image> {
  const { reference, platform, service } = source
  const locate = (message: string): string => source.locate(service.image === undefined ? 'build' : 'image', message)
  const variant = await inspectVariant(docker, reference, platform)
  if (variant === null)
    throw new EnvironmentError(
      locate(`Docker has no image ${describeImage(source)}. Check that its base image exists for that platform.`),
    )
  const { RootFS, Config } = variant
  const problem = findImageLabelProblem(reference, Config)
  if (problem !== null) throw new EnvironmentError(locate(problem))
  return {
    reference,
    platform,
    volumes: Object.keys(Config?.Volumes ?? {}),
    entrypoint: [Config?.Entrypoint ?? []].flat(),
    command: Config?.Cmd ?? [],
    preload: Config?.Env?.find((variable) => variable.startsWith('LD_PRELOAD='))?.replace('LD_PRELOAD=', ''),
    contents: hash('sha256', JSON.stringify([RootFS, Config])),
  }
}

function userOf({ outline }: Definition, name: string, service: ComposeService): ImageUser {
  return { name, service, locate: (key, message) => outline.describe(name, [key], message) }
}

const isBundled = (reference: string): boolean =>
  imageNames.some((name) => reference.replace(/:.*/, '') === `firedrill-${name}`)

/**
 * The platform for every pull, build, inspection and container of a service. firedrill's own images exist only for the
 * engine's platform, so the user's default applies neither to them nor to a build that starts from one.
 */
function platformOf({ service }: ImageUser, bases: readonly string[], { variables }: Definition): string | undefined {
  if (typeof service['platform'] === 'string') return service['platform']
  return bases.some(isBundled) ? undefined : variables['DOCKER_DEFAULT_PLATFORM'] || undefined
}

function builtFrom(user: ImageUser, build: Build, definition: Definition): ImageSource {
  const platform = platformOf(user, listBaseImages(build), definition)
  const tag = hash('sha256', JSON.stringify({ ...build, platform })).slice(0, 12)
  return { ...user, build, platform, reference: `firedrill-build/stack:${tag}` }
}

function findSource(user: ImageUser, definition: Definition): ImageSource {
  const build = findBuild(user.service, definition.outline)
  if (build !== undefined) return builtFrom(user, build, definition)
  const reference = String(user.service.image)
  return { ...user, reference, platform: platformOf(user, [reference], definition) }
}

/** Keeps the first source of each image, because concurrent builds of one tag conflict. */
function distinct(sources: readonly ImageSource[]): ImageSource[] {
  return [...Map.groupBy(sources, describeImage).values()].map((group) => group[0]!)
}

/** Runs one Compose command on a project that has only these services, and displays its progress. */
async function runCompose(
  { settings, outline }: Definition,
  context: PrepareContext,
  argv: readonly [action: string, ...options: string[]],
  services: Readonly<Record<string, ComposeEntry>>,
  check: (result: ProcessResult) => Promise<void> | void,
): Promise<void> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-'))
  const path = join(folder.path, 'compose.json')
  await writeFile(path, JSON.stringify(escapeDollars({ services, secrets: outline.project.secrets })))
  const cwd = dirname(settings.compose[0] ?? '')
  // Each service states its platform, and one without a platform needs the engine's own.
  const { DOCKER_DEFAULT_PLATFORM: _platform, ...stated } = settings.environment
  const environment = { PWD: cwd, ...stated, ...outline.grantedVariables }
  const names = Object.keys(services)
  await context.step(`${argv[0]} the ${names.length === 1 ? 'image' : 'images'} of ${names.join(', ')}`, async () =>
    check(await context.runCompose(['-p', 'firedrill', '-f', path, ...argv], { cwd, environment })),
  )
}

async function pullMissing(sources: readonly ImageSource[], definition: Definition, context: PrepareContext) {
  const findMissing = async (): Promise<readonly ImageSource[]> => {
    const docker = context.dockerAt(undefined)
    const found = await Promise.all(
      sources.map(({ reference, platform }) => inspectVariant(docker, reference, platform)),
    )
    return sources.filter((_source, index) => found[index] === null)
  }
  const refusal = (source: ImageSource, reason: string): Error =>
    new EnvironmentError(
      source.locate(
        'image',
        `the image ${describeImage(source)} does not exist locally and cannot be pulled (${reason}). Build it or correct its name.`,
      ),
    )
  const missing = await findMissing()
  if (missing.length === 0) return
  const forbidden = missing.find(({ service }) => service['pull_policy'] === 'never')
  if (forbidden !== undefined) throw refusal(forbidden, 'its pull_policy is "never"')
  const services = Object.fromEntries(
    missing.map(({ name, reference, platform }) => [name, { image: reference, platform }]),
  )
  // Without the option, one failure would cancel the other pulls, and all of them would seem to have failed.
  await runCompose(definition, context, ['pull', '--ignore-pull-failures'], services, async ({ stderr }) => {
    const [failed] = await findMissing()
    if (failed === undefined) return
    const output = redactor(definition.secrets)(stderr)
    const own = output
      .split('\n')
      .findLast((line) => line.split(/\s+/).some((word) => [failed.name, failed.reference].includes(word)))
    throw refusal(failed, own?.trim() ?? lastLines(output, 1))
  })
}

/** Adds the services that the builds name as `additional_contexts`, and returns all as services of a compose file. */
function describeBuilds(targets: ImageSource[], definition: Definition): Record<string, ComposeEntry> {
  const targetFor = (name: string): string => {
    const service = definition.outline.builders[name]
    if (service?.build === undefined) return name
    const source = builtFrom(userOf(definition, name, service), service.build, definition)
    const same = targets.find(({ reference }) => reference === source.reference)
    if (same === undefined) targets.push(source)
    return (same ?? source).name
  }
  const services: Record<string, ComposeEntry> = {}
  // The loop also visits the targets that it adds.
  for (const { name, reference, platform, build } of targets) {
    const { additional_contexts: contexts, platforms } = build!
    const changed = {
      // `tags` and `cache_to` would write to the user's own images, files or registry.
      tags: undefined,
      cache_to: undefined,
      // Like `compose up`, build only the variant that will run.
      platforms: Array.isArray(platforms) && platforms.length === 1 ? platforms : undefined,
      additional_contexts: mapStrings(contexts, (text) => text.replace(/(?<=^service:).+/, targetFor)),
    }
    services[name] = { image: reference, platform, build: { ...build, ...changed } }
  }
  return services
}

/** Skips a build if neither its inputs nor its image have changed. */
async function buildOutdated(sources: readonly ImageSource[], definition: Definition, context: PrepareContext) {
  const idOf = (reference: string) => context.findImageId(reference)
  const stampPath = (reference: string): string => join(stateFolder, 'builds', reference.replace(/.*:/, ''))
  const stampOf = async (reference: string, inputs: string): Promise<string> =>
    JSON.stringify([inputs, await idOf(reference)])
  const outdated: (ImageSource & { readonly inputs: string | null })[] = []
  for (const source of sources) {
    const inputs = await hashBuildInputs(source.build, resolve(definition.file.path), idOf)
    if (inputs === null || tryReadFile(stampPath(source.reference)) !== (await stampOf(source.reference, inputs)))
      outdated.push({ ...source, inputs })
  }
  if (outdated.length === 0) return
  const targets: ImageSource[] = [...outdated]
  const services = describeBuilds(targets, definition)
  await runCompose(definition, context, ['build'], services, ({ exitCode, stdout, stderr }) => {
    if (exitCode === 0) return
    const output = redactor(definition.secrets)(stdout + stderr)
    const message = `the build failed:\n${quoteOutput(lastLines(output, 15))}`
    // The first form is that of Compose 1.29, and the second that of BuildKit.
    const [, classic, target] =
      /Service '(\S+)' failed to build|target (\S+): failed to solve/.exec(stdout + stderr) ?? []
    const failed = targets.length === 1 ? targets[0] : targets.find(({ name }) => name === (classic ?? target))
    throw new EnvironmentError(
      failed?.locate('build', message) ?? definition.file.describe({ path: ['compose'], message }),
    )
  })
  for (const { reference, inputs } of outdated) {
    if (inputs === null) continue
    makeFolder(dirname(stampPath(reference)))
    await writeFile(stampPath(reference), await stampOf(reference, inputs))
  }
}

/**
 * Builds the images that have a source, and pulls the missing ones. Builds are tagged `firedrill-build/stack`, so the
 * user's own tags never change.
 * @throws EnvironmentError
 */
export async function obtainImages(definition: Definition, context: PrepareContext): Promise<Images> {
  const { file, settings, outline } = definition
  const driver = typeof settings.workload === 'object' && 'command' in settings.workload ? settings.workload : undefined
  const users = Object.entries(outline.project.services).map(([name, service]) => userOf(definition, name, service))
  if (driver !== undefined && driver.service === undefined)
    users.push({
      name: driverName,
      service: composeService.parse({
        image: driver.image,
        build: driver.build && resolve(dirname(file.path), driver.build),
      }),
      locate: (key, message) => file.describe({ path: ['workload', key], message }),
    })
  const sources = users.map((user) => findSource(user, definition))
  const { named = [], built = [] } = Object.groupBy(distinct(sources), ({ build }) => (build ? 'built' : 'named'))
  // A pulled image may be the base of a build, and so one of its inputs.
  await pullMissing(named, definition, context)
  await buildOutdated(built, definition, context)

  const images: Record<string, Image> = {}
  for (const source of sources) images[source.name] = await inspectImage(context.dockerAt(undefined), source)
  const { [driverName]: own, ...services } = images
  return driver === undefined
    ? { services }
    : { services, driver: driver.service === undefined ? own : services[driver.service] }
}

/** Creates a container that never starts, from which the image's files can be read. The caller removes it. */
export function createIdleContainer(docker: Dockerode, { reference, platform }: Image): Promise<Dockerode.Container> {
  const options = { Image: reference, Entrypoint: ['none'], NetworkDisabled: true }
  return docker.createContainer(platform === undefined ? options : { ...options, platform })
}

// Builds an image with BuildKit, for an engine that no longer has the legacy builder.
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { extract } from 'tar-fs'
import { lastLines, type ProcessResult, runProcess } from '#util/child-process.ts'
import type { HostConfig } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { composeEnvironment } from '../docker/compose.ts'
import type { Engine } from '../docker/docker-engine.ts'

/** The options that both builders have, under their names in the Docker API. */
interface BuildSettings {
  readonly t: string
  readonly dockerfile: string
  readonly buildargs: Readonly<Record<string, string>>
  readonly networkmode?: 'host'
}

interface BuildxRequest {
  readonly engine: Engine
  readonly config: HostConfig
  readonly archive: NodeJS.ReadableStream
  readonly settings: BuildSettings
  /** The IDs of the parent images, by build argument. */
  readonly parents: Readonly<Record<string, string>>
  readonly signal: AbortSignal
}

const longestSilenceMs = 600_000

async function runBuildx(request: BuildxRequest): Promise<ProcessResult> {
  const { engine, config, archive, settings, parents, signal } = request
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-'))
  const keepModes = { umask: 0, utimes: false, strict: true }
  await pipeline(archive, extract(folder.path, keepModes), { signal })
  // The engine's own builder is the only one that can start from local images.
  const options = ['--builder=default', '--progress=plain', `--tag=${settings.t}`, `--file=${settings.dockerfile}`]
  for (const [argument, id] of Object.entries(parents)) {
    // BuildKit does not accept an ID after FROM.
    const { RepoTags, RepoDigests } = await engine.docker.getImage(id).inspect()
    const references = [...RepoTags, ...RepoDigests]
    // Another version of firedrill may move the tag "latest" at any time.
    options.push(`--build-arg=${argument}=${references.find((name) => name.includes(':content-')) ?? references[0]}`)
  }
  // A proxy's URL may contain a password, so the values are passed in the environment.
  for (const argument of Object.keys(settings.buildargs)) options.push(`--build-arg=${argument}`)
  if (settings.networkmode !== undefined) options.push(`--network=${settings.networkmode}`)
  const environment = { ...(await composeEnvironment(config.environment, engine.endpoint)), ...settings.buildargs }
  return await runProcess(['docker', 'buildx', 'build', ...options, '.'], {
    cwd: folder.path,
    environment,
    signal,
    silentMs: longestSilenceMs,
  })
}

/**
 * Builds an image that the legacy builder has refused. That builder is deprecated, but needs no plug-in.
 * @throws EnvironmentError if buildx fails too
 */
export async function fallBackToBuildx(name: string, refusal: Error, request: BuildxRequest): Promise<void> {
  // Any other error means that the engine did not answer.
  if (!('statusCode' in refusal)) throw refusal
  const { exitCode, stderr } = await runBuildx(request)
  if (exitCode === 0) return
  throw new EnvironmentError(
    `Docker's legacy builder refused the image ${name} (${refusal.message.trim()}), and "docker buildx" failed too. If the buildx plug-in is missing, install it.\n${lastLines(stderr, 12)}`,
  )
}

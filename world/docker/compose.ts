// Runs the machine's own compose (v2 or 1.29) on the file of a world.
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import { checkout, worldFolder } from '../host/checkout.ts'
import { lastLines, run } from '../host/child-process.ts'
import { composeText } from './compose-text.ts'
import { cgroupParentFor } from './cpu-shares.ts'
import { canInstallPackages, findProgram, installPackages } from './docker-set-up.ts'
import type { Endpoint } from './docker-endpoint.ts'
import type { Engine } from './docker-engine.ts'
import { EnvironmentError } from '../host/environment-error.ts'

export interface Compose {
  readonly command: readonly [string, ...string[]]
  readonly version: string
}

/** Null if there is none. */
export async function findCompose(config: HostConfig): Promise<Compose | null> {
  for (const command of [['docker', 'compose'], ['docker-compose']] as const) {
    const ended = await run([...command, 'version', '--short'], { environment: config.environment })
    const version = ended.stdout.trim()
    if (ended.exitCode === 0 && /^v?\d+\.\d+/.test(version)) return { command: [...command], version }
  }
  return null
}

/** @throws EnvironmentError if there is none and it can't be installed here */
export async function bringCompose(config: HostConfig, say: (line: string) => void): Promise<Compose> {
  const found = await findCompose(config)
  if (found !== null) return found
  if (canInstallPackages()) {
    await installPackages(['docker-compose'], say)
    const installed = await findCompose(config)
    if (installed !== null) return installed
  }
  throw new EnvironmentError(
    findProgram('apt-get') === null
      ? 'docker compose is missing; see docs.docker.com/compose/install'
      : 'docker compose is missing; install it: sudo apt-get install docker-compose',
  )
}

/** The first of `firedrill-NAME`, `firedrill-NAME-2`, ... of which Docker keeps no network (see Removed.stuckNetworks). */
export async function freeProjectName(docker: Dockerode, world: string): Promise<string> {
  const taken = (await docker.listNetworks()).map(({ Name }) => Name)
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? `firedrill-${world}` : `firedrill-${world}-${number}`
    if (!taken.some((each) => each.startsWith(`${name}_`))) return name
  }
}

/** A variable of the caller's shell would win over the world's own file, or say otherwise than the command that compose is given. */
const ofOthers =
  /^(FIREDRILL_|COMPOSE_(?!HTTP_TIMEOUT$)|DOCKER_(API_VERSION|CONTEXT|DEFAULT_PLATFORM|CERT_PATH|TLS|TLS_VERIFY)$)/
/** It tells of each container that it makes and starts. */
const longestSilenceMs = 300_000

/** What compose is run with: the same Docker as this tool's, and nothing of the caller's that changes what it does. */
export function composeEnvironment(
  callers: Readonly<Record<string, string | undefined>>,
  { host, certificates }: Pick<Endpoint, 'host' | 'certificates'>,
): Readonly<Record<string, string | undefined>> {
  return {
    ...Object.fromEntries(Object.entries(callers).filter(([name]) => !ofOthers.test(name))),
    DOCKER_HOST: host,
    ...(certificates === null ? {} : { DOCKER_CERT_PATH: certificates, DOCKER_TLS_VERIFY: '1' }),
    COMPOSE_PARALLEL_LIMIT: '64',
    PYTHONWARNINGS: 'ignore',
  }
}

export interface ComposeFiles {
  /** As it was written when the world was made: what is made again later must fit what is left. */
  readonly base: string
  /** Its variables. */
  readonly environment: string
}

/**
 * The variables that a world was made with, as `NAME=value`; null if its folder has nothing, or what is of an earlier world of its name.
 * @param made as of `worldVariables`
 */
export async function keptVariables(world: string, made: string | undefined): Promise<readonly string[] | null> {
  const text = await readFile(join(worldFolder(world), '.env'), 'utf8').catch(() => '')
  const lines = text.trimEnd().split('\n')
  return made !== undefined && lines.includes(`FIREDRILL_MADE=${made}`) ? lines : null
}

/** Into the world's own folder. */
export async function writeComposeFiles(
  world: string,
  topology: Topology,
  variables: Readonly<Record<string, string>>,
): Promise<ComposeFiles> {
  const folder = worldFolder(world)
  await mkdir(folder, { recursive: true })
  const base = join(folder, 'docker-compose.yml')
  if ((await keptVariables(world, variables['FIREDRILL_MADE'])) === null) await writeFile(base, composeText(topology))
  const environment = join(folder, '.env')
  const lines = Object.entries(variables).map(([name, value]) => `${name}=${value}\n`)
  await writeFile(environment, lines.join(''))
  return { base, environment }
}

/**
 * `up` in the background, without building or pulling.
 * @throws EnvironmentError in one line for what people can mend (port or range in use, full disk)
 */
export async function composeUp(options: {
  readonly compose: Compose
  readonly engine: Engine
  readonly config: HostConfig
  readonly world: string
  readonly files: ComposeFiles
  /** What it has already is left as it is. */
  readonly project: string
  /** Of docker-compose.yml; all unless said. */
  readonly services?: readonly string[]
  readonly onLine: (line: string) => void
  readonly signal: AbortSignal
}): Promise<void> {
  const environment = {
    ...composeEnvironment(options.config.environment, options.engine.endpoint),
    FIREDRILL_CGROUP_PARENT: cgroupParentFor(options.engine.cgroupDriver),
  }
  const ended = await run(
    [
      ...options.compose.command,
      '--project-directory',
      checkout,
      '-f',
      options.files.base,
      '--env-file',
      options.files.environment,
      '-p',
      options.project,
      'up',
      '-d',
      '--no-build',
      '--no-recreate',
      ...(options.services ?? []),
    ],
    { environment, onLine: options.onLine, signal: options.signal, silentMs: longestSilenceMs },
  )
  if (ended.exitCode !== 0) throw new EnvironmentError(explain(ended.stderr, options.world))
}

function explain(output: string, world: string): string {
  const port =
    /(?:127\.0\.0\.1|0\.0\.0\.0):(\d+)[^\n]*(?:address already in use|already allocated)|(?:address already in use|already allocated)[^\n]*:(\d+)/.exec(
      output,
    )
  if (port !== null)
    return `port ${port[1] ?? port[2]} of Docker's machine is in use; set FIREDRILL_PORT to a free port, or unset it and Docker chooses one`
  if (/Pool overlaps|overlaps with other one/i.test(output))
    return 'the address range is in use by another Docker network; run the same command again, or set FIREDRILL_NETWORK_BASE to a free network'
  if (/no space left on device/i.test(output))
    return 'the disk is full (no space left on device); free some, see: docker system df'
  const words = output.split('\n').findLast((line) => /error/i.test(line)) ?? lastLines(output, 1)
  return `compose could not start world ${world}: ${words.trim()}`
}

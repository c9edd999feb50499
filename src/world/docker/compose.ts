// Runs the installed Docker Compose (v2 or 1.29) on a world's compose file.
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { type HostConfig, loadHostConfig } from '#util/config.ts'
import { lastLines, type ProcessResult, runProcess } from '#util/child-process.ts'
import { EnvironmentError } from '#util/errors.ts'
import { tryReadFile } from '#util/files.ts'
import type { ComposeFile } from '#schema/world/compose-file.ts'
import { worldFolder } from '../host/checkout.ts'
import { dockerPackages, installHint } from '../host/platform.ts'
import { printNotice } from '../host/progress.ts'
import { cgroupParentFor } from './cpu-shares.ts'
import { canInstallPackages, installPackages } from './docker-set-up.ts'
import { type Endpoint, publishAddress } from './docker-endpoint.ts'
import type { Engine } from './docker-engine.ts'
import { composeYaml } from './compose-yaml.ts'
import { forwardOverSsh } from './ssh-forward.ts'

export interface Compose {
  readonly command: readonly [string, ...string[]]
  readonly version: string
}

export interface ComposeProblem {
  readonly reason: string
  /** True if Compose is missing, as opposed to broken, and firedrill can install it. */
  readonly isInstallable: boolean
}

const programNotFound = 127

export async function findCompose({ environment }: HostConfig): Promise<Compose | ComposeProblem> {
  const failures: string[] = []
  for (const command of [['docker', 'compose'], ['docker-compose']] as const) {
    const { exitCode, stdout, stderr } = await runProcess([...command, 'version', '--short'], { environment })
    const version = stdout.trim()
    if (exitCode === 0 && /^\S+$/.test(version)) return { command: [...command], version }
    // Without the plug-in, the docker CLI rejects the command or its option.
    const isMissing = exitCode === programNotFound || /unknown (flag|command)|not a docker command/.test(stderr)
    if (!isMissing)
      failures.push(`${command.join(' ')} fails: ${lastLines(stdout + stderr, 1) || `exit code ${exitCode}`}`)
  }
  if (failures.length > 0) return { reason: failures.join('; '), isInstallable: false }
  return { reason: 'docker compose is missing', isInstallable: canInstallPackages() }
}

let earlySearch: ReturnType<typeof findCompose> | undefined

/**
 * Starts looking for Compose in the background, for a later `ensureCompose`. Compose 1.29 takes almost a second to
 * report its version.
 */
export function findComposeEarly(config: HostConfig): void {
  earlySearch = findCompose(config)
  earlySearch.catch(() => {})
}

/** @throws EnvironmentError if compose is broken, or missing and cannot be installed */
export async function ensureCompose(config: HostConfig, log: (line: string) => void): Promise<Compose> {
  let found = await earlySearch
  // Compose may have been installed in the meantime.
  if (found === undefined || 'reason' in found) found = await findCompose(config)
  if ('reason' in found && found.isInstallable) {
    await installPackages(dockerPackages()?.compose ?? [], log)
    found = await findCompose(config)
  }
  if ('reason' in found) throw new EnvironmentError(`${found.reason}; ${installHint('compose')}`)
  return found
}

/** Returns the first of `firedrill-NAME`, `firedrill-NAME-2`, ... that has no leftover Docker network. */
export async function freeProjectName(engines: readonly Dockerode[], world: string): Promise<string> {
  const taken = (await Promise.all(engines.map((docker) => docker.listNetworks()))).flat().map(({ Name }) => Name)
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? `firedrill-${world}` : `firedrill-${world}-${number}`
    if (!taken.some((takenName) => takenName.startsWith(`${name}_`))) return name
  }
}

/** Variables that would override the world's settings or the arguments passed to compose. */
const conflictingVariables =
  /^(FIREDRILL_|COMPOSE_(?!HTTP_TIMEOUT$)|DOCKER_(API_VERSION|CONTEXT|DEFAULT_PLATFORM|CERT_PATH|TLS|TLS_VERIFY)$)/
/** Compose prints a line per container, so a silence this long means that it hangs. */
const longestSilenceMs = 300_000

/** Builds compose's environment: selects firedrill's Docker endpoint and removes conflicting variables. */
export async function composeEnvironment(
  callers: Readonly<Record<string, string | undefined>>,
  { host, certificates, options }: Pick<Endpoint, 'host' | 'certificates' | 'options'>,
): Promise<Readonly<Record<string, string | undefined>>> {
  return {
    // Compose 1.29's default of 60 s is too short for starting seven regions on two cores.
    COMPOSE_HTTP_TIMEOUT: '240',
    ...Object.fromEntries(Object.entries(callers).filter(([name]) => !conflictingVariables.test(name))),
    DOCKER_HOST: options.ssh ? `unix://${await forwardOverSsh(options.ssh)}` : host,
    ...(certificates === null ? {} : { DOCKER_CERT_PATH: certificates, DOCKER_TLS_VERIFY: '1' }),
    // Compose 1.29 prefers this variable, or else CURL_CA_BUNDLE, to Docker's CA.
    ...(certificates === null ? {} : { REQUESTS_CA_BUNDLE: join(certificates, 'ca.pem') }),
    COMPOSE_PARALLEL_LIMIT: '64',
    PYTHONWARNINGS: 'ignore',
  }
}

/** An object, so that unit tests can replace its method. */
export const composeCli = {
  /**
   * Runs `compose config` on a user's files, which needs no daemon.
   * @param cwd the project's folder
   * @throws EnvironmentError if compose is missing and cannot be installed
   */
  async config(paths: readonly string[], variables: HostConfig['environment'], cwd: string): Promise<ProcessResult> {
    const host = loadHostConfig()
    const { PATH, HOME, DOCKER_CONFIG } = host.environment
    // firedrill finds the secrets to redact in .env, so COMPOSE_ENV_FILES must not make Compose read other files
    // instead.
    const environment = {
      PATH,
      HOME,
      DOCKER_CONFIG,
      ...variables,
      COMPOSE_ENV_FILES: undefined,
      PWD: cwd,
      PYTHONWARNINGS: 'ignore',
    }
    const run = (command: Compose['command']): Promise<ProcessResult> =>
      runProcess([...command, '--project-directory', cwd, ...paths.flatMap((path) => ['-f', path]), 'config'], {
        cwd,
        environment,
        silentMs: longestSilenceMs,
      })
    // Avoid `findCompose` here. Its version check of Compose 1.29 would take as long as `config` itself.
    const plugin = await runProcess(['docker', 'compose', 'version', '--short'], { environment })
    const result = await run(plugin.exitCode === 0 ? ['docker', 'compose'] : ['docker-compose'])
    if (result.exitCode === 0) return result
    // Before blaming the user's files, verify that Compose itself works, and install it if it is missing.
    const { command } = await ensureCompose(host, printNotice)
    return result.exitCode === programNotFound ? run(command) : result
  },
}

/** @param part selects one host's part of the file */
export function savedComposePath(world: string, part = 'docker-compose'): string {
  return join(worldFolder(world), `${part}.yml`)
}

const savedVariablesPath = (world: string): string => join(worldFolder(world), 'variables.json')

/**
 * Saves the file from which `heal` recreates containers. It is private, because it may contain the user's passwords.
 */
export async function saveComposeFile(world: string, file: ComposeFile, part?: string): Promise<void> {
  await mkdir(worldFolder(world), { recursive: true })
  await writePrivateFile(savedComposePath(world, part), composeYaml(file))
  if (part === undefined) await writePrivateFile(savedVariablesPath(world), JSON.stringify(file.variables ?? {}))
}

async function writePrivateFile(path: string, text: string): Promise<void> {
  // The mode applies only to a new file.
  await rm(path, { force: true })
  await writeFile(path, text, { mode: 0o600 })
}

export interface ComposeOptions {
  readonly compose: Compose
  readonly engine: Engine
  readonly config: HostConfig
  readonly world: string
  /** Compose project name. Its existing containers are not recreated. */
  readonly project: string
  /** Compose services to start (default: all). */
  readonly services?: readonly string[]
  /** False only creates the containers. */
  readonly start?: false
  /** True if the world has been ready before, so that dependencies such as jobs must not run again. */
  readonly isRepair?: boolean
  readonly onLine: (line: string) => void
  readonly signal: AbortSignal
  /** Selects one host's part of the compose file. The caller must then start the services' dependencies itself. */
  readonly part?: string
}

/**
 * Runs `compose up` on the saved file, without building.
 * @throws EnvironmentError on failure, with a suggested fix for a port or range in use and for a full disk
 */
export async function composeUp(options: ComposeOptions): Promise<void> {
  const { compose, engine, config, world, services = [], isRepair = false, onLine, signal } = options
  const variables = JSON.parse(tryReadFile(savedVariablesPath(world)) ?? '{}') as ComposeFile['variables']
  const environment = {
    ...(await composeEnvironment(config.environment, engine.endpoint)),
    ...variables,
    FIREDRILL_CGROUP_PARENT: cgroupParentFor(engine.cgroupDriver),
    FIREDRILL_DOCKER_ROOT: engine.rootFolder,
    FIREDRILL_PUBLISH: publishAddress(engine.endpoint),
    FIREDRILL_PORT: String(config.port ?? ''),
    FIREDRILL_WORLD_STATE: isRepair ? 'existing' : 'new',
  }
  const mode = [options.start === false ? '--no-start' : '-d']
  // Even with --no-start, Compose 1.29 would wait for the dependencies to become healthy.
  if (isRepair || options.part || options.start === false) mode.push('--no-deps')
  const project = [
    '--project-directory',
    worldFolder(world),
    '-f',
    savedComposePath(world, options.part),
    '-p',
    options.project,
  ]
  const ended = await runProcess(
    [...compose.command, ...project, 'up', ...mode, '--no-build', '--no-recreate', ...services],
    { environment, onLine, signal, silentMs: longestSilenceMs },
  )
  const where = options.part === undefined ? '' : `host ${engine.endpoint.context}: `
  if (ended.exitCode !== 0) throw new EnvironmentError(where + explain(ended.stderr, world))
}

function explain(output: string, world: string): string {
  const port =
    /(?:127\.0\.0\.1|0\.0\.0\.0):(\d+)[^\n]*(?:address already in use|already allocated)|(?:address already in use|already allocated)[^\n]*:(\d+)/.exec(
      output,
    )
  if (port !== null)
    return `port ${port[1] ?? port[2]} is in use on the Docker host; set FIREDRILL_PORT to a free port, or unset it to let Docker choose`
  if (/Pool overlaps|overlaps with other one/i.test(output))
    return 'the address range is in use by another Docker network; run the same command again, or set FIREDRILL_NETWORK_BASE to a free network'
  if (/no space left on device/i.test(output))
    return 'the disk is full (no space left on device); free some space (see docker system df)'
  // Compose 1.29 ends with a summary that omits the cause.
  const message = output.split('\n').findLast((line) => /(?<!Encountered )error/i.test(line)) ?? lastLines(output, 1)
  return `compose could not start world ${world}: ${message.trim()}`
}

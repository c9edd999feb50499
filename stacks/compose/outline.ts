// Reads compose files without Docker, closely enough to validate a topology and to locate errors. The containers are
// created from the output of `docker compose config` instead (project.ts).
import { dirname, join, resolve } from 'node:path'
import { parseEnv } from 'node:util'
import { z } from 'zod'
import { readSourceFile, type SourceFile } from '#harness/plugin.ts'
import { mapStrings, stringsIn } from '#runtime/json-strings.ts'
import { isReservedLabel } from '#protocol/labels.ts'
import {
  type ComposeProject,
  composeProject,
  type ComposeService,
  composeService,
  isDockerSocket,
  replicaCount,
  texts,
} from './compose-model.ts'
import { ExpansionBudget } from './expansion.ts'
import { displayPath, interpolate, type Path, reject, type Variables } from './source-file.ts'

export interface Outline {
  readonly files: readonly SourceFile[]
  /** The services that `docker compose up` would start. */
  readonly services: ReadonlyMap<string, ComposeService>
  /** The names of the variables that the files interpolate or pass through. */
  readonly variables: readonly string[]
  /** The texts of `.env` and of each `env_file`. */
  readonly envFiles: readonly string[]
  /** The top-level `secrets`, with absolute paths. */
  readonly secrets: readonly ComposeProject['secrets'][string][]
  /** Formats a problem in a service with its file and line. */
  describe(service: string, path: Path, message: string): string
}

const parent = z.union([z.string(), z.object({ service: z.string(), file: z.string().optional() })])
/** A path or a list of paths, each of which may be written as `{ path }`. */
const pathList = z.preprocess(
  (stated) => [stated ?? []].flat().flatMap((each: { readonly path?: unknown } | null) => each?.path ?? each),
  z.array(z.string()),
)
const rawFile = z.object({
  include: pathList,
  secrets: composeProject.shape.secrets,
  services: z.record(z.string(), z.looseObject({ extends: parent.optional() })).default({}),
})
const maxNesting = 10
const maxFileUses = 1000

/** The variables of a compose file: its `.env` file, overridden by `overrides`. */
export function readVariables(composePath: string, overrides: Variables): Variables {
  const folder = dirname(composePath)
  return { ...parseEnv(new ExpansionBudget().readEnvFile(join(folder, '.env'))), ...overrides, PWD: folder }
}

function parseAt<Shape extends z.ZodType>(shape: Shape, value: unknown, file: SourceFile, path: Path): z.infer<Shape> {
  const parsed = shape.safeParse(value)
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  return reject(
    file,
    [...path, ...((issue?.path ?? []) as Path)],
    `this is not a valid compose file: ${issue?.message}`,
  )
}

type ExpandedFile = z.infer<typeof rawFile> & { readonly file: SourceFile }

async function readExpanded(path: string, variables: Variables, budget: ExpansionBudget): Promise<ExpandedFile> {
  const file = await readSourceFile(displayPath(path))
  const data = mapStrings(file.data, (text) => {
    budget.addText(path, text)
    const braced = text.replaceAll(/\$(\$|\w+)/g, (all, name) => (name === '$' ? all : `\${${name}}`))
    return interpolate(braced, variables)
  })
  return { file, ...parseAt(rawFile, data, file, []) }
}

/**
 * @param paths absolute; later files override earlier ones
 * @throws RunbookInvalid
 */
export async function readOutline(paths: readonly string[], variables: Variables): Promise<Outline> {
  const files: SourceFile[] = []
  const found = new Map<string, { readonly file: SourceFile; readonly settings: object }>()
  const budget = new ExpansionBudget(variables)
  const cache = new Map<string, ExpandedFile>()
  const open = async (path: string, depth: number): Promise<ExpandedFile> => {
    if (!files.some((each) => dirname(each.path) === dirname(path))) budget.readEnvFile(join(dirname(path), '.env'))
    const opened = cache.get(path) ?? (await readExpanded(path, variables, budget))
    cache.set(path, opened)
    files.push(opened.file)
    if (depth > maxNesting) reject(opened.file, [], '"extends" or "include" is circular')
    if (files.length > maxFileUses)
      reject(opened.file, [], `"extends" and "include" are followed more than ${maxFileUses} times. Use fewer of them.`)
    return opened
  }
  const extend = async (
    path: string,
    own: z.infer<typeof rawFile>['services'][string],
    depth: number,
  ): Promise<object> => {
    if (own.extends === undefined) return own
    const { service, file = path } = typeof own.extends === 'string' ? { service: own.extends } : own.extends
    const base = await open(resolve(dirname(path), file), depth)
    return { ...(await extend(base.file.path, base.services[service] ?? {}, depth + 1)), ...own }
  }
  const add = async (path: string, depth: number): Promise<void> => {
    const { file, include, services } = await open(path, depth)
    for (const each of include) await add(resolve(dirname(path), each), depth + 1)
    for (const [name, own] of Object.entries(services)) {
      const earlier = found.get(name)
      found.set(name, {
        file: earlier?.file ?? file,
        settings: { ...earlier?.settings, ...(await extend(path, own, 0)) },
      })
    }
    if (found.size === 0) reject(file, [], 'the compose file has no "services"')
  }
  for (const path of paths) await add(path, 0)

  const active = (variables['COMPOSE_PROFILES'] ?? '').split(',')
  const services = [...found]
    .map(([name, { file, settings }]) => {
      // Counted per service, because `extends` copies settings.
      budget.add(file.path, JSON.stringify(settings).length)
      const scope = new Map<string, number>()
      const service = parseAt(composeService, settings, file, ['services', name])
      const envFiles = parseAt(pathList, service['env_file'], file, ['services', name, 'env_file']).map((path) =>
        budget.readEnvFile(resolve(dirname(file.path), path), scope),
      )
      const inherited = parseEnv(interpolate(envFiles.join('\n'), variables)) as Record<string, string>
      return [name, { ...service, environment: { ...inherited, ...service.environment } }] as const
    })
    .filter(([, { profiles }]) => profiles.length === 0 || profiles.some((each) => active.includes(each)))
    .filter(([, service]) => replicaCount(service) !== 0)
  const passedThrough = services
    .flatMap(([, { environment, build }]) => [environment, texts.safeParse(build?.['args']).data ?? {}])
    .flatMap((values) => Object.keys(values).filter((name) => values[name] === null))
  const secrets = [...cache].flatMap(([path, opened]) =>
    Object.values(opened.secrets).map(({ file, environment }) => ({
      file: file && resolve(dirname(path), file),
      environment,
    })),
  )
  const inSecrets = secrets.flatMap(({ environment }) => environment ?? [])
  return {
    files,
    secrets,
    envFiles: [...budget.envFiles],
    variables: ['COMPOSE_PROFILES', ...budget.references, ...passedThrough, ...inSecrets],
    services: new Map(services),
    describe: (service, path, message) =>
      found.get(service)?.file.describe({ path: ['services', service, ...path], message, atKey: true }) ?? message,
  }
}

/** The values of a topology's `allow` key. */
export const permissions = ['host-network', 'privileged', 'docker-socket', 'internet'] as const
type Permission = (typeof permissions)[number]

/** Describes each setting that could affect the host or let traffic bypass the WAN, with its file and line. */
export function findUnsafeSettings(outline: Outline, allow: readonly Permission[]): readonly string[] {
  const problems: string[] = []
  for (const [name, service] of outline.services) {
    const refuse = (path: Path, message: string): unknown => problems.push(outline.describe(name, path, message))
    const require = (permission: Permission, key: string, reason: string): void => {
      if (!allow.includes(permission))
        refuse([key], `${reason}. Remove it, or add "allow: [${permission}]" to the topology.`)
    }
    const { network_mode: mode = 'bridge', environment, command, entrypoint, healthcheck } = service
    if (mode === 'host') require('host-network', 'network_mode', 'host networking bypasses the emulated WAN')
    else if (!/^(bridge|service:.+)$/.test(mode))
      refuse(['network_mode'], `"${mode}" is not supported. Use a compose network.`)
    if (String(service['privileged']) === 'true')
      require('privileged', 'privileged', 'a privileged container can change this machine')
    if (service['pid'] === 'host') require('privileged', 'pid', "this setting exposes this machine's processes")
    if (stringsIn(service['devices']).length > 0) require('privileged', 'devices', 'a drill could write to this device')
    if (service['use_api_socket'] === true) require('docker-socket', 'use_api_socket', 'it gives control of Docker')
    if (service.volumes.some(isDockerSocket))
      require('docker-socket', 'volumes', 'the Docker socket gives control of this machine')
    if (service.volumes_from.some((each) => each.startsWith('container:')))
      refuse(['volumes_from'], "a drill must not write to another container's volumes. Use a named volume.")
    const label = Object.keys(service.labels).find(
      (key) => isReservedLabel(key) || key.startsWith('com.docker.compose.'),
    )
    if (label !== undefined) refuse(['labels'], `the label ${JSON.stringify(label)} is reserved. Remove it.`)
    const viaHost = stringsIn({ environment, command, entrypoint, healthcheck }).find(({ text }) =>
      text.includes('host.docker.internal'),
    )
    if (viaHost !== undefined)
      refuse(
        viaHost.path,
        'traffic to host.docker.internal bypasses the emulated WAN. Address peers by their service names.',
      )
  }
  return problems
}

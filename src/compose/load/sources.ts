// Lists the files and variables that Docker Compose will read, to locate errors, find secrets and bound their size.
// It validates nothing and decides no value, because Compose does both.
import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { z } from 'zod'
import { readSourceFile, type SourceFile } from '#plan/files/source-file.ts'
import { stringsIn } from '#util/json-strings.ts'
import { composeProject, statedPorts, texts } from './compose-model.ts'
import { ExpansionBudget } from './expansion.ts'
import { displayPath, interpolate, type Path, referencesIn, reject, withBraces } from './source-file.ts'
import type { ProjectVariables } from './variables.ts'

export interface Sources {
  readonly files: readonly SourceFile[]
  /** The services in the order of the files, which Compose's output loses. */
  readonly serviceNames: readonly string[]
  /** The names of the variables that the files interpolate or pass through. */
  readonly variables: readonly string[]
  /** The texts of `.env` and of each `env_file`. */
  readonly envFiles: readonly string[]
  readonly envPaths: readonly string[]
  /** Each `environment` block, as it is written. */
  readonly environments: readonly z.infer<typeof texts>[]
  /** False if Compose 1.29 would change a service merely because it is given a further file. */
  readonly toleratesOverride: boolean
  /** Formats a problem in a service with its file and line. */
  readonly describe: (service: string, path: Path, message: string) => string
}

/** A path or a list of paths, each of which may be written as `{ path }`. */
const pathList = z
  .preprocess(
    (stated) => [stated ?? []].flat().flatMap((entry: { readonly path?: unknown } | null) => entry?.path ?? entry),
    z.array(z.string()),
  )
  .catch([])
const rawService = z.looseObject({
  extends: z
    .union([z.string(), z.object({ service: z.string(), file: z.string().optional() })])
    .optional()
    .catch(undefined),
  env_file: pathList,
  environment: texts.catch({}),
  build: z.object({ args: texts }).catch({ args: {} }),
  ports: z.array(z.union([z.string(), z.number(), z.looseObject({})])).catch([]),
})
type RawService = z.infer<typeof rawService>
const rawInclude = z.preprocess(
  (stated) => (typeof stated === 'string' ? { path: stated } : stated),
  z.object({ path: pathList, env_file: pathList }),
)
const rawFile = z
  .object({
    include: z.array(rawInclude).catch([]),
    secrets: composeProject.shape.secrets.catch({}),
    services: z.record(z.string(), rawService.nullable().catch(null)).catch({}),
  })
  .catch({ include: [], secrets: {}, services: {} })
type RawFile = z.infer<typeof rawFile> & { readonly file: SourceFile }
const maxNesting = 10
const maxFileUses = 1000

async function readRawFile(path: string, budget: ExpansionBudget): Promise<RawFile> {
  const file = await readSourceFile(displayPath(path))
  for (const { text } of stringsIn(file.data)) budget.addText(path, text)
  return { file, ...rawFile.parse(file.data) }
}

/** In a merge, Compose 1.29 drops `pull_policy` and sorts the ports, of which the first is an app's default. */
function survivesMerge({ ports, pull_policy: pullPolicy }: RawService): boolean {
  const targets = statedPorts({ ports })
  return pullPolicy === undefined && targets.slice(1).every((target, index) => target >= targets[index]!)
}

/** @param paths absolute @throws RunbookInvalid */
export async function readSources(paths: readonly string[], variables: ProjectVariables): Promise<Sources> {
  const budget = new ExpansionBudget(variables.environment)
  /** Skips a path with variables that leads nowhere, because Compose knows more forms of them and reports it itself. */
  const locate = async (stated: readonly string[], { file }: RawFile): Promise<readonly string[]> => {
    const values = await variables.read(stated.flatMap(referencesIn))
    return stated.flatMap((text) => {
      const path = resolve(dirname(file.path), interpolate(withBraces(text), values))
      return text.includes('$') && !existsSync(path) ? [] : path
    })
  }
  const opened = new Map<string, RawFile>()
  const origins = new Map<string, SourceFile>()
  const services: RawService[] = []
  let uses = 0
  const open = async (path: string, depth: number): Promise<RawFile> => {
    if (!opened.keys().some((other) => dirname(other) === dirname(path)))
      budget.readEnvFile(join(dirname(path), '.env'))
    const raw = opened.get(path) ?? (await readRawFile(path, budget))
    opened.set(path, raw)
    uses += 1
    if (depth > maxNesting) reject(raw.file, [], '"extends" or "include" is circular')
    if (uses > maxFileUses)
      reject(raw.file, [], `"extends" and "include" are followed more than ${maxFileUses} times. Use fewer of them.`)
    return raw
  }
  const addService = async (raw: RawFile, name: string, depth: number): Promise<void> => {
    const own = raw.services[name]
    if (!own) return
    services.push(own)
    budget.add(raw.file.path, JSON.stringify(own).length)
    const scope = new Map<string, number>()
    for (const envFile of await locate(own.env_file, raw)) budget.readEnvFile(envFile, scope)
    if (own.extends === undefined) return
    const { service, file } = typeof own.extends === 'string' ? { service: own.extends } : own.extends
    for (const path of file === undefined ? [raw.file.path] : await locate([file], raw))
      await addService(await open(path, depth), service, depth + 1)
  }
  const addFile = async (path: string, depth: number): Promise<void> => {
    const raw = await open(path, depth)
    for (const include of raw.include) {
      for (const envFile of await locate(include.env_file, raw)) budget.readEnvFile(envFile)
      for (const included of await locate(include.path, raw)) await addFile(included, depth + 1)
    }
    for (const name of Object.keys(raw.services)) {
      if (!origins.has(name)) origins.set(name, raw.file)
      await addService(raw, name, 0)
    }
    if (origins.size === 0 && raw.include.length === 0)
      reject(raw.file, [], 'the compose file has no "services". Indent its services under that key.')
  }
  for (const path of paths) await addFile(path, 0)

  const passedThrough = services
    .flatMap(({ environment, build }) => [environment, build.args])
    .flatMap((values) => Object.keys(values).filter((name) => values[name] === null))
  const inSecrets = opened
    .values()
    .flatMap(({ secrets }) => Object.values(secrets).flatMap((secret) => secret.environment ?? []))
  return {
    files: [...opened.values()].map(({ file }) => file),
    serviceNames: [...origins.keys()],
    envFiles: [...new Set(budget.envFiles.values())],
    envPaths: [...budget.envFiles.keys()],
    environments: services.map(({ environment }) => environment),
    toleratesOverride: paths.length > 1 || services.every(survivesMerge),
    variables: ['COMPOSE_PROFILES', ...budget.references, ...passedThrough, ...inSecrets],
    describe: (service, path, message) =>
      origins.get(service)?.describe({ path: ['services', service, ...path], message, atKey: true }) ?? message,
  }
}

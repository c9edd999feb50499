// Has Docker Compose resolve the user's files: overrides, `include`, `extends`, `env_file` and variables.
import { basename, dirname } from 'node:path'
import { stringsIn } from '#util/json-strings.ts'
import { redactor } from '#util/secrets.ts'
import { type ConfigResult, readConfig } from './compose-config.ts'
import { type ComposeProject, type ComposeService, replicaCount } from './compose-model.ts'
import { reasonWithoutValues, refuseEnvFile, withoutWholeValues } from './env-errors.ts'
import { readOptionalFile } from './expansion.ts'
import { findSourceSecrets } from './secrets.ts'
import { reject, type Variables } from './source-file.ts'
import { readSources, type Sources } from './sources.ts'
import { ProjectVariables } from './variables.ts'

export interface Outline extends Sources {
  /** With absolute paths, and only the services that `docker compose up` would start. */
  readonly project: ComposeProject
  /** The project's services. */
  readonly services: ReadonlyMap<string, ComposeService>
  /** The services with a `build`. Those that never start may still provide an image to the others. */
  readonly builders: ComposeProject['services']
  /** All variables as Compose sees them: those of `.env`, overridden by the given ones. */
  readonly values: Variables
  /** The variables from which `secrets` and `configs` take their contents. Each later Compose call needs them. */
  readonly grantedVariables: Readonly<Record<string, string>>
  /** The variables for which Compose substituted an empty text. */
  readonly unset: readonly string[]
}

const unsetVariable = /The \W*(\w+)\W* variable is not set|(?:required variable |mandatory value.*?\$\{)(\w+)/g

/**
 * Resolves the compose files. Needs Docker Compose, but no daemon.
 * @param paths absolute; later files override earlier ones
 * @param environment the shell's and the topology's variables
 * @throws UserError
 */
export async function readOutline(paths: readonly string[], environment: Variables): Promise<Outline> {
  const variables = new ProjectVariables(dirname(paths[0]!), environment)
  const sources = await readSources(paths, variables)
  const { config, stderr } = await resolveFiles(paths, sources, variables)
  if (config === undefined) return refuseFiles(stderr, sources, variables)
  const { project, hasInactiveServices } = config
  const values = variables.with(config.values)
  const enabled = Object.entries(project.services).filter(
    ([, service]) => !hasInactiveServices || isActive(service, values),
  )
  const granted = [...Object.values(project.secrets), ...Object.values(project.configs)]
    .flatMap((source) => source.environment ?? [])
    .filter((name) => values[name] !== undefined)
  const services = enabled
    .filter(([, service]) => replicaCount(service) !== 0)
    .toSorted(([left], [right]) => sources.serviceNames.indexOf(left) - sources.serviceNames.indexOf(right))
  const name = basename(dirname(paths[0]!)).toLowerCase()
  const fromEnvFile = sources.variables.flatMap((variable) => (variable in environment ? [] : (values[variable] ?? [])))
  return {
    ...sources,
    describe: (service, path, message) =>
      sources.describe(service, path, withoutWholeValues(message, fromEnvFile, writtenText(sources))),
    values,
    unset: findUnset(stderr, sources, values),
    builders: Object.fromEntries(enabled.filter(([, { build }]) => build !== undefined)),
    grantedVariables: Object.fromEntries(granted.map((variable) => [variable, values[variable]!])),
    services: new Map(services),
    project: { name, ...project, services: Object.fromEntries(services) },
  }
}

/** Asks for the project and the values of `.env` in one call if possible, and otherwise in two concurrent ones. */
async function resolveFiles(
  paths: readonly string[],
  sources: Sources,
  variables: ProjectVariables,
): Promise<ConfigResult> {
  const { folder, environment, candidates } = variables
  const request = { folder, paths, environment, contents: sources }
  if (sources.toleratesOverride) return readConfig({ ...request, probed: candidates })
  const [{ config, stderr }, values] = await Promise.all([
    readConfig({ ...request, probed: [] }),
    variables.read(candidates),
  ])
  return { config: config && { ...config, values }, stderr }
}

/** Applies the profiles as Compose 2 does. */
function isActive({ profiles }: ComposeService, values: Variables): boolean {
  const active = (values['COMPOSE_PROFILES'] ?? '').split(',').map((profile) => profile.trim())
  return profiles.length === 0 || active.includes('*') || profiles.some((profile) => active.includes(profile))
}

/** The contents of the compose files, before any variable is replaced. */
export const writtenText = ({ files }: Sources): string => JSON.stringify(files.map(({ data }) => data))

/** @throws RunbookInvalid always */
function refuseFiles(stderr: string, sources: Sources, variables: ProjectVariables): never {
  refuseEnvFile(stderr)
  // Compose has reported no values, so assume that none of those in `.env` is empty.
  const assumed = variables.with(Object.fromEntries(variables.candidates.map((name) => [name, name])))
  refuseUnsetVariables({ ...sources, unset: findUnset(stderr, sources, assumed) })
  const redacted = redactor(findSourceSecrets(sources, variables.environment))(stderr)
  const reason = reasonWithoutValues(redacted, sources.envFiles, writtenText(sources))
  return reject(sources.files[0]!, [], `Docker Compose rejects the file: ${reason}`)
}

const referenceTo = (name: string): RegExp => new RegExp(`(?<!\\$)\\$\\{?${name}\\b`)

function findUnset(stderr: string, sources: Sources, values: Variables): readonly string[] {
  const reported = new Set(stderr.matchAll(unsetVariable).map(([, warned, required]) => (warned ?? required)!))
  // Compose takes the end of an unquoted password such as pa$word for a variable.
  const mayBePartOfValue = (name: string): boolean =>
    sources.envFiles.some((text) => text.includes(`$${name}`)) && !referenceTo(name).test(writtenText(sources))
  return [...reported].filter((name) => !mayBePartOfValue(name) && !isOnlyInUnusedBranches(name, sources, values))
}

/**
 * Whether a variable occurs only where its value is not used. Compose also warns about such an inner variable of
 * `${A:+${B}}` or `${A:-${B}}`.
 */
function isOnlyInUnusedBranches(name: string, sources: Sources, variables: Variables): boolean {
  const text = [writtenText(sources), ...sources.envFiles].join('\n')
  const conditional = /\$\{(\w+):?([-+])((?:[^{}]|\{[^{}]*\})*)\}/g
  const effective = text.replaceAll(conditional, (_match, condition: string, operator: string, branch: string) =>
    Boolean(variables[condition]) === (operator === '+') ? branch : '',
  )
  return referenceTo(name).test(text) && !referenceTo(name).test(effective)
}

/** @throws RunbookInvalid at the first use of an unset variable */
export function refuseUnsetVariables({ files, unset }: Pick<Outline, 'files' | 'unset'>): void {
  for (const name of unset)
    for (const file of files) {
      const use = stringsIn(file.data).find(({ text }) => referenceTo(name).test(text))
      const fix = 'Export it, or set it in .env or under "environment" in the topology (it may be empty).'
      if (use !== undefined) reject(file, use.path, `the variable ${name} is not set. ${fix}`)
    }
}

/** The variables on whose values all services agree. As in official images, `NAME_FILE` may name a secret for `NAME`. */
export function serviceVariables({ services, project, grantedVariables }: Outline): Variables {
  const entries = [...services.values()].flatMap(({ environment }) => Object.entries(environment))
  const fromFiles = entries.flatMap(([name, value]) => {
    const secret = project.secrets[value?.split('/run/secrets/')[1] ?? '']
    if (secret === undefined || !name.endsWith('_FILE')) return []
    const text = secret.file === undefined ? grantedVariables[secret.environment ?? ''] : readOptionalFile(secret.file)
    return [[name.replace(/_FILE$/, ''), text?.trim()] as const]
  })
  const byName = Map.groupBy(
    [...entries, ...fromFiles].filter(([, value]) => value),
    ([name]) => name,
  )
  const agreed = byName.values().filter((group) => new Set(group.map(([, value]) => value)).size === 1)
  return Object.fromEntries(agreed.map((group) => group[0]!)) as Variables
}

/** The variables of one service, on whose values the others may disagree. Empty if there is no such service. */
export function variablesOfService(outline: Outline, name: string): Variables {
  const services = new Map(outline.services.entries().filter(([other]) => other === name))
  return serviceVariables({ ...outline, services })
}

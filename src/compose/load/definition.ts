// Loads and validates a topology file together with the compose files that it names. Needs no Docker daemon.
import { existsSync } from 'node:fs'
import { basename, dirname, parse, resolve } from 'node:path'
import type { z } from 'zod'
import type { ClientSettings } from '#schema/load/driver.ts'
import { type HttpTemplate, uuidName } from '#schema/load/http-template.ts'
import { genericDefaults, mergeRunbookDefaults } from '#schema/runbook/generic-defaults.ts'
import { hostSettings } from '#schema/topology/hosts.ts'
import { implicitRegion, type Layout, regionAt, siteEntries, siteKeys } from '#schema/topology/layout.ts'
import type { Area } from '#schema/topology/sites.ts'
import { loadHostConfig } from '#util/config.ts'
import { parseBytes } from '#schema/topology/capacity.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { findSecrets, withPublicNames } from '#util/secrets.ts'
import { mapStrings, stringsIn } from '#util/json-strings.ts'
import { checkLayout } from '#plan/topology/layout-problems.ts'
import type { Problem } from '#schema/problem.ts'
import { readSourceFile, type SourceFile } from '#plan/files/source-file.ts'
import { RunbookInvalid } from '#plan/files/problems.ts'
import { bindGrantedFiles, type Mounts, planMounts } from '../build/bind-mounts.ts'
import { describeUnbuiltImages, findBuild } from './builders.ts'
import { resolveClocks } from '../faults/clocks.ts'
import { withHiddenValues } from './env-errors.ts'
import { ExpansionBudget } from './expansion.ts'
import { checkAllowed } from './external-hosts.ts'
import { otherNames } from './compose-model.ts'
import { builtInPlaceholders } from './http-workload.ts'
import { withLifecycle } from './lifecycle.ts'
import { addMountedSecrets } from './mounted-secrets.ts'
import { checkOmitted, withoutOmitted } from './omit.ts'
import {
  type Outline,
  readOutline,
  refuseUnsetVariables,
  serviceVariables,
  variablesOfService,
  writtenText,
} from './outline.ts'
import { findUnsafeSettings } from './permissions.ts'
import { placeInstances } from './placement.ts'
import { recognize } from './recognize.ts'
import { findStackSecrets, publicWordsOf } from './secrets.ts'
import { displayPath, interpolate, referencesIn, reject, type Variables } from './source-file.ts'
import { steeringObstacles } from './steering.ts'
import { activeSettingsOf, isCommand, topologySchema, type TopologySettings } from './topology-schema.ts'
import type { ComposeTopology, Instance } from '../topology.ts'
import { ProjectVariables } from './variables.ts'
import { resolveWorkload } from './workload.ts'
import { adminPasswordVariable, deriveAdminPassword, setAdminPassword } from './administrator.ts'
import { type IncludedSetup, includeSetup } from './included-setup.ts'
import { findApps } from './apps.ts'
import { resolveProviders } from './providers.ts'

/** Everything except `topology` may contain passwords. */
export interface Definition {
  readonly topology: ComposeTopology
  readonly file: SourceFile
  /** The absolute paths of the files that `setup` includes. `file` has their steps. */
  readonly includedFiles: readonly string[]
  /** The topology file's settings, with variables replaced and absolute compose paths. */
  readonly settings: TopologySettings
  readonly outline: Outline
  /** The names and aliases of all services, including the omitted ones. */
  readonly stackNames: readonly string[]
  readonly mounts: Mounts
  readonly clients: Readonly<Record<Area, Omit<ClientSettings, 'secrets'>>>
  /** The requests of `setup`, by their index in it. */
  readonly setupRequests: ReadonlyMap<number, HttpTemplate>
  /** The variables from `.env` and the shell that the stack or the topology refers to. */
  readonly external: Variables
  /** All variables that the workload may refer to. */
  readonly variables: Variables
  readonly secrets: readonly string[]
}

/** @throws RunbookInvalid with the file and line of each problem */
export async function loadDefinition(
  path: string,
  environment: Variables = loadHostConfig().environment,
  overrides: readonly string[] = [],
): Promise<Definition> {
  return definitionOf(await includeSetup(await readSourceFile(displayPath(resolve(path)), overrides)), environment)
}

/** The definition that the file would have with other values of some keys, and further variables. @throws RunbookInvalid */
export function withKeys({ file, includedFiles }: Definition, keys: object, variables: Variables): Promise<Definition> {
  const data = { ...(file.data as object), ...keys }
  return definitionOf(
    { file: { ...file, data }, paths: includedFiles, gaps: [] },
    { ...loadHostConfig().environment, ...variables },
  )
}

async function definitionOf({ file, paths, gaps }: IncludedSetup, environment: Variables): Promise<Definition> {
  refuseOpenValues(file)
  const stated = parseSettings(file, topologySchema(file.data)) as TopologySettings
  const compose = stated.compose.map((path) => resolve(dirname(file.path), path))
  for (const path of compose)
    if (!existsSync(path))
      reject(file, ['compose'], `${displayPath(path)} does not exist. Paths are relative to the topology file.`)

  const usedInEnvironment: Record<string, string> = {}
  const used: Record<string, string> = {}
  const inherited = await new ProjectVariables(dirname(compose[0]!), environment).read(
    Object.values(stated.environment).flatMap(referencesIn),
  )
  const own = expandVariables(file, { environment: stated.environment }, inherited, usedInEnvironment)
  const explicit = { ...environment, ...own.environment }
  const { workload, setup, primary } = stated
  const complete = await readOutline(compose, explicit)
  checkOmitted(file, complete, stated.omit)
  const outline = withoutOmitted(complete, stated.omit)
  refuseUnsetVariables(outline)
  const provided = { [adminPasswordVariable]: deriveAdminPassword(outline) }
  const variables = {
    ...provided,
    ...outline.values,
    ...serviceVariables(outline),
    ...explicit,
    PWD: outline.values['PWD'],
  }
  const expanded = expandVariables(file, { workload, setup, primary }, variables, used)
  const dependencies: Record<string, TopologySettings['dependencies'][string]> = {}
  for (const [name, entry] of Object.entries(stated.dependencies)) {
    // Two servers may have different passwords in variables of the same name.
    const visible = { ...variablesOfService(outline, name), ...variables }
    Object.assign(dependencies, expandVariables(file, { dependencies: { [name]: entry } }, visible, used).dependencies)
  }
  const settings = { ...stated, compose, ...own, ...expanded, dependencies }
  if (used[adminPasswordVariable] !== undefined) setAdminPassword(outline, used[adminPasswordVariable])
  const referenced = [...outline.variables, ...Object.keys(used)]
  const externalNames = referenced.filter((name) => !(name in own.environment))
  const external = {
    ...Object.fromEntries(externalNames.map((name) => [name, outline.values[name]])),
    ...Object.fromEntries(Object.keys(usedInEnvironment).map((name) => [name, inherited[name]])),
  }
  const byOrigin = findStackSecrets({ file, settings, outline, external })
  const statedSecrets = [...new Set([...byOrigin, ...findSecrets([usedInEnvironment, used])])]
  checkOverrides(file, referenced, statedSecrets)

  bindGrantedFiles(outline.project)
  checkAllowed(file, settings, outline)
  const unsafe = findUnsafeSettings(outline, settings.allow)
  if (unsafe.length > 0) throw new RunbookInvalid(unsafe)
  const mounts = planMounts(file, settings, outline)
  const stack = { settings, outline }
  const secrets = withPublicNames(addMountedSecrets(statedSecrets, stack, mounts), publicWordsOf(stack))
  const layout = layoutOf(file, settings)
  const fromEnvFiles = Object.entries(used).flatMap(([name, value]) => (name in explicit ? [] : value))
  const expandedFile = withHiddenValues(file, fromEnvFiles, writtenText(outline) + JSON.stringify(file.data))
  const { clients, setupRequests, ...resolved } = resolveWorkload({
    file: expandedFile,
    settings,
    outline,
    layout,
    instances: placeInstances(file, settings, outline),
  })
  const members = resolved.instances.filter(({ role }) => role === 'replica').map(({ service }) => service)
  if (settings.regions === undefined && members.length > 1)
    reject(
      file,
      ['regions'],
      `a cluster needs this key, because its members (${members.join(', ')}) would all fail together. List the services of each region.`,
    )
  checkAccepted(file, settings, resolved.instances)
  checkSetupServices(expandedFile, settings, resolved.instances)
  const unbuiltImages = describeUnbuiltImages(outline)
  const topology = {
    stack: 'compose',
    ...layout,
    home: regionAt(layout.regions, 0),
    file: file.path,
    label: settings.name ?? defaultLabel(file.path),
    ...resolved,
    instances: resolved.instances
      .map((instance) => withProduct(withResources(instance, outline), outline))
      .map((instance, _, all) => withOriginal(instance, all, outline))
      .map((instance) => withLifecycle(markPackaged(instance, outline), outline)),
    defaults: mergeRunbookDefaults(genericDefaults, settings),
    ...((resolved.dependencies !== undefined || members.length === 0) && {
      apps: findApps(outline, resolved.instances, resolved.dependencies ?? [], settings.workload),
    }),
    ...(settings.clocks.length > 0 && { clocks: resolveClocks(file, settings.clocks, resolved.instances) }),
    ...resolveProviders(file, settings, resolved.dependencies),
    ...(unbuiltImages.length > 0 && { unbuiltImages }),
    ...(gaps.length > 0 && { setupGaps: gaps }),
    allow: settings.allow,
    ...(settings.steering && { steering: settings.steering }),
    ...(settings.diagnosis && { diagnosis: settings.diagnosis }),
    ...(settings.accept && { accept: settings.accept }),
    ...(settings.disks && { disks: settings.disks }),
    ...hostSettings.parse(settings),
    ...(file.overrides.length > 0 && { overrides: file.effectiveOverrides }),
  }
  const problems = steeringObstacles(topology)
  if (problems.length > 0) throw new RunbookInvalid(problems.map((problem) => file.describe(problem)))
  const stackNames = [...complete.services].flatMap(([name, service]) => [name, ...otherNames(service)])
  const definition: Definition = {
    topology,
    file,
    includedFiles: paths,
    settings,
    outline,
    stackNames,
    mounts,
    clients,
    setupRequests,
    external,
    variables,
    secrets,
  }
  return activeSettingsOf(settings).reduce((soFar, setting) => setting.apply(soFar) as Definition, definition)
}

/** Reads the topology's file again. @throws RunbookInvalid */
export function reloadDefinition({ file, overrides }: ComposeTopology): Promise<Definition> {
  return loadDefinition(file, undefined, overrides)
}

function checkSetupServices(file: SourceFile, { setup }: TopologySettings, instances: readonly Instance[]): void {
  const names = new Set(instances.flatMap(({ source, isDormant }) => (isDormant ? [] : source)))
  for (const [index, step] of setup.entries())
    if (isCommand(step) && !names.has(step.in))
      reject(file, ['setup', index, 'in'], `no service ${step.in} is started. Use one of ${[...names].join(', ')}.`)
}

function checkAccepted(file: SourceFile, { accept }: TopologySettings, instances: readonly Instance[]): void {
  const names = [...new Set(instances.flatMap(({ source, service }) => [source, service]))]
  for (const key of ['parts', 'dependencies', 'logouts'] as const)
    for (const [index, entry] of (accept?.[key] ?? []).entries()) {
      const unknown = (key === 'parts' ? entry.split(':', 1) : entry.split(' -> ')).find(
        (name) => !names.includes(name),
      )
      if (unknown !== undefined)
        reject(file, ['accept', key, index], `there is no service ${unknown}. Use one of ${names.join(', ')}.`)
    }
  const accepted = [...(accept?.parts ?? []), ...(accept?.tables ?? [])]
  for (const entry of Object.keys(accept?.reasons ?? {}).filter((name) => !accepted.includes(name)))
    reject(
      file,
      ['accept', 'reasons', entry],
      `"parts" and "tables" do not list it${didYouMean(entry, accepted)}. Add it there, or remove its reason.`,
    )
}

function withProduct(instance: Instance, outline: Outline): Instance {
  const product = recognize(instance.source, outline.services.get(instance.source)!)
  return product === undefined || ['tool', 'balancer'].includes(product) ? instance : { ...instance, product }
}

function markPackaged(instance: Instance, outline: Outline): Instance {
  const build = findBuild(outline.services.get(instance.source)!, outline)
  return build === undefined ? { ...instance, isPackaged: true } : instance
}

/**
 * Sets `copyOf` if an earlier service runs the same program. Image tags are ignored, because the two sides of a
 * blue-green deployment run different versions.
 */
function withOriginal(instance: Instance, all: readonly Instance[], outline: Outline): Instance {
  const programOf = ({ source }: Instance): string => {
    const { build, image, entrypoint, command } = outline.services.get(source)!
    return JSON.stringify([build ?? image?.replace(/[:@][^/]*$/, ''), entrypoint, command])
  }
  const original = all.find((other) => programOf(other) === programOf(instance))!
  return original === instance ? instance : { ...instance, copyOf: original.service }
}

/**
 * Adds the CPU and memory that a service in a region declares. `reserved` is null unless it declares both. In Compose,
 * a value of 0 means that none is declared.
 */
function withResources(instance: Instance, outline: Outline): Instance {
  if (instance.site === null) return instance
  const service = outline.services.get(instance.source)!
  const { reservations, limits } = service.deploy.resources ?? {}
  const cpus = [reservations?.['cpus'], limits?.['cpus'], service['cpus']].map(Number).find((cores) => cores > 0)
  const sizes = [reservations?.['memory'], service['mem_reservation'], limits?.['memory'], service['mem_limit']]
  const memoryBytes = sizes.map(parseBytes).find((bytes) => bytes > 0)
  return { ...instance, reserved: cpus === undefined || memoryBytes === undefined ? null : { cpus, memoryBytes } }
}

export function checkOverrides(file: SourceFile, variables: readonly string[], secrets: readonly string[]): void {
  for (const { path, text, settings } of file.overrides) {
    const [key, name = ''] = path
    if (key === 'drills')
      reject(
        file,
        path,
        "set a drill's values without this prefix, as in --set downtime=10s or --set objectives.rto=5s.",
      )
    if (findSecrets(settings).length > 0 || secrets.some((secret) => text.includes(secret)))
      reject(
        file,
        path,
        'the value contains a password or a value from an env file, which would be stored in the journal. Export it as a variable, or put it in the topology file.',
      )
    if (key === 'environment' && !variables.includes(name))
      reject(
        file,
        path,
        `neither the compose files nor the topology use this variable${didYouMean(name, variables)}. Correct the name, or refer to it as \${${name}}.`,
      )
  }
}

/** The label of a topology file: `patroni/sync` for patroni/sync.yaml, and `etcd` for etcd/topology.yaml. */
function defaultLabel(path: string): string {
  const { dir, name } = parse(path)
  return ['topology', 'firedrill', 'default'].includes(name) ? basename(dir) : `${basename(dir)}/${name}`
}

/** The placeholder for a value that `init` could not establish. In the file, the comment above it has the question. */
export const openValue = 'TODO'

function refuseOpenValues(file: SourceFile): void {
  // Deeper values are request bodies, in which the word may be meant literally.
  const open = stringsIn(file.data).filter(({ text, path }) => text === openValue && path.length <= 3)
  const problems = open.map(({ path }) =>
    file.describe({ path, message: `replace ${openValue}. ${file.commentAbove(path)}` }),
  )
  if (problems.length > 0) throw new RunbookInvalid(problems)
}

export function parseSettings<Settings>(file: SourceFile, schema: z.ZodType<Settings>): Settings {
  const parsed = schema.safeParse(file.dataFor(schema))
  if (parsed.success) return parsed.data
  const problems = file.schemaProblems(schema).map((problem): Problem => {
    const mayQuotePassword =
      problem.atKey !== true &&
      ['external', 'workload', 'setup', 'primary', 'dependencies', 'environment'].includes(String(problem.path[0]))
    if (!mayQuotePassword) return problem
    const { path, expected, foundType } = problem
    return foundType === undefined ? { path, message: expected } : { ...problem, found: foundType }
  })
  throw new RunbookInvalid(problems.map((problem) => file.describe(problem)))
}

/** @param used receives each variable that was replaced */
export function expandVariables<Value>(
  file: SourceFile,
  settings: Value,
  variables: Variables,
  used: Record<string, string>,
  remedy = `Export it, or set it under "environment" or in the compose file's .env file.`,
): Value {
  const budget = new ExpansionBudget()
  const captured = stringsIn(settings).flatMap(({ path }) => path.filter((_key, at) => path[at - 1] === 'capture'))
  const isPlaceholder = (name: string): boolean =>
    builtInPlaceholders.includes(name) || uuidName.test(name) || captured.includes(name)
  return mapStrings(settings, (text, path) =>
    interpolate(text, variables, (value, name, offset) => {
      if (value === undefined && isPlaceholder(name))
        reject(file, path, `\${${name}} refers to an environment variable. For the placeholder, write {${name}}.`)
      if (value === undefined) reject(file, path, `the variable ${name} is not set. ${remedy}`)
      budget.add(file.path, value.length)
      used[name] = value
      const isInUserInfo = /^[a-z+]+:\/\/[^/]*$/.test(text.slice(0, offset)) && text.includes('@', offset)
      return isInUserInfo ? encodeURIComponent(value) : value
    }),
  )
}

function layoutOf(file: SourceFile, settings: TopologySettings): Layout {
  const regions = settings.regions === undefined ? [implicitRegion] : siteKeys(settings.regions)
  for (const [area, region] of siteEntries(settings.areas)) {
    if (regions.some((region: string) => region === area))
      reject(file, ['areas', area], `${area} is a region and already has a client. Choose another name.`)
    if (!regions.includes(region))
      reject(file, ['areas', area], `there is no region ${region}. Use one of ${regions.join(', ')}.`)
  }
  const areas = { ...Object.fromEntries(regions.map((region) => [region, region])), ...settings.areas }
  const sites = { regions, areas, witness: null }
  // A feature's setting may replace the regions, and `hosts` then has the new names.
  const stated = activeSettingsOf(settings).length > 0 ? { links: settings.links } : settings
  const { links, problems } = checkLayout(sites, stated)
  if (problems.length > 0) throw new RunbookInvalid(problems.map((problem) => file.describe(problem)))
  return { ...sites, links }
}

// Loads the topology files for `--topology`. If a file has a stack's name as a key, such as `compose`, that stack loads
// it. Any other file has the same keys as a runbook's `topology` block.
import { dirname } from 'node:path'
import { LineCounter } from 'yaml'
import { z } from 'zod'
import { describeStack, registeredStacks, stackOf } from '#extensions/registry.ts'
import { electorateOf } from '#schema/topology/layout.ts'
import { runbookDefaultsShape } from '#schema/runbook/runbook.ts'
import { storedTopology, type Topology, type TopologySettings } from '#schema/topology/topology.ts'
import { withWorkloadOf } from '#schema/topology/topology-difference.ts'
import { orShipped } from '#world/host/checkout.ts'
import type { Problem } from '#schema/problem.ts'
import type { TopologyDraft } from '#extensions/stack.ts'
import { refuseOtherFile } from '../files/file-kind.ts'
import { type OptionFile, parseAndValidate, readOptionFile, shippedNames } from '../files/option-file.ts'
import { problemsOf, RunbookInvalid } from '../files/problems.ts'
import { isMapping, readYaml } from '../files/read-yaml.ts'
import { withCheckedLayout } from './layout-problems.ts'
import { withSiteProblems } from './site-names.ts'
import { applyOverride } from './topology-overrides.ts'

const kind: OptionFile = {
  label: 'a topology',
  option: '--topology',
  folder: 'examples/topologies',
  maxAliases: 100,
  allowsCustomTags: false,
}

/** Whether this is a complete topology that a runbook cannot change, such as one from `Stack.load`. */
export function isWholeTopology(settings: unknown): settings is Topology {
  const name = storedTopology.safeParse(settings).data?.stack
  return registeredStacks().some((stack) => stack.name === name && stack.schema === undefined)
}

/** The path of the topology's file. Undefined for partial settings, which do not record their file. */
export function fileOfTopology(settings: unknown): string | undefined {
  return isWholeTopology(settings) ? settings.file : undefined
}

/**
 * Applies `--set` options, in which the prefix `topology.` is optional.
 * @throws RunbookInvalid if an option is malformed, or a whole topology becomes invalid
 */
export async function withOverrides(settings: TopologySettings, options: readonly string[]): Promise<TopologySettings> {
  const overrides = options.map((option) => option.replace(/^topology\./, ''))
  if (overrides.length === 0 || !isWholeTopology(settings))
    return overrides.reduce((soFar, override) => applyOverride(soFar, override), settings)
  const loaded = await reloadTopology(settings, overrides)
  if (loaded === undefined) throw new RunbookInvalid([`--set: a ${settings.stack} topology has no settings`])
  return loaded.topology
}

/** Reads the topology's own file again, if it has one. @throws RunbookInvalid */
export async function reloadTopology(topology: Topology, moreOverrides: readonly string[] = []) {
  const { file, overrides = [] } = topology
  return file === undefined ? undefined : stackOf(topology).load?.(file, [...overrides, ...moreOverrides])
}

/**
 * Updates a world's topology from its file. A world stores the topology when it is created, but the objectives and the
 * workload may have changed since.
 */
export async function withCurrentDefaults(world: Topology): Promise<Topology> {
  const current = (await reloadTopology(world))?.topology
  if (current === undefined) return world
  return Object.assign(withWorkloadOf(world, current), { defaults: describeStack(current).defaults })
}

type SettingsSchema = z.ZodObject & z.ZodType<Topology>

/** The stacks that a `topology` block can select, by name. The first is the default. */
export function configurableStacks(): ReadonlyMap<string, SettingsSchema> {
  return new Map(registeredStacks().flatMap(({ name, schema }) => (schema ? [[name, schema]] : [])))
}

const stackSetting = z.object({ stack: z.string() })

/**
 * The name of the stack that settings select, whether or not it exists.
 * @throws RunbookInvalid if there is no default
 */
export function selectedStack(stated: unknown): string {
  const [defaultName] = configurableStacks().keys()
  const name = stackSetting.safeParse(stated).data?.stack ?? defaultName
  if (name !== undefined) return name
  throw new RunbookInvalid([
    'there is no default topology, because no shipped stack is installed. Pass the topology of a compose file, as in --topology examples/etcd/topology.yaml.',
  ])
}

/** Assumes that `wrongStackProblems` found nothing. */
export function schemaFor(stated: unknown): SettingsSchema {
  return configurableStacks().get(selectedStack(stated))!
}

/** Assumes that `wrongStackProblems` found nothing. Returns null if the sites are malformed. */
export function checkedDraft(stated: unknown, folder: string): TopologyDraft | null {
  if (stated !== undefined && !isMapping(stated)) return null
  const stack = selectedStack(stated)
  const draft = stackOf({ stack }).draft?.({ stack, ...stated }, folder)
  return draft ? withCheckedLayout(draft) : null
}

/** Reports an unknown stack, or the first setting that belongs to another stack. Paths are relative to the topology. */
export function wrongStackProblems(stated: unknown): readonly Problem[] {
  const [stacks, name] = [configurableStacks(), selectedStack(stated)]
  if (stacks.size === 0)
    return [{ path: ['stack'], message: `the ${name} stack is not installed. Use a compose stack.` }]
  if (!stacks.has(name))
    return [
      { path: ['stack'], expected: `expected one of ${[...stacks.keys()].join(', ')}`, found: JSON.stringify(name) },
    ]
  for (const key of Object.keys(stated ?? {})) {
    if (key === 'environment')
      return [
        {
          path: [key],
          message: `the ${name} stack has no variables. Select a compose stack with --topology.`,
          atKey: true,
        },
      ]
    const owners = [...stacks].flatMap(([owner, schema]) => (Object.hasOwn(schema.shape, key) ? owner : []))
    const message = `this setting is available in the ${owners[0]} stack, but not in the ${name} stack. Remove it, or set topology.stack to ${owners[0]}.`
    if (owners.length > 0 && !owners.includes(name)) return [{ path: [key], message, atKey: true }]
  }
  return []
}

/** Adds the resolved links. A preset can be resolved only once the sites are known. */
export function withResolvedLinks(parsed: Topology, draft: TopologyDraft | null): Topology {
  return parsed.links === undefined ? parsed : { ...parsed, links: draft?.topology.links }
}

/** Removes the keys that only give runbooks their defaults, such as objectives, and do not configure a world. */
export function withoutRunbookDefaults(settings: TopologySettings): TopologySettings {
  return Object.fromEntries(Object.entries(settings).filter(([key]) => !Object.hasOwn(runbookDefaultsShape, key)))
}

/** Names of the built-in topologies. */
export async function shippedTopologies(): Promise<readonly string[]> {
  return shippedNames(kind)
}

/**
 * @param nameOrPath a shipped name (`five-regions`) or a path to a YAML file
 * @throws RunbookInvalid with a line for each problem
 */
export async function loadTopology(nameOrPath: string): Promise<TopologySettings> {
  const { file, text } = await readOptionFile(nameOrPath, kind)
  const document = readYaml(file, text, new LineCounter(), kind)
  refuseOtherFile(file, document, 'topology')
  const owner = registeredStacks().find((stack) => stack.load !== undefined && document.has(stack.name))
  return (await owner?.load?.(orShipped(nameOrPath), []))?.topology ?? parseTopology(file, text)
}

/**
 * @param file the file name to show in errors
 * @throws RunbookInvalid with a line for each problem
 */
export function parseTopology(file: string, text: string): TopologySettings {
  const folder = dirname(file)
  const stated = parseAndValidate(
    file,
    text,
    kind,
    (plain) => checkSettings(plain, folder).problems,
  ) as TopologySettings
  const resolved = checkedDraft(stated, folder)?.settings ?? stated
  return Object.fromEntries(Object.keys(stated).map((key) => [key, resolved[key]]))
}

/** Warnings about a valid topology that tolerates fewer failures than one might expect. */
export function topologyNotes(topology: Topology): readonly string[] {
  const votes = electorateOf(topology).length
  const supportsWitness = stackOf(topology).schema?.shape['witness']?.safeParse('w').success === true
  if (votes % 2 === 1 || !supportsWitness) return []
  if (votes > 2)
    return [
      `note: ${votes} regions survive the loss of only ${votes / 2 - 1}, the same as ${votes - 1}. Add "witness: w" to break ties.`,
    ]
  return [
    'note: if one of two regions fails, the other has no majority and cannot take over. Add "witness: w" to allow failover.',
  ]
}

/** `topology` is null if there are problems, whose paths are relative to the topology. */
interface CheckedTopology {
  readonly topology: Topology | null
  readonly problems: readonly Problem[]
}

export function checkTopology(stated: unknown): CheckedTopology {
  return isWholeTopology(stated) ? { topology: stated, problems: [] } : checkSettings(stated)
}

function checkSettings(stated: unknown, folder = '.'): CheckedTopology {
  const misplaced = wrongStackProblems(stated)
  if (misplaced.length > 0) return { topology: null, problems: misplaced }
  const shape = z.object({ topology: schemaFor(stated).extend(runbookDefaultsShape) })
  const draft = checkedDraft(stated, folder)
  const root = { topology: draft?.settings ?? stated }
  const parsed = shape.safeParse(root)
  const found = withSiteProblems(draft, root, parsed.success ? [] : problemsOf(shape, root))
  const problems = found.map((problem) => ({ ...problem, path: problem.path.slice(1) }))
  if (!parsed.success || problems.length > 0) return { topology: null, problems }
  return { topology: withResolvedLinks(withoutRunbookDefaults(parsed.data.topology) as Topology, draft), problems }
}

/**
 * Returns the topology settings that a runbook inherits from a running world.
 * @param own the runbook's `topology` block
 */
export function inheritSettings(own: TopologySettings, world: Topology): TopologySettings {
  const settings = stackOf(world).inherit?.(own, world)
  if (settings === undefined) return world
  const { regions = world.regions, witness = null } = { ...settings, ...own }
  const hasOtherSites = JSON.stringify([regions, witness]) !== JSON.stringify([world.regions, world.witness])
  if (world.hosts === undefined || 'hosts' in own || hasOtherSites) return settings
  return { ...settings, hosts: world.hosts, ...(world.encrypted && !('encrypted' in own) && { encrypted: true }) }
}

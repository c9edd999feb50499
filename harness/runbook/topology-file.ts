// Topology files for `--topology`. Unless a stack claims the file, it has the keys of a runbook's `topology` block.
import { LineCounter } from 'yaml'
import { z } from 'zod'
import { registeredStacks, stackOf } from '#harness/stack.ts'
import { electorateOf } from '#protocol/layout.ts'
import { defaultTopology, runbookDefaultsShape, runbookFile } from '#protocol/runbook.ts'
import { storedTopology, type Topology } from '#protocol/topology.ts'
import { type OptionFile, parseAndValidate, readOptionFile, shippedNames } from './option-file.ts'
import { type Problem, problemsOf } from './problems.ts'
import { readYaml } from './read-yaml.ts'
import type { TopologyDraft, TopologySettings } from './rules.ts'
import { withSiteProblems } from './site-names.ts'

const kind: OptionFile = {
  label: 'a topology',
  option: '--topology',
  folder: 'topologies',
  maxAliases: 100,
  allowsCustomTags: false,
}

export type { TopologySettings } from './rules.ts'

/** Whether this is a complete topology that a runbook cannot change, such as one from a `Stack.topologyFile`. */
export function isWholeTopology(settings: unknown): settings is Topology {
  const name = storedTopology.safeParse(settings).data?.stack
  return registeredStacks().some(({ deployment, runbooks }) => deployment.name === name && runbooks === undefined)
}

/** The error for an option that changes a whole topology. */
export function fixedTopologyMessage({ stack }: Topology, setting: string): string {
  return `cannot set ${setting}, because a ${stack} topology is defined by its file alone. Edit that file, or select the ${defaultTopology.stack} stack with --topology standard.`
}

export function draftTopology(stated: unknown): TopologyDraft | null {
  return stackOf(defaultTopology).runbooks?.draftTopology(stated) ?? null
}

/** A preset of links can be resolved only once the sites are known. */
export function withResolvedLinks(parsed: Topology, draft: TopologyDraft | null): Topology {
  return parsed.links === undefined ? parsed : { ...parsed, links: draft?.topology.links }
}

/** Removes the defaults for runbooks, which are not part of a world. */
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
  const own = registeredStacks().find(
    ({ topologyFile }) => topologyFile !== undefined && document.has(topologyFile.key),
  )
  return (await own?.topologyFile?.load(nameOrPath)) ?? parseTopology(file, text)
}

/**
 * @param file the file name to show in errors
 * @throws RunbookInvalid with a line for each problem
 */
export function parseTopology(file: string, text: string): TopologySettings {
  return parseAndValidate(file, text, kind, (stated) => checkSettings(stated).problems) as TopologySettings
}

/** Warnings about a valid topology that tolerates fewer failures than one might expect. */
export function topologyNotes(topology: Topology): readonly string[] {
  const votes = electorateOf(topology).length
  if (votes % 2 === 1 || topology.stack !== defaultTopology.stack) return []
  if (votes > 2)
    return [
      `note: ${votes} regions survive the loss of only ${votes / 2 - 1}, the same as ${votes - 1}. Add "witness: w" to break ties.`,
    ]
  return [
    'note: if one of two regions fails, the other has no majority and cannot take over. Add "witness: w" to allow failover.',
  ]
}

const shape = z.object({ topology: runbookFile.shape.topology.unwrap().extend(runbookDefaultsShape) })

/** `topology` is null if there are problems, whose paths are relative to the topology. */
interface CheckedTopology {
  readonly topology: Topology | null
  readonly problems: readonly Problem[]
}

export function checkTopology(stated: unknown): CheckedTopology {
  return isWholeTopology(stated) ? { topology: stated, problems: [] } : checkSettings(stated)
}

function checkSettings(stated: unknown): CheckedTopology {
  const draft = draftTopology(stated)
  const root = { topology: draft?.settings ?? stated }
  const parsed = shape.safeParse(root)
  const found = withSiteProblems(draft, root, parsed.success ? [] : problemsOf(shape, root, parsed.error))
  const problems = found.map((each) => ({ ...each, path: each.path.slice(1) }))
  if (!parsed.success || problems.length > 0) return { topology: null, problems }
  return { topology: withResolvedLinks(withoutRunbookDefaults(parsed.data.topology) as Topology, draft), problems }
}

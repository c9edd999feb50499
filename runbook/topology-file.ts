// Topology files for `--topology`. They have the same keys as a runbook's `topology` block.
import { z } from 'zod'
import { electorateOf } from '#protocol/layout.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { type OptionFile, parseAndValidate, readOptionFile, shippedNames } from './option-file.ts'
import { type Problem, problemsOf } from './problems.ts'
import { withSiteProblems, applyTopologyDefaults } from './site-names.ts'

const kind: OptionFile = {
  label: 'a topology',
  option: '--topology',
  folder: 'topologies',
  maxAliases: 100,
  allowsCustomTags: false,
}

/** A topology as written in YAML, before defaults are applied. */
export type TopologySettings = Readonly<Record<string, unknown>>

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
  return parseTopology(file, text)
}

/**
 * @param file the file name to show in errors
 * @throws RunbookInvalid with a line for each problem
 */
export function parseTopology(file: string, text: string): TopologySettings {
  return parseAndValidate(file, text, kind, (stated) => checkTopology(stated).problems) as TopologySettings
}

/** Warnings about a valid topology that tolerates fewer failures than one might expect. */
export function topologyNotes(topology: Topology): readonly string[] {
  const votes = electorateOf(topology).length
  if (votes % 2 === 1) return []
  if (votes > 2)
    return [
      `note: ${votes} regions survive the loss of only ${votes / 2 - 1}, the same as ${votes - 1}. Add "witness: w" to break ties.`,
    ]
  return [
    'note: if one of two regions fails, the other has no majority and cannot take over. Add "witness: w" to allow failover.',
  ]
}

const shape = z.object({ topology: topologyShape })

/** Validates a topology. `topology` is null if there are problems, whose paths are relative to the topology. */
export function checkTopology(stated: unknown): {
  readonly topology: Topology | null
  readonly problems: readonly Problem[]
} {
  const root = applyTopologyDefaults({ topology: stated })
  const parsed = shape.safeParse(root)
  const found = withSiteProblems(root, parsed.success ? [] : problemsOf(shape, root, parsed.error))
  const problems = found.map((each) => ({ ...each, path: each.path.slice(1) }))
  return { topology: parsed.success && problems.length === 0 ? parsed.data.topology : null, problems }
}

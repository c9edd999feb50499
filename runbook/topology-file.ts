// A topology in a file of its own, as `--topology` takes it: what a runbook has under `topology`.
import { z } from 'zod'
import { electorateOf } from '#protocol/layout.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { type OptionFile, parseChecked, readNamed, shippedNames } from './option-file.ts'
import { type Problem, problemsOf } from './problems.ts'
import { withSiteProblems, withSites } from './site-names.ts'

const kind: OptionFile = {
  what: 'a topology',
  option: '--topology',
  folder: 'topologies',
  mostAliases: 100,
  hasOwnTags: false,
}

/** What a topology states; what it leaves out is as usual. */
export type StatedTopology = Readonly<Record<string, unknown>>

/** Names of the topologies that come with the tool. */
export async function shippedTopologies(): Promise<readonly string[]> {
  return shippedNames(kind)
}

/**
 * @param nameOrPath a shipped name (`five-regions`) or a path to a YAML file
 * @throws RunbookInvalid with a line for each problem
 */
export async function loadTopology(nameOrPath: string): Promise<StatedTopology> {
  const { file, text } = await readNamed(nameOrPath, kind)
  return parseTopology(file, text)
}

/**
 * @param file as it is named in errors
 * @throws RunbookInvalid with a line for each problem
 */
export function parseTopology(file: string, text: string): StatedTopology {
  return parseChecked(file, text, kind, (stated) => checkTopology(stated).problems) as StatedTopology
}

/** What is allowed, and not what one may expect of it. */
export function topologyNotes(topology: Topology): readonly string[] {
  const votes = electorateOf(topology).length
  if (votes % 2 === 1) return []
  if (votes > 2)
    return [
      `note: ${votes} regions survive the loss of only ${votes / 2 - 1}, the same as ${votes - 1}. A witness makes the votes odd: witness: w`,
    ]
  return [
    'note: where one of two regions is lost, the other does not take over: it is no majority. A witness helps: witness: w',
  ]
}

const shape = z.object({ topology: topologyShape })

/** The topology that is stated, null if something is wrong with that; paths are from the topology on. */
export function checkTopology(stated: unknown): {
  readonly topology: Topology | null
  readonly problems: readonly Problem[]
} {
  const root = withSites({ topology: stated })
  const parsed = shape.safeParse(root)
  const found = withSiteProblems(root, parsed.success ? [] : problemsOf(shape, root, parsed.error))
  const problems = found.map((each) => ({ ...each, path: each.path.slice(1) }))
  return { topology: parsed.success && problems.length === 0 ? parsed.data.topology : null, problems }
}

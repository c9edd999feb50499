// A topology in a file of its own, as `--topology` takes it: what a runbook has under `topology`.
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { LineCounter } from 'yaml'
import { z } from 'zod'
import { electorateOf } from '#protocol/layout.ts'
import { printable } from '#protocol/names.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { placeIn } from './places.ts'
import { type Problem, problemsOf, problemWords, RunbookInvalid } from './problems.ts'
import { readText, readYaml, toPlain, type YamlKind } from './read-yaml.ts'
import { withSiteProblems, withSites } from './site-names.ts'

const kind: YamlKind = { what: 'a topology', mostAliases: 100, hasOwnTags: false }
const shippedFolder = join(import.meta.dirname, '..', 'topologies')

/** What a topology states; what it leaves out is as usual. */
export type StatedTopology = Readonly<Record<string, unknown>>

/** Names of the topologies that come with the tool. */
export async function shippedTopologies(): Promise<readonly string[]> {
  const files = await readdir(shippedFolder)
  return files.filter((file) => file.endsWith('.yaml')).map((file) => basename(file, '.yaml'))
}

/**
 * @param nameOrPath a shipped name (`five-regions`) or a path to a YAML file
 * @throws RunbookInvalid with a line for each problem
 */
export async function loadTopology(nameOrPath: string): Promise<StatedTopology> {
  const shipped = join(shippedFolder, `${nameOrPath}.yaml`)
  const isShipped = /^[\w-]+$/.test(nameOrPath) && existsSync(shipped)
  if (!isShipped && !existsSync(nameOrPath))
    throw new RunbookInvalid([
      `--topology: expected one of ${(await shippedTopologies()).join(', ')}, or the path of a YAML file, found ${JSON.stringify(nameOrPath)}`,
    ])
  const file = isShipped ? shipped : nameOrPath
  return parseTopology(isShipped ? `topologies/${nameOrPath}.yaml` : printable(file), await readText(file, kind))
}

/**
 * @param file as it is named in errors
 * @throws RunbookInvalid with a line for each problem
 */
export function parseTopology(file: string, text: string): StatedTopology {
  const lineCounter = new LineCounter()
  const document = readYaml(file, text, lineCounter, kind)
  const stated = toPlain(document, file, kind)
  const { problems } = checkTopology(stated)
  if (problems.length === 0) return stated as StatedTopology
  throw new RunbookInvalid(
    problems.map((problem) => `${placeIn(file, document, lineCounter, problem)}: ${problemWords(problem)}`),
  )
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

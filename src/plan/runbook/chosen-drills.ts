// The `drills` of a topology file: built-in runbooks with the user's settings, which are applied like `--set`.
import { statSync } from 'node:fs'
import { relative } from 'node:path'
import type { Document } from 'yaml'
import { z } from 'zod'
import { toPrintable } from '#schema/names.ts'
import { load } from '#schema/runbook/runbook-load.ts'
import { formatPath, type Path } from '#schema/runbook/runbook-steps.ts'
import { objectives, type Runbook } from '#schema/runbook/runbook.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import type { Problem } from '#schema/problem.ts'
import { firedrill } from '#world/host/checkout.ts'
import { problemText, RunbookInvalid, valueAt } from '../files/problems.ts'
import { isMapping } from '../files/read-yaml.ts'
import { readSourceFile, type SourceFile } from '../files/source-file.ts'
import { suggestWord } from '../files/suggest-word.ts'
import { selectCases } from './cases.ts'
import type { LimitOrigins } from './limit-origins.ts'
import { builtInRunbooks } from './built-in.ts'
import { declaredNames, parametersBehind, setParameter } from './parameters.ts'

/** Any other key of a drill is a parameter of its runbook. */
export const drillKeys = {
  runbook: z.string().optional().describe('The built-in runbook. By default, the one with the name of the drill.'),
  objectives: objectives
    .meta({ id: 'drill-objectives' })
    .optional()
    .describe("Objectives to add to the runbook's, or to replace them."),
  load: z
    .strictObject(load.shape)
    .partial()
    .meta({ id: 'drill-load' })
    .optional()
    .describe("Changes to the runbook's load, such as `{ rate: 20/s }`."),
  cases: z.array(z.string()).min(1).optional().describe('The cases to run, as for `--case`. By default, all.'),
}

export const drillName = z
  .string()
  .regex(/^[a-z][a-z0-9-]{0,62}$/, 'expected a name of lower-case letters, digits and dashes')

export const drillsSetting = z
  .record(drillName, z.looseObject(drillKeys, 'expected settings such as { downtime: 10s }, or {}').nullable(), {
    error: ({ code }) =>
      code === 'invalid_type' ? 'expected built-in runbooks by name, such as { database-failover: {} }' : undefined,
  })
  .optional()
  .describe('The built-in runbooks that `firedrill run` runs, each with its parameters, objectives, load and cases.')

/** A parameter is applied like `--set`, so it needs its text. */
const parametersAsText = z.object({ drills: z.record(z.string(), z.object(drillKeys).catchall(z.string())) })

type StatedDrill = Readonly<{ runbook?: string; cases?: readonly string[] }>

export interface ChosenDrill {
  readonly name: string
  /** The name of a built-in runbook. */
  readonly runbook: string
  /** As the output shows it, such as `drills.quick in firedrill.yaml`. */
  readonly label: string
  readonly cases: readonly string[] | undefined
  /** The drill's other keys, as written. */
  readonly settings: Readonly<Record<string, unknown>>
  /** @param problem with a path relative to the drill */
  describe(problem: Problem): string
}

/**
 * Reads a topology file. Returns undefined for a built-in topology, and for a pipe, which can be read only once.
 * @throws RunbookInvalid
 */
export async function readTopologyFile(path: string | undefined): Promise<SourceFile | undefined> {
  if (path === undefined || statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return undefined
  return readSourceFile(toPrintable(relative('.', path)))
}

/** Whether the topology is that of a compose file in one region, for which firedrill can generate a second. */
export function isOneRegionApp(topology: SourceFile | undefined): boolean {
  return isMapping(topology?.data) && 'compose' in topology.data && !('regions' in topology.data)
}

/**
 * Returns the `drills` of a topology file. The file is read on each call, because the user may edit it while a world
 * and its dashboard are running.
 * @throws RunbookInvalid
 */
export async function readChosenDrills(topologyFile: string | undefined): Promise<readonly ChosenDrill[]> {
  const file = await readTopologyFile(topologyFile)
  if (file === undefined || valueAt(file.data, ['drills']) === undefined) return []
  const malformed = file.schemaProblems(z.object({ drills: drillsSetting }))
  if (malformed.length > 0) throw new RunbookInvalid(malformed.map((problem) => file.describe(problem)))
  const stated = valueAt(file.dataFor(parametersAsText), ['drills'])
  const shipped = [...builtInRunbooks().keys()]
  return Object.entries(stated as Record<string, StatedDrill | null>).map(([name, entry]) => {
    const { runbook = name, cases, ...settings } = entry ?? {}
    const describe = (problem: Problem): string =>
      file.describe({ ...problem, path: ['drills', name, ...problem.path] })
    const label = `drills.${name} in ${toPrintable(relative('.', file.path))}`
    if (shipped.includes(runbook)) return { name, runbook, label, cases, settings, describe }
    const message = `there is no built-in runbook "${runbook}"${didYouMean(runbook, shipped)}. Name one of "${firedrill} list" under "runbook".`
    throw new RunbookInvalid([
      describe({ path: runbook === name ? [] : ['runbook'], message, atKey: runbook === name }),
    ])
  })
}

/**
 * Flattens a value into its leaves, each with its path. A drill's settings are applied leaf by leaf, so that stating
 * one objective does not remove the runbook's other objectives.
 */
function leavesOf(path: Path, value: unknown): readonly (readonly [Path, unknown])[] {
  if (!isMapping(value)) return [[path, value]]
  return Object.entries(value).flatMap(([key, child]) => leavesOf([...path, key], child))
}

/** @throws RunbookInvalid */
function applyParameter(document: Document, drill: ChosenDrill, name: string, value: unknown): void {
  const refuse = (message: string, atKey = false): never => {
    throw new RunbookInvalid([drill.describe({ path: [name], message, atKey })])
  }
  const keys = [...declaredNames(document), ...Object.keys(drillKeys)]
  if (!keys.includes(name)) {
    const remedy = Object.hasOwn(objectives.shape, name) ? 'Move it under "objectives"' : `Use ${keys.join(', ')}`
    refuse(`${drill.runbook} has no parameter "${name}"${suggestWord(name, keys)}. ${remedy}.`, true)
  }
  if (typeof value === 'object') refuse('expected text, a number, true or false')
  try {
    setParameter(document, name, String(value))
  } catch (error) {
    refuse((error as Error).message)
  }
}

/** Edits the document of the drill's runbook. @throws RunbookInvalid */
export function applyDrill(document: Document, drill: ChosenDrill, origins: LimitOrigins): void {
  const origin = { kind: 'file', source: drill.label } as const
  for (const [key, stated] of Object.entries(drill.settings))
    if (Object.hasOwn(drillKeys, key))
      for (const [path, value] of leavesOf([key], stated)) {
        document.setIn(path, document.createNode(value))
        origins.noteSetting(formatPath(path), origin)
      }
    else {
      applyParameter(document, drill, key, stated)
      origins.noteSetting(`parameters.${key}`, origin)
    }
}

/** @throws RunbookInvalid */
export function withCasesOf(drill: ChosenDrill | undefined, runbook: Runbook): Runbook {
  if (drill?.cases === undefined) return runbook
  try {
    return selectCases(runbook, { case: drill.cases }, drill.runbook)
  } catch (error) {
    if (!(error instanceof RunbookInvalid)) throw error
    throw new RunbookInvalid(error.problems.map((message) => drill.describe({ path: ['cases'], message })))
  }
}

/**
 * Formats a problem of a built-in runbook so that it points into the user's topology file: at the drill's setting that
 * caused it, or else at the drill's name.
 * @param template the value at the problem's path before parameters were substituted
 * @param inRunbook the problem with its location in the runbook's file
 */
export function describeInDrill(
  drill: ChosenDrill,
  problem: Problem,
  template: string | undefined,
  inRunbook: string,
): string {
  const parameter = parametersBehind(problem, template).find((name) => name in drill.settings)
  if (parameter !== undefined) return drill.describe({ path: [parameter], message: problemText(problem) })
  if (valueAt(drill.settings, problem.path) !== undefined) return drill.describe(problem)
  return drill.describe({ path: [], message: inRunbook, atKey: true })
}

// Reads a runbook and says everything that is wrong with it, by file, line and column, before anything starts.
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join, sep } from 'node:path'
import { isMap, isScalar, isSeq, LineCounter, type Document } from 'yaml'
import { presentKind } from '#protocol/faults.ts'
import { printable } from '#protocol/names.ts'
import { runbook as runbookShape, type Runbook } from '#protocol/runbook.ts'
import type { Topology } from '#protocol/topology.ts'
import { statedLinks, statedPlacement } from '#world/topology-environment.ts'
import { meaningProblems } from './meaning.ts'
import { pathText, type Path } from './method.ts'
import { declaredNames, fillParameters, isDeclared, setParameter, usedIn } from './parameters.ts'
import { impliedBy } from './pattern-problems.ts'
import { placeIn } from './places.ts'
import { cut, mostTold, problemsOf, problemWords, RunbookInvalid, type Problem } from './problems.ts'
import { readText, readYaml, toPlain, valueOf } from './read-yaml.ts'
import { withSiteProblems, withSites } from './site-names.ts'
import type { StatedTopology } from './topology-file.ts'

export interface ValidateOptions {
  /** What `--topology` states, in place of the runbook's own values and before `--set`. */
  readonly topology?: StatedTopology | undefined
  /** `--set parameter=value` or `--set path=value`, in order. */
  readonly set: readonly string[]
  /** False: an `approve` step is refused (no terminal, and neither `--yes` nor `--approve-in-dashboard`). */
  readonly canApprove: boolean
}

/** Each part of a path is looked for from the root on. */
const longestSetting = 5000

export { RunbookInvalid } from './problems.ts'

export interface LoadedRunbook {
  /** For people: the file's name without its ending, fit to be printed. Folders and keys are made of it by `drillName`. */
  readonly name: string
  /** Fit to be printed. */
  readonly file: string
  readonly runbook: Runbook
}

const shippedFolder = join(import.meta.dirname, '..', 'runbooks')

/** Names of the runbooks that come with the tool. */
export async function shippedRunbooks(): Promise<readonly string[]> {
  const files = await readdir(shippedFolder)
  return files.filter((file) => file.endsWith('.yaml')).map((file) => basename(file, '.yaml'))
}

async function locate(nameOrPath: string): Promise<string> {
  const shipped = join(shippedFolder, `${nameOrPath}.yaml`)
  if (/^[\w-]+$/.test(nameOrPath) && existsSync(shipped)) return shipped
  if (existsSync(nameOrPath)) return nameOrPath
  if (/[/.]/.test(nameOrPath))
    throw new RunbookInvalid([`${printable(nameOrPath)}: expected a readable YAML file, found no file of this name`])
  const names = await shippedRunbooks()
  throw new RunbookInvalid([
    `expected a runbook's name (${names.join(', ')}) or the path of a YAML file, found ${JSON.stringify(nameOrPath)}`,
  ])
}

/**
 * @param nameOrPath a shipped name (`region-loss`) or a path to a YAML file
 * @throws RunbookInvalid
 */
export async function loadRunbook(nameOrPath: string, options: ValidateOptions): Promise<LoadedRunbook> {
  return parseSource(await readSource(nameOrPath), options)
}

interface Source {
  readonly file: string
  /** As it is named in errors. */
  readonly shown: string
  readonly text: string
}

async function readSource(nameOrPath: string): Promise<Source> {
  const file = await locate(nameOrPath)
  const shown = file.startsWith(shippedFolder + sep) ? `runbooks/${basename(file)}` : printable(file)
  return { file, shown, text: await readText(file) }
}

function parseSource({ file, shown, text }: Source, options: ValidateOptions): LoadedRunbook {
  const name = printable(basename(file).replace(/\.ya?ml$/, '')) || 'runbook'
  return { name, file: printable(file), runbook: parseRunbook(shown, text, options) }
}

async function readStated(nameOrPath: string): Promise<ReturnType<typeof readYaml>> {
  const { shown, text } = await readSource(nameOrPath)
  return readYaml(shown, text, new LineCounter())
}

/** Whether it is of a world with regions of its own. @throws RunbookInvalid */
export async function statesRegions(nameOrPath: string): Promise<boolean> {
  return (await readStated(nameOrPath)).hasIn(['topology', 'regions'])
}

/** What a runbook that states no regions takes of a world that is there: it can be run in any. Others take its pattern. @throws RunbookInvalid */
export async function sitesFor(nameOrPath: string, world: Topology): Promise<StatedTopology> {
  const stated = await readStated(nameOrPath)
  const states = (key: string): boolean => stated.hasIn(['topology', key])
  const pattern = states('pattern') || states('more-data-sets') ? {} : { pattern: world.pattern }
  const own = stated.getIn(['topology', 'regions'], true)
  if (states('regions')) return isSeq(own) && own.items.length > 1 ? pattern : {}
  const { regions, areas, witness, commit, 'more-data-sets': further } = world
  // One that states them itself, or can't have any, is of another world than this.
  const isOther = states('more-data-sets') || stated.getIn(['topology', 'commit']) === 'async'
  // What the world's pattern has brought comes with the pattern, or not at all.
  const implied = impliedBy(world)
  const backups = world.backups && !states('backups') && !('backups' in implied) ? { backups: true } : {}
  const attachments = world.attachments && !states('attachments') && !states('app') ? { attachments: true } : {}
  const links = states('links') ? {} : statedLinks(world)
  const placed = (key: 'replicas' | 'stores') => (states(key) ? {} : statedPlacement(key, world))
  const dataSets = isOther || 'more-data-sets' in implied ? {} : { 'more-data-sets': further, ...placed('replicas') }
  const sites = {
    regions,
    areas,
    witness,
    ...pattern,
    ...backups,
    ...attachments,
    ...links,
    ...placed('stores'),
    ...dataSets,
  }
  // Of so few regions no majority is left once one is lost, so such a world has no other mode.
  return regions.length < 3 && witness === null ? { ...sites, commit } : sites
}

/** One sentence for each line that calls a kind of fault by a former name: it is taken, and better changed. */
function formerNamesIn({ shown, text }: Source): readonly string[] {
  return text.split('\n').flatMap((line, index) =>
    [...line.matchAll(/\bkind: *['"]?([a-z-]+)/g)].flatMap(([, kind = '']) => {
      const present = presentKind(kind)
      return present === kind ? [] : [`${shown}:${index + 1}: ${kind} is called ${present} now`]
    }),
  )
}

/**
 * Those that are valid, and what is wrong with the rest. A setting that one of several does not take is told with its name.
 * `notes` are of what is valid, and better changed.
 * @param options `world`: the one that is there, for runbooks that can be run in any; null: none, or another topology is stated
 */
export async function loadRunbooks(
  names: readonly string[],
  options: ValidateOptions & { readonly world?: Topology | null },
): Promise<{
  readonly valid: readonly LoadedRunbook[]
  readonly problems: readonly string[]
  readonly notes: readonly string[]
}> {
  const valid: LoadedRunbook[] = []
  const notes: string[] = []
  const problems: string[] = []
  for (const name of names)
    try {
      const source = await readSource(name)
      const topology = options.world == null ? options.topology : await sitesFor(name, options.world)
      valid.push(parseSource(source, { ...options, topology }))
      notes.push(...formerNamesIn(source))
    } catch (error) {
      if (!(error instanceof RunbookInvalid)) throw error
      const own = names.length === 1 ? '' : `${printable(name)}: `
      problems.push(...error.problems.map((each) => (/^--(set|topology)/.test(each) ? `${own}${each}` : each)))
    }
  return { valid, problems, notes }
}

/**
 * @param file as it is named in errors
 * @throws RunbookInvalid
 */
export function parseRunbook(file: string, text: string, options: ValidateOptions): Runbook {
  const lineCounter = new LineCounter()
  const document = readYaml(file, text, lineCounter)
  const used = usedIn(document)
  const changed = new Map([...applyTopology(document, options.topology ?? {}), ...applySettings(document, options.set)])
  const { problems: parameterProblems, templates } = fillParameters(document, used)
  const root = withSites(toPlain(document, file))
  const parsed = runbookShape.safeParse(root)
  const shapeProblems = withSiteProblems(root, parsed.success ? [] : problemsOf(runbookShape, root, parsed.error))
  const ownProblems =
    parsed.success && shapeProblems.length === 0 ? meaningProblems(parsed.data, options.canApprove) : shapeProblems
  // What stands in the place of a parameter that is none says nothing.
  const unfilled = new Set(parameterProblems.map((each) => pathText(each.path)))
  const problems = [...parameterProblems, ...ownProblems.filter((each) => !unfilled.has(pathText(each.path)))]
  if (parsed.success && problems.length === 0) return parsed.data
  // To find a place is work, so only those that are told get one.
  throw new RunbookInvalid(
    problems.slice(0, mostTold).map((problem) => {
      const where = placeOf(problem, file, document, lineCounter, changed)
      const template = templates.get(pathText(problem.path))
      const from = template === undefined || unfilled.has(pathText(problem.path)) ? '' : ` (it says ${template})`
      return `${where}: ${problemWords(problem)}${from}`
    }),
    problems.length - mostTold,
  )
}

/** As `applySettings`. @throws RunbookInvalid for a runbook whose topology is no mapping */
function applyTopology(document: Document, stated: StatedTopology): readonly (readonly [string, string])[] {
  const block = document.get('topology', true)
  const own = isMap(block) ? block.get('regions', true) : undefined
  const [ours, theirs] = [isSeq(own) ? own.toJSON() : undefined, stated['regions']].map((each) => JSON.stringify(each))
  if (ours !== undefined && theirs !== undefined && ours !== theirs)
    throw new RunbookInvalid([
      `--topology: expected one with regions ${ours}, for which this runbook is, found ${theirs}`,
    ])
  if (Object.keys(stated).length > 0 && isMap(document.contents) && isScalar(block) && block.value === null)
    document.delete('topology')
  return Object.entries(stated).map(([key, value]) => {
    try {
      document.setIn(['topology', key], document.createNode(value))
    } catch {
      throw new RunbookInvalid(['--topology: expected a runbook whose topology is a mapping, or which has none'])
    }
    return [`topology.${key}`, '--topology']
  })
}

/** Puts `--set` values into the document. @returns the settings, as they are told, by the text of their path */
function applySettings(document: Document, settings: readonly string[]): ReadonlyMap<string, string> {
  const changed = new Map<string, string>()
  for (const setting of settings) {
    const shown = cut(setting)
    if (setting.length > longestSetting)
      throw new RunbookInvalid([`--set ${shown}: expected at most ${longestSetting} letters, found ${setting.length}`])
    const match = /^([\w-]+(?:\.[\w-]+(?: <-> \w+)?|\[\d+\])*)=(.*)$/s.exec(setting)
    if (match === null)
      throw new RunbookInvalid([
        `--set: expected path=value such as topology.commit=async or method[0].hold=5s, found ${JSON.stringify(shown)}`,
      ])
    const keys = [...(match[1] ?? '').matchAll(/\[(\d+)\]|[\w-]+(?: <-> \w+)?/g)]
    const path = keys.map(([key, index]) => (index === undefined ? key : Number(index)))
    changed.set(applyOne(document, path, match[2] ?? '', shown), `--set ${shown}`)
  }
  return changed
}

/** @returns the text of the path that it changed */
function applyOne(document: Document, path: Path, text: string, setting: string): string {
  // Both ways to name a parameter mean its value, however it is declared.
  const [name = '', ...rest] = path.length === 2 && path[0] === 'parameters' ? path.slice(1) : path
  const isParameter = rest.length === 0 && isDeclared(document, String(name))
  if (path.length === 1 && !isParameter && !Object.hasOwn(runbookShape.shape, name)) {
    const names = declaredNames(document).join(', ') || 'none is declared'
    throw new RunbookInvalid([
      `--set ${setting}: expected a parameter of the runbook (${names}) or a path such as topology.commit, found ${JSON.stringify(name)}`,
    ])
  }
  try {
    if (isParameter) setParameter(document, String(name), text)
    else {
      refuseGaps(document, path)
      document.setIn(path, valueOf(text))
    }
  } catch (error) {
    const [reason = ''] = (error as Error).message.split('\n')
    throw new RunbookInvalid([
      reason.startsWith('expected')
        ? `--set ${setting}: ${reason}`
        : `--set ${setting}: expected a value inside the runbook, found: ${reason}`,
    ])
  }
  return isParameter ? `parameters.${String(name)}` : pathText(path)
}

/** @throws RangeError for an entry that lies beyond the end of its list, and for a part of what has none */
function refuseGaps(document: Document, path: Path): void {
  for (const [at, key] of path.entries()) {
    const whole = pathText(path.slice(0, at))
    const node: unknown = document.getIn(path.slice(0, at), true)
    if (isSeq(node) && typeof key !== 'number')
      throw new RangeError(`expected the number of an entry, such as ${whole}[0], found ${whole}.${key}`)
    if (isSeq(node) && Number(key) >= node.items.length)
      throw new RangeError(
        `expected an entry of ${whole}, which has ${node.items.length}, counted from 0, found [${key}]`,
      )
    if (isMap(node) && typeof key === 'number')
      throw new RangeError(`expected a key of ${whole}, which is no list, found [${key}]`)
    if (isScalar(node) && node.value !== null)
      throw new RangeError(`expected ${whole} alone, which has no parts, found ${pathText(path)}`)
  }
}

function placeOf(
  { path, atKey = false }: Problem,
  file: string,
  document: Document,
  lineCounter: LineCounter,
  changed: ReadonlyMap<string, string>,
): string {
  for (let length = path.length; length > 0; length -= 1) {
    const setting = changed.get(pathText(path.slice(0, length)))
    if (setting !== undefined) return setting
  }
  // A setting may have made more than it named.
  const text = pathText(path)
  const maker = atKey ? [...changed.keys()].find((each) => each.startsWith(`${text}.`)) : undefined
  if (maker !== undefined) return changed.get(maker) ?? ''
  return placeIn(file, document, lineCounter, { path, atKey })
}

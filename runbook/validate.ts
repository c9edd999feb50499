// Loads and validates runbooks, reporting every problem with its file, line and column.
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join, sep } from 'node:path'
import { isMap, isScalar, isSeq, LineCounter, type Document } from 'yaml'
import { toPrintable } from '#protocol/names.ts'
import { runbook as runbookShape, type Runbook } from '#protocol/runbook.ts'
import type { Topology } from '#protocol/topology.ts'
import { didYouMean } from '#runtime/did-you-mean.ts'
import { explicitLinks, explicitPlacement } from '#world/topology-environment.ts'
import { semanticProblems } from './semantics.ts'
import { formatPath, type Path } from './method.ts'
import { declaredNames, substituteParameters, isDeclared, setParameter, referencedParameters } from './parameters.ts'
import { settingsImpliedByPattern } from './pattern-problems.ts'
import { formatLocation, sortByLocation } from './locations.ts'
import { truncate, maxReportedProblems, problemsOf, formatProblem, RunbookInvalid, type Problem } from './problems.ts'
import { readText, readYaml, toPlain, parseValueOrText } from './read-yaml.ts'
import { withSiteProblems, applyTopologyDefaults } from './site-names.ts'
import type { TopologySettings } from './topology-file.ts'

export interface ValidateOptions {
  /** Settings from `--topology`. They override the runbook, and `--set` overrides them. */
  readonly topology?: TopologySettings | undefined
  /** `--set parameter=value` or `--set path=value`, in order. */
  readonly set: readonly string[]
  /** False: an `approve` step is refused (no terminal, and neither `--yes` nor `--approve-in-dashboard`). */
  readonly canApprove: boolean
}

/** Limits the cost of resolving a path, which is quadratic in its length. */
const maxSettingLength = 5000

export { RunbookInvalid } from './problems.ts'

export interface LoadedRunbook {
  /** The file name without its extension, sanitized for printing but not for use in paths. */
  readonly name: string
  /** Sanitized for printing. */
  readonly file: string
  readonly runbook: Runbook
}

const shippedFolder = join(import.meta.dirname, '..', 'runbooks')

/** Names of the built-in runbooks. */
export async function shippedRunbooks(): Promise<readonly string[]> {
  const files = await readdir(shippedFolder)
  return files.filter((file) => file.endsWith('.yaml')).map((file) => basename(file, '.yaml'))
}

async function locate(nameOrPath: string): Promise<string> {
  const shipped = join(shippedFolder, `${nameOrPath}.yaml`)
  if (/^[\w-]+$/.test(nameOrPath) && existsSync(shipped)) return shipped
  if (existsSync(nameOrPath)) return nameOrPath
  if (/[/.]/.test(nameOrPath))
    throw new RunbookInvalid([
      `${toPrintable(nameOrPath)}: no such file. Check the path, or run "./firedrill list" to see the built-in runbooks.`,
    ])
  const names = await shippedRunbooks()
  throw new RunbookInvalid([
    `unknown runbook ${JSON.stringify(nameOrPath)}${didYouMean(nameOrPath, names)}. Run "./firedrill list" to see the built-in runbooks, or give the path of a YAML file.`,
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
  /** The file name to show in errors. */
  readonly shown: string
  readonly text: string
}

async function readSource(nameOrPath: string): Promise<Source> {
  const file = await locate(nameOrPath)
  const shown = file.startsWith(shippedFolder + sep) ? `runbooks/${basename(file)}` : toPrintable(file)
  return { file, shown, text: await readText(file) }
}

function parseSource({ file, shown, text }: Source, options: ValidateOptions): LoadedRunbook {
  const name = toPrintable(basename(file).replace(/\.ya?ml$/, '')) || 'runbook'
  return { name, file: toPrintable(file), runbook: parseRunbook(shown, text, options) }
}

async function readDocument(nameOrPath: string): Promise<ReturnType<typeof readYaml>> {
  const { shown, text } = await readSource(nameOrPath)
  return readYaml(shown, text, new LineCounter())
}

/** Whether the runbook sets `topology.regions`. @throws RunbookInvalid */
export async function definesRegions(nameOrPath: string): Promise<boolean> {
  return (await readDocument(nameOrPath)).hasIn(['topology', 'regions'])
}

/**
 * The settings that a runbook inherits from a running world. One that defines its own regions inherits at most the pattern.
 * @throws RunbookInvalid
 */
export async function inheritedTopology(nameOrPath: string, world: Topology): Promise<TopologySettings> {
  const document = await readDocument(nameOrPath)
  const defines = (key: string): boolean => document.hasIn(['topology', key])
  const pattern = defines('pattern') || defines('more-data-sets') ? {} : { pattern: world.pattern }
  const own = document.getIn(['topology', 'regions'], true)
  if (defines('regions')) return isSeq(own) && own.items.length > 1 ? pattern : {}
  const { regions, areas, witness, commit, 'more-data-sets': further } = world
  // Data sets are not inherited if the runbook defines its own, or uses async commit, which supports only one.
  const isOther = defines('more-data-sets') || document.getIn(['topology', 'commit']) === 'async'
  // Settings implied by the world's pattern are inherited only through the pattern.
  const implied = settingsImpliedByPattern(world)
  const backups = world.backups && !defines('backups') && !('backups' in implied) ? { backups: true } : {}
  const attachments = world.attachments && !defines('attachments') && !defines('app') ? { attachments: true } : {}
  const links = defines('links') ? {} : explicitLinks(world)
  const placed = (key: 'replicas' | 'stores') => (defines(key) ? {} : explicitPlacement(key, world))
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
  // Fewer than three voting sites support only async commit, so inherit the commit mode too.
  return regions.length < 3 && witness === null ? { ...sites, commit } : sites
}

/**
 * Loads several runbooks and returns the valid ones together with the problems of the others.
 * @param options `world` is the topology of a running world from which the runbooks inherit, if any
 */
export async function loadRunbooks(
  names: readonly string[],
  options: ValidateOptions & { readonly world?: Topology | null },
): Promise<{
  readonly valid: readonly LoadedRunbook[]
  readonly problems: readonly string[]
}> {
  const valid: LoadedRunbook[] = []
  const problems: string[] = []
  for (const name of names)
    try {
      const source = await readSource(name)
      const topology = options.world == null ? options.topology : await inheritedTopology(name, options.world)
      valid.push(parseSource(source, { ...options, topology }))
    } catch (error) {
      if (!(error instanceof RunbookInvalid)) throw error
      const own = names.length === 1 ? '' : `${toPrintable(name)}: `
      problems.push(...error.problems.map((each) => (/^--(set|topology)/.test(each) ? `${own}${each}` : each)))
    }
  return { valid, problems }
}

/**
 * @param file the file name to show in errors
 * @throws RunbookInvalid
 */
export function parseRunbook(file: string, text: string, options: ValidateOptions): Runbook {
  const lineCounter = new LineCounter()
  const document = readYaml(file, text, lineCounter)
  const used = referencedParameters(document)
  const changed = new Map([...applyTopology(document, options.topology ?? {}), ...applySettings(document, options.set)])
  const { problems: parameterProblems, templates } = substituteParameters(document, used)
  const root = applyTopologyDefaults(toPlain(document, file))
  const parsed = runbookShape.safeParse(root)
  const shapeProblems = withSiteProblems(root, parsed.success ? [] : problemsOf(runbookShape, root, parsed.error))
  const ownProblems =
    parsed.success && shapeProblems.length === 0 ? semanticProblems(parsed.data, options.canApprove) : shapeProblems
  // A value with an undeclared parameter would also fail the schema, so report only the parameter.
  const unfilled = new Set(parameterProblems.map((each) => formatPath(each.path)))
  const problems = [...parameterProblems, ...ownProblems.filter((each) => !unfilled.has(formatPath(each.path)))]
  if (parsed.success && problems.length === 0) return parsed.data
  // Locating a problem is linear in the file size, so truncate the list first.
  throw new RunbookInvalid(
    sortByLocation(document, problems.slice(0, maxReportedProblems)).map((problem) => {
      const where = placeOf(problem, file, document, lineCounter, changed)
      const template = templates.get(formatPath(problem.path))
      const from = template === undefined || unfilled.has(formatPath(problem.path)) ? '' : ` (from ${template})`
      return `${where}: ${formatProblem(problem)}${from}`
    }),
    problems.length - maxReportedProblems,
  )
}

/** Applies `--topology` to the document, and returns each changed path with that option's name. @throws RunbookInvalid */
function applyTopology(document: Document, stated: TopologySettings): readonly (readonly [string, string])[] {
  const block = document.get('topology', true)
  const own = isMap(block) ? block.get('regions', true) : undefined
  const [ours, theirs] = [isSeq(own) ? own.toJSON() : undefined, stated['regions']].map((each) => JSON.stringify(each))
  if (ours !== undefined && theirs !== undefined && ours !== theirs)
    throw new RunbookInvalid([
      `--topology: the runbook requires the regions ${ours}, but the topology has ${theirs}. Omit --topology or choose a matching one.`,
    ])
  if (Object.keys(stated).length > 0 && isMap(document.contents) && isScalar(block) && block.value === null)
    document.delete('topology')
  return Object.entries(stated).map(([key, value]) => {
    try {
      document.setIn(['topology', key], document.createNode(value))
    } catch {
      throw new RunbookInvalid(['--topology: cannot be applied because "topology" in the runbook is not a mapping'])
    }
    return [`topology.${key}`, '--topology']
  })
}

/** Applies `--set` values to the document, and returns the option that changed each path, for error messages. */
function applySettings(document: Document, settings: readonly string[]): ReadonlyMap<string, string> {
  const changed = new Map<string, string>()
  for (const setting of settings) {
    const shown = truncate(setting)
    if (setting.length > maxSettingLength)
      throw new RunbookInvalid([
        `--set ${shown}: expected at most ${maxSettingLength} characters, found ${setting.length}`,
      ])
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

/** @returns the formatted path of the changed value */
function applyOne(document: Document, path: Path, text: string, setting: string): string {
  // Both `name` and `parameters.name` set the parameter's value, even if it is declared as a mapping.
  const [name = '', ...rest] = path.length === 2 && path[0] === 'parameters' ? path.slice(1) : path
  const isParameter = rest.length === 0 && isDeclared(document, String(name))
  if (path.length === 1 && !isParameter && !Object.hasOwn(runbookShape.shape, name)) {
    const names = declaredNames(document).join(', ') || 'none is declared'
    throw new RunbookInvalid([
      `--set ${setting}: expected a parameter of the runbook (${names}) or a path such as topology.commit, found ${JSON.stringify(name)}${didYouMean(String(name), declaredNames(document))}`,
    ])
  }
  try {
    if (isParameter) setParameter(document, String(name), text)
    else {
      checkPath(document, path)
      document.setIn(path, parseValueOrText(text))
    }
  } catch (error) {
    const [reason = ''] = (error as Error).message.split('\n')
    throw new RunbookInvalid([
      reason.startsWith('expected')
        ? `--set ${setting}: ${reason}`
        : `--set ${setting}: cannot set this value: ${reason}`,
    ])
  }
  return isParameter ? `parameters.${String(name)}` : formatPath(path)
}

/** @throws RangeError if a list index is out of range or the path does not match the document's structure */
function checkPath(document: Document, path: Path): void {
  for (const [at, key] of path.entries()) {
    const parentPath = formatPath(path.slice(0, at))
    const node: unknown = document.getIn(path.slice(0, at), true)
    if (isSeq(node) && typeof key !== 'number')
      throw new RangeError(`expected a list index, such as ${parentPath}[0], found ${parentPath}.${key}`)
    if (isSeq(node) && Number(key) >= node.items.length)
      throw new RangeError(`expected an index below ${node.items.length} (the length of ${parentPath}), found [${key}]`)
    if (isMap(node) && typeof key === 'number')
      throw new RangeError(`expected a key of ${parentPath}, which is not a list, found [${key}]`)
    if (isScalar(node) && node.value !== null)
      throw new RangeError(
        `expected the path to end at ${parentPath}, which is a single value, found ${formatPath(path)}`,
      )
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
    const setting = changed.get(formatPath(path.slice(0, length)))
    if (setting !== undefined) return setting
  }
  // A setting also creates any missing parent keys, so it may be the source of an unknown key.
  const text = formatPath(path)
  const maker = atKey ? [...changed.keys()].find((each) => each.startsWith(`${text}.`)) : undefined
  if (maker !== undefined) return changed.get(maker) ?? ''
  return formatLocation(file, document, lineCounter, { path, atKey })
}

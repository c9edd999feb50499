// Loads and validates runbooks, reporting every problem with its file, line and column.
import { basename, dirname, relative } from 'node:path'
import { type Document, isMap, isScalar, isSeq, LineCounter } from 'yaml'
import { z } from 'zod'
import { describeStack } from '#extensions/registry.ts'
import { loadAreasOf } from '#schema/topology/layout.ts'
import { toPrintable, truncate } from '#schema/names.ts'
import type { RunbookAdvice } from '#schema/runbook/runbook-advice.ts'
import { objectives, stepsShape, type Runbook, runbookDefaultsShape, runbookFile } from '#schema/runbook/runbook.ts'
import { type Topology, type TopologySettings, withoutPlacement } from '#schema/topology/topology.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { memoize } from '#util/memoize.ts'
import type { FaultSpec } from '#schema/faults/faults.ts'
import { faultSchema } from '#chaos/fault-schema.ts'
import { allLeaves, isInRecoveryPlan, formatPath, type Path } from '#schema/runbook/runbook-steps.ts'
import { checkout } from '#world/host/checkout.ts'
import type { Problem } from '#schema/problem.ts'
import { semanticProblems } from '../checks/semantics.ts'
import { checkPath } from '../files/check-path.ts'
import { formatLocation, sortByLocation } from '../files/locations.ts'
import { formatProblem, maxReportedProblems, problemsOf, problemText, RunbookInvalid } from '../files/problems.ts'
import { parseNodeOrText, valueOfNode } from '../files/option-value.ts'
import { isMapping, readText, readYaml, toPlain } from '../files/read-yaml.ts'
import { checkWith, chooseReadings, otherReadingOf } from '../files/scalars.ts'
import { withSiteProblems } from '../topology/site-names.ts'
import { capabilityProblems } from '../checks/capabilities.ts'
import { overrideSteering } from '../topology/steering-setting.ts'
import {
  checkedDraft,
  configurableStacks,
  fileOfTopology,
  inheritSettings,
  isWholeTopology,
  schemaFor,
  selectedStack,
  withoutRunbookDefaults,
  withOverrides,
  withResolvedLinks,
  wrongStackProblems,
} from '../topology/topology-file.ts'
import { overrideLink, setsTopology } from '../topology/topology-overrides.ts'
import { refuseOtherFile } from '../files/file-kind.ts'
import type { SourceFile } from '../files/source-file.ts'
import {
  declaredNames,
  expansionProblem,
  parametersBehind,
  referencedParameters,
  setParameter,
  substituteParameters,
} from './parameters.ts'
import { expandBuiltInCases, parametersOfCases } from '../cases/drill-cases.ts'
import { findObstacleToRest, withCaseAtRest } from './case-at-rest.ts'
import { type CaseSelection, selectCases } from './cases.ts'
import { completeRunbook, completionProblems } from './complete.ts'
import { refuseOtherStacks, selectStack } from './stack-variants.ts'
import { expandEachTarget } from './each-target.ts'
import { isShippedRunbook, locate, type LocatedRunbook } from './named-runbooks.ts'
import { addRecoveryPlan } from './recovery-plan.ts'
import { applyDrill, describeInDrill, readTopologyFile, withCasesOf } from './chosen-drills.ts'
import { findAddedSettings, findImpliedSetting, fitsAnyTopology } from './implied-settings.ts'
import { LimitOrigins } from './limit-origins.ts'
import type { LimitContext } from './objectives.ts'

export interface ValidateOptions {
  /** Settings from `--topology`. They override the runbook, and `--set` overrides them. */
  readonly topology?: TopologySettings | undefined
  /** `--set parameter=value` or `--set path=value`, in order. */
  readonly set: readonly string[]
  /** The value of `--rate`. It is also in `set`, and is repeated so that errors name `--rate`, not `load.rate`. */
  readonly rate?: number | undefined
  /** False: a `manual` step is refused (no terminal, and no `--skip-manual`). */
  readonly canApprove: boolean
  /** `--allow-exec`: permit commands on the host, and requests that can change an external system. */
  readonly allowExec?: boolean | undefined
  /** `--skip-failback`. */
  readonly skipFailback?: boolean | undefined
  /** Use the generated recovery plan, even if the project has saved its own. */
  readonly ignoresSavedPlan?: boolean | undefined
  /** The cases to run. Default: all. */
  readonly selection?: CaseSelection | undefined
  /** The command that generated the runbook. */
  readonly generatedBy?: string
  /** If set, the topology's objectives apply only if the runbook has them too. The value is the reason to report. */
  readonly exemption?: string
  /** The trait of this name. A person enters the steps one at a time, so errors cannot name a line of a file. */
  readonly hasUnplannedSteps?: true
}

/** Limits the cost of resolving a path, which is quadratic in its length. */
const maxSettingLength = 5000

export interface LoadedRunbook {
  /** The file name without its extension, sanitized for printing but not for use in paths. */
  readonly name: string
  /** The file's name, sanitized for printing. For one of a topology's `drills`, it is the drill's label. */
  readonly file: string
  /** Whether the runbook was requested by its name, not by a path. */
  readonly isNamed?: boolean | undefined
  readonly runbook: Runbook
  /** Kept apart from the runbook, so that editing it changes neither a drill's record nor an experiment's identity. */
  readonly advice?: RunbookAdvice | undefined
  /** The `file:line:column` of each step, by its path. Absent for a generated runbook. */
  readonly locations?: Readonly<Record<string, string>>
}

/**
 * @param nameOrPath the name of a project's or built-in runbook (`region-loss`), or a path to a YAML file
 * @throws RunbookInvalid
 */
export async function loadRunbook(nameOrPath: string, options: ValidateOptions): Promise<LoadedRunbook> {
  return parseSource(await readSource(nameOrPath, fileOfTopology(options.topology)), options)
}

/** Loads a built-in runbook that has no file. @throws RunbookInvalid */
export async function loadBuiltInContent(
  name: string,
  content: object,
  options: ValidateOptions,
): Promise<LoadedRunbook> {
  const topologySource = await readTopologyFile(fileOfTopology(options.topology))
  const source = { file: name, shown: name, text: JSON.stringify(content), isShipped: true, topologySource }
  return { name, file: name, runbook: (await parseSource(source, options)).runbook }
}

interface Source extends LocatedRunbook {
  /** The file name to show in errors. */
  readonly shown: string
  readonly text: string
  readonly isShipped?: boolean
  /** The topology file, so that an error in one of its limits can name the line. */
  readonly topologySource?: SourceFile | undefined
  /** A prefix for errors in command-line options. If several runbooks are loaded, it names the one concerned. */
  readonly optionPrefix?: string
}

async function readSource(nameOrPath: string, topologyFile: string | undefined): Promise<Source> {
  const located = await locate(nameOrPath, topologyFile)
  const { file } = located
  const isShipped = isShippedRunbook(file)
  const shown = toPrintable(isShipped ? relative(checkout, file) : file)
  return {
    ...located,
    shown,
    isShipped,
    text: await readText(file),
    topologySource: await readTopologyFile(topologyFile),
  }
}

async function parseSource(source: Source, options: ValidateOptions): Promise<LoadedRunbook> {
  const { file, isNamed, drill } = source
  const name = drill?.name ?? (toPrintable(basename(file).replace(/\.ya?ml$/, '')) || 'runbook')
  let { topology, set } = options
  if (isWholeTopology(topology)) {
    set = [...findAddedSettings(readYaml(source.shown, source.text, new LineCounter()), topology), ...set]
    topology = await withOverrides(topology, set.filter(setsTopology))
    set = set.filter((option) => !setsTopology(option))
  }
  const parsed = parseWithLocations(source, { ...options, topology, set }, options.topology)
  const implied = findImpliedSetting(parsed.runbook)
  if (implied !== undefined) return parseSource(source, { ...options, set: [...options.set, `topology.${implied}`] })
  const chosen = withCasesOf(drill, options.hasUnplannedSteps ? parsed.runbook : withCaseAtRest(parsed.runbook))
  const runbook = selectCases(chosen, options.selection ?? {}, name)
  return { name, file: drill?.label ?? toPrintable(file), isNamed, ...parsed, runbook }
}

/**
 * The settings that a runbook inherits from a running world; none if it names another stack.
 * @throws RunbookInvalid
 */
export async function inheritedTopology(nameOrPath: string, world: Topology): Promise<TopologySettings> {
  const { shown, text } = await readSource(nameOrPath, world.file)
  const document = readYaml(shown, text, new LineCounter())
  if ((document.getIn(['topology', 'stack']) ?? world.stack) !== world.stack) return {}
  selectStack(document, world.stack)
  const block = document.get('topology', true)
  return inheritSettings(isMap(block) ? block.toJS(document) : {}, world)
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
      const optionPrefix = names.length === 1 ? '' : `${toPrintable(name)}: `
      const source = { ...(await readSource(name, fileOfTopology(options.world ?? options.topology))), optionPrefix }
      const topology = options.world == null ? options.topology : await inheritedTopology(name, options.world)
      valid.push(await parseSource(source, { ...options, topology }))
    } catch (error) {
      if (!(error instanceof RunbookInvalid)) throw error
      problems.push(...error.problems)
    }
  return { valid, problems: [...new Set(problems)] }
}

/**
 * @param file the file name to show in errors
 * @throws RunbookInvalid
 */
export function parseRunbook(file: string, text: string, options: ValidateOptions): Runbook {
  return parseWithLocations({ file, shown: file, text }, options).runbook
}

/** @param original `options.topology` before any `--set` was applied to it */
function parseWithLocations(
  { shown: file, text, isShipped = false, optionPrefix = '', drill, topologySource }: Source,
  options: ValidateOptions,
  original = options.topology,
): Pick<LoadedRunbook, 'runbook' | 'advice' | 'locations'> {
  const lineCounter = new LineCounter()
  const document = readYaml(file, text, lineCounter)
  refuseOtherFile(file, document, 'runbook')
  const { topology = {} } = options
  const whole = isWholeTopology(topology) ? withoutPlacement(topology) : null
  const locateInPlan = addRecoveryPlan(document, whole, options)
  const locateInFile = (problem: Problem): string =>
    locateInPlan(problem) ?? formatLocation(file, document, lineCounter, problem)
  const used = referencedParameters(document).union(parametersOfCases(document))
  const set = options.set.map((option) => option.replace(/^environment\./, 'topology.$&'))
  const overridden = options.set.findLast((assignment) => assignment.startsWith('topology.stack='))?.split('=')[1]
  const stack = overridden ?? topology['stack'] ?? document.getIn(['topology', 'stack'])
  const stackProblems = selectStack(document, selectedStack({ stack }), isShipped)
  refuseOtherStacks(set, selectedStack({ stack }))
  const origins = new LimitOrigins(document, { ...options, file, isShipped }, whole)
  if (isWholeTopology(original)) origins.noteTopologyBefore(original)
  const settings = whole === null ? withoutRunbookDefaults(topology) : {}
  if (drill !== undefined) applyDrill(document, drill, origins)
  const changed = applyOptions(document, settings, set, optionPrefix, origins)
  if (options.rate !== undefined) changed.set('load.rate', `${optionPrefix}--rate ${options.rate}`)
  const placeOf = (problem: Problem, inherited: ReadonlyMap<string, string> = new Map()): string =>
    optionBehind(problem, inherited) ?? optionBehind(problem, changed) ?? locateInFile(problem)
  const fatal = expandBuiltInCases(document, whole) ?? expandEachTarget(document, whole) ?? expansionProblem(document)
  if (fatal !== null) throw new RunbookInvalid([`${placeOf(fatal)}: ${formatProblem(fatal)}`])
  const { problems: parameterProblems, templates, skipped } = substituteParameters(document, used)
  const {
    runbook,
    advice,
    problems: ownProblems,
    pathInFile,
    topologySources,
  }: CheckedRunbook = stackProblems.length > 0
    ? { runbook: null, problems: stackProblems }
    : checkRunbook(document, file, whole, options, origins.context(templates))
  // A value with an undeclared parameter would also fail the schema, so report only the parameter.
  const unfilled = new Set([...skipped, ...parameterProblems.map((problem) => formatPath(problem.path))])
  const problems = [...parameterProblems, ...ownProblems.filter((problem) => !unfilled.has(formatPath(problem.path)))]
  if (runbook !== null && problems.length === 0) {
    const locations = allLeaves(runbook).map(
      ({ at, path }) => [at, locateInFile({ path: pathInFile?.(path) ?? path, message: '' })] as const,
    )
    return { runbook, advice, locations: Object.fromEntries(locations) }
  }
  // Locating a problem is linear in the file size, so truncate the list first.
  throw new RunbookInvalid(
    sortByLocation(document, problems.slice(0, maxReportedProblems)).map((problem) => {
      if (options.hasUnplannedSteps && problem.path[0] === 'method')
        return formatProblem({ ...problem, path: problem.path.slice(2) })
      const template = templates.get(formatPath(problem.path))
      const isAtOption = optionBehind(problem, changed) !== undefined
      const [parameterOption] = parametersBehind(problem, template).flatMap(
        (name) => changed.get(`parameters.${name}`) ?? [],
      )
      if (parameterOption !== undefined && !isAtOption) return `${parameterOption}: ${problemText(problem)}`
      const from =
        template === undefined || unfilled.has(formatPath(problem.path)) ? '' : ` (from ${truncate(template)})`
      const line = `${placeOf(problem, topologySources)}: ${formatProblem(problem)}${from}`
      const stater = optionBehind(problem, topologySources ?? new Map())
      if (stater !== undefined) return stater === '--set' ? line : (topologySource?.describe(problem) ?? line)
      return drill === undefined || isAtOption || isInRecoveryPlan(problem)
        ? line
        : describeInDrill(drill, problem, template, line)
    }),
    problems.length - maxReportedProblems,
  )
}

const alreadyChecked = z.custom<Topology>()
const statedDefaults = z.object(runbookDefaultsShape)

interface CheckedRunbook {
  readonly runbook: Runbook | null
  readonly advice?: RunbookAdvice | undefined
  readonly problems: readonly Problem[]
  readonly pathInFile?: (path: Path) => Path
  readonly topologySources?: ReadonlyMap<string, string>
}

const runbookSchemaFor = memoize((fault: z.ZodType<FaultSpec>) =>
  memoize((topology: z.ZodType<Topology>) => runbookFile.extend({ topology, ...stepsShape(fault) })),
)

/** Stops at the first stage that finds a problem. @param whole null if the runbook's `topology` block applies */
function checkRunbook(
  document: Document,
  file: string,
  whole: Topology | null,
  options: ValidateOptions,
  limits: LimitContext,
): CheckedRunbook {
  const plain = toPlain(document, file)
  const blocks = isMapping(plain) ? plain : {}
  if (whole !== null && 'topology' in blocks && !fitsAnyTopology(blocks['topology'])) {
    const stack = configurableStacks().size > 0 ? selectedStack(blocks['topology']) : 'default'
    const message = `this block configures the ${stack} stack, but the topology is a ${whole.stack} stack. Use --topology standard, or move the block to stacks.${stack}.topology.`
    return { runbook: null, problems: [{ path: ['topology'], message, atKey: true }] }
  }
  const misplaced = whole === null ? wrongStackProblems(blocks['topology']) : []
  if (misplaced.length > 0)
    return {
      runbook: null,
      problems: misplaced.map((problem) => ({ ...problem, path: ['topology', ...problem.path] })),
    }
  const topologySchema = whole === null ? schemaFor(blocks['topology']) : alreadyChecked
  const draft =
    whole === null ? checkedDraft(blocks['topology'], dirname(file)) : { settings: {}, topology: whole, problems: [] }
  const stated = statedDefaults.parse(whole === null ? { ...options.topology } : {})
  if (draft !== null) {
    blocks['topology'] = draft.settings
    const { defaults } = describeStack(draft.topology)
    const timeout = `${stated.timeout ?? defaults.timeout}ms`
    if (isMapping(blocks['load'])) blocks['load'] = { from: loadAreasOf(draft.topology), timeout, ...blocks['load'] }
  }
  const shape = runbookSchemaFor(faultSchema())(topologySchema)
  const data = chooseReadings(plain, otherReadingOf(document.contents), checkWith(shape))
  const parsed = shape.safeParse(data)
  const malformed = withSiteProblems(draft, data, parsed.success ? [] : problemsOf(shape, data))
  if (!parsed.success || malformed.length > 0) return { runbook: null, problems: malformed }
  const topology = whole ?? withResolvedLinks(parsed.data.topology, draft)
  const incomplete = completionProblems(parsed.data, topology)
  if (incomplete.length > 0) return { runbook: null, problems: incomplete }
  const completed = completeRunbook(parsed.data, topology, stated, { ...limits, skipFailback: options.skipFailback })
  const { runbook, pathInFile } = completed
  const unsupported = [...completed.problems, ...capabilityProblems(runbook, options)]
  const obstacle = runbook['at-rest'] ? findObstacleToRest(runbook) : undefined
  if (obstacle !== undefined) unsupported.push({ path: ['at-rest'], message: `${obstacle}. Remove this key.` })
  const problems = unsupported.length > 0 ? unsupported : semanticProblems(runbook, options)
  return {
    ...completed,
    advice: parsed.data.advice,
    problems: problems.map((problem) => ({ ...problem, path: pathInFile(problem.path) })),
  }
}

/** Returns the option that changed each path. @throws RunbookInvalid */
function applyOptions(
  document: Document,
  topology: TopologySettings,
  set: readonly string[],
  prefix: string,
  origins: LimitOrigins,
): Map<string, string> {
  try {
    const changes = [...applyTopology(document, topology), ...applySettings(document, set, origins)]
    return new Map(changes.map(([path, option]) => [path, prefix + option]))
  } catch (error) {
    if (!(error instanceof RunbookInvalid)) throw error
    throw new RunbookInvalid(error.problems.map((problem) => prefix + problem))
  }
}

/** Applies `--topology` to the document, and returns each changed path with that option's name. @throws RunbookInvalid */
function applyTopology(document: Document, stated: TopologySettings): readonly (readonly [string, string])[] {
  const block = document.get('topology', true)
  const own = isMap(block) ? block.get('regions', true) : undefined
  const [ours, theirs] = [isSeq(own) ? own.toJSON() : undefined, stated['regions']].map((regions) =>
    JSON.stringify(regions),
  )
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
function applySettings(
  document: Document,
  settings: readonly string[],
  origins: LimitOrigins,
): ReadonlyMap<string, string> {
  const changed = new Map<string, string>()
  for (const setting of settings) {
    const shown = truncate(setting)
    if (setting.length > maxSettingLength)
      throw new RunbookInvalid([
        `--set ${shown}: expected at most ${maxSettingLength} characters, found ${setting.length}`,
      ])
    const match = /^([\w-]+(?:\.[\w-]+(?: <?-> [\w-]+)?|\[\d+\])*)=(.*)$/s.exec(setting)
    if (match === null)
      throw new RunbookInvalid([
        `--set: expected path=value such as topology.links=20ms or method[0].hold=5s, found ${JSON.stringify(shown)}`,
      ])
    const keys = [...(match[1] ?? '').matchAll(/\[(\d+)\]|[\w-]+(?: <?-> [\w-]+)?/g)]
    const path = keys.map(([key, index]) => (index === undefined ? key : Number(index)))
    const changedPath = applyOne(document, path, match[2] ?? '', shown)
    changed.set(changedPath, `--set ${shown}`)
    origins.noteSetting(changedPath)
  }
  return changed
}

/** @returns the formatted path of the changed value */
function applyOne(document: Document, path: Path, text: string, setting: string): string {
  // Both `name` and `parameters.name` set the parameter's value, even if it is declared as a mapping.
  const [name = '', ...rest] = path.length === 2 && path[0] === 'parameters' ? path.slice(1) : path
  const isParameter = rest.length === 0 && declaredNames(document).includes(String(name))
  if (!isParameter && !Object.hasOwn(runbookFile.shape, path[0]!))
    throw new RunbookInvalid([`--set ${setting}: ${describeUnknownSetting(document, path)}`])
  const value = parseNodeOrText(text)
  try {
    if (isParameter) setParameter(document, String(name), text)
    else if (name === 'topology' && rest[0] === 'steering') return setSteering(document, path, valueOfNode(value))
    else if (name === 'topology' && rest[0] === 'links' && rest.length === 2) {
      const node = document.getIn(['topology', 'links'])
      const links = overrideLink(isMap(node) ? node.toJS(document) : node, String(rest[1]), valueOfNode(value))
      document.setIn(['topology', 'links'], document.createNode(links))
    } else {
      checkPath(document, path)
      document.setIn(path, value)
    }
  } catch (error) {
    const [reason = ''] = (error as Error).message.split('\n')
    throw new RunbookInvalid([
      error instanceof RangeError
        ? `--set ${setting}: ${reason}`
        : `--set ${setting}: cannot set this value: ${reason}`,
    ])
  }
  return isParameter ? `parameters.${String(name)}` : formatPath(path)
}

function describeUnknownSetting(document: Document, path: Path): string {
  const name = String(path[0])
  const parameters = declaredNames(document)
  const problem = `the runbook has no key or parameter "${name}"`
  if (Object.hasOwn(objectives.shape, name)) return `${problem}. For the objective, use --set objectives.${name}=LIMIT.`
  const hint = didYouMean(name, [...parameters, ...Object.keys(runbookFile.shape)])
  const listed = parameters.length > 0 && path.length === 1 ? ` Its parameters are ${parameters.join(', ')}.` : ''
  const remedy = hint === '' ? ` If it is a key of the topology, use --set topology.${formatPath(path)}=VALUE.` : ''
  return `${problem}${hint}.${listed}${remedy}`
}

/** Unlike other settings, `steering` can be a mode's name or a mapping. @returns the path of the changed value */
function setSteering(document: Document, path: Path, value: unknown): string {
  const [root, below] = [path.slice(0, 2), path.slice(2)]
  const node = document.getIn(root)
  const isMode = (below[0] ?? 'mode') === 'mode'
  checkPath(document, isMap(node) ? path : root)
  // Editing a mapping in place keeps the line numbers of its other keys.
  if (isMap(node) && !isMode) document.setIn(path, value)
  else
    document.setIn(root, document.createNode(overrideSteering(isMap(node) ? node.toJS(document) : node, below, value)))
  return formatPath(isMode ? root : path)
}

function optionBehind({ path, atKey }: Problem, changed: ReadonlyMap<string, string>): string | undefined {
  for (let length = path.length; length > 0; length -= 1) {
    const setting = changed.get(formatPath(path.slice(0, length)))
    if (setting !== undefined) return setting
  }
  // A setting also creates any missing parent keys, so it may be the source of an unknown key.
  const text = formatPath(path)
  const maker = atKey ? [...changed.keys()].find((key) => key.startsWith(`${text}.`)) : undefined
  return maker && changed.get(maker)
}

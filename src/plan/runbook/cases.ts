// Splits a runbook into its cases, and selects among them. After loading, a runbook's `method` has the steps of all its
// cases, in order.
import type { ProviderChoice } from '#schema/faults/database-failover.ts'
import { allLeaves, formatPath, type LeafStep, type Path } from '#schema/runbook/runbook-steps.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { findInapplicable } from '../checks/applicability.ts'
import { RunbookInvalid } from '../files/problems.ts'
import { withoutLoad } from './case-at-rest.ts'
import { blocksOf, byDefault, statementsIn } from './limits.ts'

export interface RunbookCase {
  readonly name: string
  readonly isSelected: boolean
  readonly isNamed: boolean | undefined
  readonly provider: ProviderChoice | undefined
  /** The reason why the stack cannot run the case. */
  readonly skipped: string | undefined
  /** A runbook with only this case's steps, and the objectives that they exercise. */
  readonly runbook: Runbook
  /** Maps a path in `runbook` to the same place in the whole runbook. */
  readonly pathInWhole: (path: Path) => Path
}

const faultIdsIn = (leaves: readonly LeafStep[]): readonly string[] =>
  leaves.flatMap(({ step }) => step.fault?.id ?? step.exec?.['loses-host'] ?? [])

/** Empty if the runbook has no cases. */
export function casesOf({ cases = [], ...whole }: Runbook): readonly RunbookCase[] {
  return cases.map(({ firstStep, stepCount, isSelected, isNamed, provider, skipped, ...labels }) => {
    const { name, kind, services, accepts, isAtRest } = labels
    const own: Runbook = { ...whole, method: whole.method.slice(firstStep, firstStep + stepCount) }
    const others: Runbook = { ...whole, method: whole.method.toSpliced(firstStep, stepCount) }
    const otherFaults = new Set(faultIdsIn(allLeaves(others))).difference(new Set(faultIdsIn(allLeaves(own))))
    const rollback = whole.rollback.map((step) =>
      otherFaults.has(step.heal ?? '') ? { ...step, skipped: 'it belongs to another case' } : step,
    )
    const pathInWhole = (path: Path): Path =>
      path[0] === 'method' && path.length > 1 ? path.with(1, Number(path[1]) + firstStep) : path
    const runbook = withExercisedObjectives({ ...own, rollback, case: { name, kind, services, accepts } })
    const adapted = isAtRest ? withoutLoad({ ...runbook, case: { name, isAtRest } }) : runbook
    return { name, isSelected, isNamed, provider, skipped, runbook: adapted, pathInWhole }
  })
}

function withExercisedObjectives(runbook: Runbook): Runbook {
  const inapplicable = findInapplicable(runbook)
  const exercised = statementsIn({ objectives: runbook.objectives }, byDefault).filter(({ path }) =>
    inapplicable.every((other) => other.path.some((key, index) => key !== path[index])),
  )
  const objectiveSources = runbook.objectiveSources?.map((source) => {
    const found = inapplicable.find(({ path }) => path.at(-1) === source.name)
    if (found === undefined || source.status !== 'applied') return source
    return { ...source, status: 'not-applicable' as const, reason: `it ${found.reason}` }
  })
  return { ...runbook, objectives: blocksOf(exercised).objectives ?? {}, objectiveSources }
}

export const willRun = ({ isSelected, skipped }: { isSelected: boolean; skipped?: string | undefined }): boolean =>
  isSelected && skipped === undefined

/** The runbook of each case, or the runbook itself if it has no cases. */
export function runbooksToRun(runbook: Runbook): readonly Runbook[] {
  if (runbook.cases === undefined) return [runbook]
  return casesOf(runbook)
    .filter(willRun)
    .map((runbookCase) => runbookCase.runbook)
}

/** @param locations the `file:line:column` of each step of the whole runbook, by its path */
export function locationsInCase({ runbook, pathInWhole }: RunbookCase, locations: Readonly<Record<string, string>>) {
  return Object.fromEntries(allLeaves(runbook).map(({ at, path }) => [at, locations[formatPath(pathInWhole(path))]!]))
}

export const caseNamesOf = ({ cases = [] }: Runbook): readonly string[] => cases.map(({ name }) => name)

/** The `--case` and `--service` options. If both are given, a case must match both. */
export interface CaseSelection {
  /** The names of cases, or of their kinds. */
  readonly case?: readonly string[] | undefined
  readonly service?: readonly string[] | undefined
}

type CaseLabels = NonNullable<Runbook['case']>

export const isNarrowed = (selection: CaseSelection): boolean => (selection.case ?? selection.service) !== undefined

export function matchesSelection({ name, kind, services = [] }: CaseLabels, selection: CaseSelection): boolean {
  const isNamed = selection.case?.some((wanted) => wanted === name || wanted === kind) ?? true
  return isNamed && (selection.service?.some((wanted) => services.includes(wanted)) ?? true)
}

function requireKnown(
  noun: string,
  names: readonly string[] | undefined,
  known: readonly string[],
  choices: string,
): void {
  const unknown = names?.find((name) => !known.includes(name))
  if (unknown === undefined) return
  throw new RunbookInvalid([`unknown ${noun} ${JSON.stringify(unknown)}${didYouMean(unknown, known)}. ${choices}.`])
}

/** @throws RunbookInvalid if a name is unknown, or no case is left */
export function requireMatch(cases: readonly CaseLabels[], selection: CaseSelection, runbooks: string): void {
  if (cases.length === 0)
    throw new RunbookInvalid([
      `there are no cases in ${runbooks}, so none can be selected. Name a runbook that has cases.`,
    ])
  const kinds = [...new Set(cases.map(({ name, kind }) => kind ?? name))]
  const services = [...new Set(cases.flatMap((runbookCase) => runbookCase.services ?? []))]
  const example = cases.find(({ kind }) => kind !== undefined)?.name
  let choices = `The cases of ${runbooks} are: ${kinds.join(', ')}`
  if (example !== undefined) choices += `. A full name, such as ${example}, selects only one`
  requireKnown('case', selection.case, [...kinds, ...cases.map(({ name }) => name)], choices)
  const tested = services.length === 0 ? 'name no service' : `test ${services.join(', ')}`
  requireKnown('service', selection.service, services, `The cases of ${runbooks} ${tested}`)
  if (!cases.some((runbookCase) => matchesSelection(runbookCase, selection)))
    throw new RunbookInvalid([`no case of ${runbooks} matches both --case and --service. To list them, use --dry-run.`])
}

/**
 * Applies `--case` and `--service`. `--case` replaces any earlier selection of cases, whereas `--service` without
 * `--case` only narrows that selection.
 * @param runbookName for error messages
 * @throws RunbookInvalid if a name is unknown, or the stack can run none of the cases that it selects
 */
export function selectCases(runbook: Runbook, selection: CaseSelection, runbookName: string): Runbook {
  if (!isNarrowed(selection)) return runbook
  requireMatch(runbook.cases ?? [], selection, runbookName)
  const cases = runbook.cases!.map((runbookCase) => {
    const isCandidate = selection.case !== undefined || runbookCase.isSelected
    const isSelected = isCandidate && matchesSelection(runbookCase, selection)
    const needsName = runbook.cases![0]!.isAtRest === true
    return needsName ? { ...runbookCase, isSelected, isNamed: isSelected } : { ...runbookCase, isSelected }
  })
  const selected = cases.filter(({ isSelected }) => isSelected)
  if (selected.length === 0) throw new RunbookInvalid([`no case of ${runbookName} is selected. Name one with --case.`])
  const groups = selection.case?.map((name) =>
    selected.filter((runbookCase) => matchesSelection(runbookCase, { case: [name] })),
  )
  const impossible = new Set((groups ?? [selected]).filter((group) => !group.some(willRun)).flat())
  if (impossible.size === 0) return { ...runbook, cases }
  throw new RunbookInvalid(
    [...impossible].map(({ name, skipped }) => `the case ${name} of ${runbookName} cannot run: ${skipped}.`),
  )
}

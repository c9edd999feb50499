// The cases of a runbook. A complete runbook's method has the steps of all of them, in order.
import type { ProviderChoice } from '#schema/faults/database-failover.ts'
import { allLeaves, formatPath, type LeafStep, type Path } from '#schema/runbook/runbook-steps.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { findInapplicable } from '../checks/applicability.ts'
import { RunbookInvalid } from '../files/problems.ts'
import { blocksOf, byDefault, statementsIn } from './limits.ts'

export interface RunbookCase {
  readonly name: string
  readonly isSelected: boolean
  readonly provider: ProviderChoice | undefined
  /** The reason why the stack cannot run it. */
  readonly skipped: string | undefined
  /** Has only this case's steps, and the objectives that they exercise. */
  readonly runbook: Runbook
  /** Maps a path in `runbook` to the same place in the whole runbook. */
  readonly pathInWhole: (path: Path) => Path
}

const faultIdsIn = (leaves: readonly LeafStep[]): readonly string[] =>
  leaves.flatMap(({ step }) => step.fault?.id ?? step.exec?.['loses-host'] ?? [])

/** Empty if the runbook has no cases. */
export function casesOf({ cases = [], ...whole }: Runbook): readonly RunbookCase[] {
  if (whole.map) whole.map = { ...whole.map, firstCase: cases.find(willRun)?.name }
  return cases.map(({ name, firstStep, stepCount, isSelected, provider, skipped }) => {
    const own: Runbook = { ...whole, method: whole.method.slice(firstStep, firstStep + stepCount) }
    const others: Runbook = { ...whole, method: whole.method.toSpliced(firstStep, stepCount) }
    const otherFaults = new Set(faultIdsIn(allLeaves(others))).difference(new Set(faultIdsIn(allLeaves(own))))
    const rollback = whole.rollback.map((step) => {
      const isOfOtherCase = otherFaults.has(step.heal ?? '') || (step.case ?? name) !== name
      return isOfOtherCase ? { ...step, skipped: 'it belongs to another case' } : step
    })
    const pathInWhole = (path: Path): Path =>
      path[0] === 'method' && path.length > 1 ? path.with(1, Number(path[1]) + firstStep) : path
    const runbook = withExercisedObjectives({ ...own, rollback, case: { name } })
    return { name, isSelected, provider, skipped, runbook, pathInWhole }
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

/** The runbook itself if it has no cases. */
export function runbooksToRun(runbook: Runbook): readonly Runbook[] {
  if (runbook.cases === undefined) return [runbook]
  return casesOf(runbook)
    .filter(willRun)
    .map((own) => own.runbook)
}

/** @param locations the `file:line:column` of each step of the whole runbook, by its path */
export function locationsInCase({ runbook, pathInWhole }: RunbookCase, locations: Readonly<Record<string, string>>) {
  return Object.fromEntries(allLeaves(runbook).map(({ at, path }) => [at, locations[formatPath(pathInWhole(path))]!]))
}

export const caseNamesOf = ({ cases = [] }: Runbook): readonly string[] => cases.map(({ name }) => name)

/** @throws RunbookInvalid if a name is not among `known` */
export function requireKnownCases(names: readonly string[], known: readonly string[], runbooks: string): void {
  const unknown = names.find((name) => !known.includes(name))
  if (unknown === undefined) return
  if (known.length === 0)
    throw new RunbookInvalid([
      `there are no cases in ${runbooks}, so none can be selected. Name a runbook that has cases.`,
    ])
  const hint = didYouMean(unknown, known)
  throw new RunbookInvalid([
    `unknown case ${JSON.stringify(unknown)}${hint}. The cases of ${runbooks} are: ${known.join(', ')}.`,
  ])
}

/**
 * Replaces any earlier selection.
 * @param runbookName for error messages
 * @throws RunbookInvalid if a name is unknown, or the stack cannot run one of these cases
 */
export function selectCases(runbook: Runbook, names: readonly string[], runbookName: string): Runbook {
  requireKnownCases(names, caseNamesOf(runbook), runbookName)
  const cases = (runbook.cases ?? []).map((own) => ({ ...own, isSelected: names.includes(own.name) }))
  const selected = cases.filter(({ isSelected }) => isSelected)
  const reasons = selected.flatMap(({ name, skipped }) =>
    skipped === undefined ? [] : `the case ${name} of ${runbookName} cannot run: ${skipped}.`,
  )
  if (selected.length > 0 && reasons.length === 0) return { ...runbook, cases }
  throw new RunbookInvalid(reasons.length > 0 ? reasons : [`no case of ${runbookName} is selected.`])
}

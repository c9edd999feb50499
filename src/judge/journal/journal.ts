// Computes a drill's journal as a pure function of its record: measure, apply the rules, diagnose.
import type { Diagnosis } from '#schema/journal/diagnosis.ts'
import { exitCodes, type Journal } from '#schema/journal/journal.ts'
import { currentVersion } from '#schema/migrations/index.ts'
import type { Analysis, AnalysisInput } from '../measure/analysis.ts'
import { buildHistory, type History } from '../measure/history/history.ts'
import { type Drill, measureHistory } from '../measure/measure.ts'
import { type DrillRecord, splitByDataSet } from '../measure/record.ts'
import { sortUpdates } from '../measure/workloads/read-paths.ts'
import { verdictOf } from '../rules/apply.ts'
import type { Rule } from '../rules/rule.ts'
import { type AddedRules, applyRules } from '../rules/table.ts'
import { withDataSets } from './data-sets.ts'
import { internalMetrics, journalMetrics, reportDetails } from './metrics.ts'
import { Reasons } from './reasons.ts'
import { type AddedResults, withFeatureKeys } from './results.ts'
import { stateReportOf } from './state.ts'
import { effectTables, queueTables } from './tables.ts'

/** The members of a stack and of the features that contribute to a journal. */
export interface JudgeExtensions extends AddedRules {
  readonly features?: readonly (AddedResults & { readonly rules?: readonly Rule[] })[]
  analyze?(input: AnalysisInput): Analysis
}

/** A function that diagnoses each incident. It runs after the verdict is reached, and so cannot change it. */
export type Diagnose = (drill: Drill) => readonly (Diagnosis | null)[]

export function computeJournal(record: DrillRecord, extensions: JudgeExtensions, diagnose: Diagnose): Journal {
  return journalOfHistories(splitByDataSet(record).map(buildHistory), extensions, diagnose)
}

/** @param histories one per data set */
export function journalOfHistories(
  histories: readonly History[],
  extensions: JudgeExtensions,
  diagnose: Diagnose,
): Journal {
  const [first, ...others] = histories.map((history) => {
    const drill = measureHistory(history, (input) => extensions.analyze?.(input) ?? {})
    const journal = journalOf(drill, extensions)
    for (const [index, diagnosis] of diagnose(drill).entries()) journal.incidents[index]!.diagnosis = diagnosis
    return withFeatureKeys(journal, extensions.features ?? [], (results, soFar) => results.measure?.(drill, soFar))
  })
  return withDataSets(first!, others)
}

function journalOf(drill: Drill, extensions: JudgeExtensions): Journal {
  const { context, analysis } = drill
  const { record } = context
  const rules = applyRules(drill, extensions)
  const verdict = verdictOf(rules)
  const reasons = new Reasons()
  const journal: Journal = {
    schemaVersion: currentVersion('journal'),
    verdict,
    exitCode: exitCodes[verdict],
    runbook: record.runbookName,
    seed: record.seed,
    world: record.world,
    dataSet: record.dataSet,
    rules,
    ...journalMetrics(drill, reasons),
    tables: [...queueTables(context), ...effectTables(context), ...(record.tables ?? []), ...(analysis.tables ?? [])],
    ...internalMetrics(analysis.metrics, reasons),
    unknown: reasons.unknown,
    unverified: reasons.unverified,
    atLeast: reasons.atLeast,
    ...reportDetails(drill, reasons),
    largestStoreBytes: record.evidence.largestStoreBytes ?? 0,
  }
  if (record.evidence.realBackupBytes !== undefined) journal.realBackupBytes = record.evidence.realBackupBytes
  if (context.tables !== undefined)
    journal.keyTables = {
      verified: context.tables.verified.map(({ name }) => name),
      unverified: context.tables.unverified,
    }
  if (context.tables?.unchecked.length) journal.uncheckedTables = context.tables.unchecked
  const { kept, lost } = sortUpdates(record)
  if (kept.length + lost.length > 0) journal.updateCount = kept.length
  const state = stateReportOf(drill)
  if (state !== undefined) journal.state = state
  return journal
}

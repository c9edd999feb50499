// Computes a drill's journal as a pure function of its record. Each stage has a folder here and a section in
// contributing/measuring.md.
import type { Diagnosis } from '#protocol/diagnosis.ts'
import type { Journal } from '#protocol/journal.ts'
import { buildHistory, type History } from './history/history.ts'
import { findIncidents } from './incidents/incidents.ts'
import { computeMetrics } from './metrics/metrics.ts'
import { type DrillRecord, splitByDataSet } from './record.ts'
import { addUncertainty, type DrillMetrics } from './uncertainty/uncertainty.ts'
import { reachVerdict } from './verdict/verdict.ts'
import type { AnalysisInput, Analyze } from './analysis.ts'
import { withDataSets } from './verdict/data-sets.ts'
import type { AnalyzedMetrics } from './verdict/journal.ts'

/** Returns an entry for each incident. It runs after the verdict is reached, and so cannot change it. */
export type Diagnose = (metrics: AnalyzedMetrics) => readonly (Diagnosis | null)[]

function analysisInput({ context, incidents, stores }: DrillMetrics): AnalysisInput {
  const { record, account, missing, acks, lostByCause, lostMarkers } = context
  return {
    topology: record.runbook.topology,
    record,
    operations: account.operations,
    missing,
    acks,
    losses: [...lostByCause].map(([cause, writes]) => ({ t0Ns: cause?.t0Ns ?? null, writes })),
    lossDoubt: Object.values(stores)[0]?.unknown ?? null,
    lostMarkers,
    incidents: incidents.map(({ cause, firstAck }) => ({
      id: cause.id,
      cause: cause.kind,
      t0Ns: cause.t0Ns,
      firstAck,
    })),
  }
}

export function measure(record: DrillRecord, analyze: Analyze, diagnose: Diagnose): Journal {
  return measureHistories(splitByDataSet(record).map(buildHistory), analyze, diagnose)
}

/** @param histories one per data set */
export function measureHistories(histories: readonly History[], analyze: Analyze, diagnose: Diagnose): Journal {
  const [first, ...others] = histories.map((history) => measureHistory(history, analyze, diagnose))
  return withDataSets(first!, others)
}

function measureHistory(history: History, analyze: Analyze, diagnose: Diagnose): Journal {
  const incidents = findIncidents(history)
  const plainMetrics = computeMetrics(incidents)
  const metrics = addUncertainty(plainMetrics)
  const analyzed = { ...metrics, analysis: analyze(analysisInput(metrics)) }
  const journal = reachVerdict(analyzed)
  for (const [index, diagnosis] of diagnose(analyzed).entries()) journal.incidents[index]!.diagnosis = diagnosis
  return journal
}

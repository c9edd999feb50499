// Computes a drill's journal as a pure function of its record. Each stage has a folder here and a section in
// docs/reference/measuring.md.
import type { Journal } from '#protocol/journal.ts'
import { buildHistory, type History } from './history/history.ts'
import { findIncidents } from './incidents/incidents.ts'
import { computeMetrics } from './metrics/metrics.ts'
import type { DrillRecord } from './record.ts'
import { addUncertainty } from './uncertainty/uncertainty.ts'
import { reachVerdict } from './verdict/verdict.ts'

export function measure(record: DrillRecord): Journal {
  return measureHistory(buildHistory(record))
}

export function measureHistory(history: History): Journal {
  const incidents = findIncidents(history)
  const plainMetrics = computeMetrics(incidents)
  const metrics = addUncertainty(plainMetrics)
  return reachVerdict(metrics)
}

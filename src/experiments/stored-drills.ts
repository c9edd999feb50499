// Presents drills that have already run as the result of an experiment.
import { sum } from '#util/distribution.ts'
import type { DrillGroup } from '#report/stored/find-drills.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { standardLayout } from '#schema/topology/layout.ts'
import { formatMs } from '#schema/values.ts'
import { measurementOf } from './conclusions.ts'
import { defaultColumns } from './definition.ts'
import { formatMeasurement, ranked, valueOf } from './measurement.ts'
import { type Result, type Run, runOf } from './result.ts'

const maxListed = 20

/** Names a drill's stack and sites. Only drills that agree in both have comparable results. */
function systemOf({ stack, topology: { regions, witness } }: Journal): string {
  const sites = (witness === null ? regions : [...regions, `witness ${witness}`]).join(', ')
  return sites === standardLayout.regions.join(', ') ? stack.label : `${stack.label} in ${sites}`
}

/**
 * Reports the mean RTO and lists the latest RTOs. If a drill ended before it had measured the end of its outage, the
 * part of the outage that it observed counts as a lower bound.
 */
function describeHistory(runs: readonly Run[]): readonly string[] {
  const rtos = runs.map((run) => measurementOf(run, 'rto'))
  const known = ranked(rtos)
  if (known.length === 0) return []
  const bound = known.every(({ status }) => status === 'measured') ? '' : 'at least '
  const latest = rtos.slice(-maxListed).map((rto) => formatMeasurement(rto, 'ms'))
  const mttr = `${bound}${formatMs(sum(known.map(valueOf)) / known.length)}`
  return [`MTTR ${mttr} (mean of ${known.length}). Latest RTOs, oldest first: ${latest.join(', ')}`]
}

/** Treats the drills of each group, runbook and system as one variant. */
export function resultOfDrills(groups: readonly DrillGroup[]): Result {
  const runbook = 'drills'
  const series = groups.flatMap(({ name, drills, changed }) => {
    const chronological = drills.toSorted((left, right) => Date.parse(left.startedAt) - Date.parse(right.startedAt))
    const variantOf = (journal: Journal): string =>
      `${name} (${journal.runbook === name ? '' : `${journal.runbook}, `}${systemOf(journal)})`
    return [...Map.groupBy(chronological, variantOf)].map(([variant, variantJournals]) => {
      const runs = variantJournals.map((journal) => runOf(journal))
      return { variant, runbook, notes: [...changed, ...describeHistory(runs)], planned: runs.length, runs }
    })
  })
  const notes = ['These drills did not alternate, and their settings may differ']
  const tables = [{ runbook, columns: defaultColumns }]
  return { title: 'Stored drills', startedAt: new Date().toISOString(), tables, notes, series }
}

// Presents the results of a shared workload, and the stack's own results, as tables for every report format.
import type { ResultTable } from '#protocol/consistency.ts'
import type { Journal } from '#protocol/journal.ts'
import { sinceMs } from '#protocol/nanoseconds.ts'
import { formatConvergence, formatLinearizability, formatTally } from '#harness/measure/verdict/consistency.ts'
import { formatMs } from '#protocol/values.ts'
import { renderTable } from '#runtime/text-table.ts'
import { clockOf } from './clock.ts'
import { tableLines } from './content.ts'
import { collapsibleTable, renderResultTable, section, tableSection } from './markup.ts'
import { steeringTables, summarizeSteering } from './steering.ts'

function metricsTable({ consistency }: Journal): ResultTable | null {
  if (consistency === undefined) return null
  const { counts, lostUpdates, staleAgeMs, convergence, linearizability, writes, reads, overwritten } = consistency
  const ages = Object.entries(staleAgeMs ?? {}).map(([name, ms]) => `${name} ${formatMs(ms)}`)
  const rows = [
    ...(linearizability ? [['linearizable', formatLinearizability(linearizability)]] : []),
    ...(convergence ? [['time to converge', formatConvergence(convergence)]] : []),
    ...Object.entries({ 'lost-updates': lostUpdates, ...counts }).map(([kind, tally]) => [kind, formatTally(tally)]),
    ...(staleAgeMs ? [['age of stale reads', ages.join(', ')]] : []),
  ]
  const note = `${reads} reads and ${writes} writes succeeded, and ${overwritten} writes were legitimately overwritten. anomalies.ndjson lists every anomaly.`
  return { title: 'Consistency', note, columns: ['metric', 'measured'], rows }
}

function timelines(journal: Journal): readonly (ResultTable & { readonly isFirstOfKind: boolean })[] {
  const { zero, zeroNs } = clockOf(journal)
  const originMs = sinceMs(zeroNs, journal.originNs ?? zeroNs)
  const time = (ms: number | null): string => (ms === null ? 'end' : `${((originMs + ms) / 1000).toFixed(3)} s`)
  return (journal.consistency?.examples ?? []).map(({ kind, key, summary, timeline }, index, all) => ({
    title: `${kind}: ${summary}`,
    note: `Key ${key}; times from ${zero}.`,
    columns: ['operation', 'by', 'sent', 'done'],
    rows: timeline.map(({ actor, text, sentMs, doneMs }) => [text, actor, time(sentMs), time(doneMs)]),
    isFirstOfKind: all[index - 1]?.kind !== kind,
  }))
}

/** The metrics, one example of each kind of anomaly, the stack's tables and the steering results. */
export function resultTables(journal: Journal): readonly ResultTable[] {
  return [
    metricsTable(journal) ?? [],
    timelines(journal).filter((each) => each.isFirstOfKind),
    journal.tables ?? [],
    steeringTables(journal),
  ].flat()
}

export function resultLines(journal: Journal): readonly string[] {
  const steering = summarizeSteering(journal).length > 0 ? journal.steering : undefined
  return resultTables({ ...journal, steering }).flatMap(tableLines)
}

/** A label and a text for each line of the tables that belong in the terminal summary. */
export function summarizeTables({ tables = [] }: Pick<Journal, 'tables'>): readonly (readonly [string, string])[] {
  return tables.flatMap(({ title, columns, rows, isInSummary }) => {
    const lines = isInSummary ? renderTable([columns, ...rows.map((row) => row.map(String))]).split('\n') : []
    return lines.map((line, index) => [index === 0 ? title : '', line] as const)
  })
}

export function summarizeConsistency({ consistency }: Journal): readonly string[] {
  if (consistency === undefined) return []
  const { lostUpdates, counts, linearizability } = consistency
  const found = Object.entries(counts).flatMap(([kind, { count }]) => (count === 0 ? [] : `${kind} ${count}`))
  const linearizable = linearizability ? [`linearizable ${linearizability.isLinearizable ?? 'unknown'}`] : []
  return [[...linearizable, `lost-updates ${formatTally(lostUpdates)}`, ...found].join('; ')]
}

export function renderResultSections(journal: Journal): readonly string[] {
  const metrics = metricsTable(journal)
  const page = journal.consistency?.linearizability?.visualization
  const link = page ? `<p><a href="${encodeURIComponent(page)}">Porcupine’s visualization of the history</a></p>` : ''
  const examples = timelines(journal).map((example) => collapsibleTable(example, example.isFirstOfKind))
  return [
    ...(metrics ? [section('consistency', metrics.title, link, renderResultTable(metrics), ...examples)] : []),
    ...(journal.tables ?? []).map((each, index) => tableSection(`table-${index}`, each)),
  ]
}

/** A suffix for the RPO, which does not count conflicts in a stack without a primary. */
export function conflictCaveat({ consistency, rpo }: Journal): string {
  const excluded = (consistency?.lostUpdates.count ?? 0) - (Object.values(rpo)[0]?.lostCount ?? Infinity)
  return excluded > 0 ? ` (excludes ${excluded} updates lost in conflicts)` : ''
}

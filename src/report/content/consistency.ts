// Presents the results of a shared workload, and the stack's own results, as tables for every report format.
import type { ResultTable } from '#schema/journal/consistency.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatConvergence, formatLinearizability, formatTally } from '#judge/measure/format.ts'
import { formatList, formatMs } from '#schema/values.ts'
import { renderTable } from '#util/text-table.ts'
import { clockOf } from '../format/clock.ts'
import { type Section, tableLines } from './content.ts'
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
    note: `The key is ${key}. Times are from ${zero}.`,
    columns: ['operation', 'by', 'sent', 'done'],
    rows: timeline.map(({ actor, text, sentMs, doneMs }) => [text, actor, time(sentMs), time(doneMs)]),
    isFirstOfKind: all[index - 1]?.kind !== kind,
  }))
}

/** The consistency results, the stack's tables and the steering results. */
export function resultSections(journal: Journal): readonly Section[] {
  const file = journal.consistency?.linearizability?.visualization
  const examples = timelines(journal)
  return [
    {
      id: 'consistency',
      title: 'Consistency',
      facts: file ? [{ label: 'visualization', text: file, file }] : [],
      tables: [metricsTable(journal) ?? [], examples.filter(({ isFirstOfKind }) => isFirstOfKind)].flat(),
    },
    {
      id: 'anomalies',
      title: 'More anomalies',
      tables: examples.filter(({ isFirstOfKind }) => !isFirstOfKind),
      isAppendix: true,
    },
    ...(journal.tables ?? []).map((table, index) => ({
      id: `table-${index}`,
      title: table.title,
      tables: [table],
      isInSummary: table.isInSummary,
    })),
    {
      id: 'steering',
      title: 'Traffic steering',
      tables: steeringTables(journal),
      isAppendix: summarizeSteering(journal).length === 0,
    },
  ]
}

export function resultLines(journal: Journal): readonly string[] {
  return resultSections(journal).flatMap(({ tables = [], isAppendix }) =>
    isAppendix ? [] : tables.flatMap((table) => tableLines(table)),
  )
}

/** A label and a text for each line of the tables that belong in the terminal summary. */
export function summarizeTables({ tables = [] }: Pick<Journal, 'tables'>): readonly (readonly [string, string])[] {
  return tables.flatMap(({ title, columns, rows, isInSummary }) => {
    const leftColumns = rows.flat().some((cell) => typeof cell === 'number') ? 1 : columns.length
    const lines = isInSummary
      ? renderTable([columns, ...rows.map((row) => row.map(String))], leftColumns).split('\n')
      : []
    return lines.map((line, index) => [index === 0 ? title : '', line] as const)
  })
}

export function summarizeConsistency({ consistency }: Journal): readonly string[] {
  if (consistency === undefined) return []
  const { lostUpdates, counts, linearizability } = consistency
  const found = Object.entries(counts).flatMap(([kind, { count }]) => (count === 0 ? [] : `${count} ${kind}`))
  const anomalies = `The checker found ${formatList([`${formatTally(lostUpdates)} lost-updates`, ...found])}.`
  if (linearizability === undefined) return [anomalies]
  const { isLinearizable } = linearizability
  if (isLinearizable === null) return [`It is unknown whether the history is linearizable. ${anomalies}`]
  return [`The history is ${isLinearizable ? '' : 'not '}linearizable. ${anomalies}`]
}

/** A note to append to the RPO. In a stack without a primary, the RPO excludes updates lost in write conflicts. */
export function conflictCaveat({ consistency, rpo }: Journal): string {
  const excluded = (consistency?.lostUpdates.count ?? 0) - (Object.values(rpo)[0]?.lostCount ?? Infinity)
  return excluded > 0 ? ` (excludes ${excluded} updates lost in conflicts)` : ''
}

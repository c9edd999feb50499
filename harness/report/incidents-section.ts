// HTML tables of incidents, recovery by client area, and planned versus collected operations.
import type { Journal } from '#protocol/journal.ts'
import { stableRecoveryMs } from '#harness/measure/incidents/service.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import { clockOf } from './clock.ts'
import { escapeProse } from './escape.ts'
import { formatMetric, formatRestored, formatExactPercent } from './format-metrics.ts'
import { formatCountWithSpans } from './measurement-warnings.ts'
import { incidentRows } from './incident-rows.ts'
import { numberCell, metricCell, statusBadge, table, textCell, type Cell } from './markup.ts'

const maxIncidents = 200

/** Skips objectives with a single incident, which the main objectives table already covers. */
function objectiveRows(journal: Journal): readonly (readonly Cell[])[] {
  return journal.objectives.flatMap(({ name, demanded, incidents }) =>
    incidents.length < 2
      ? []
      : incidents.map((each) => [
          textCell(each.id),
          textCell(name),
          textCell(demanded),
          textCell(each.measured),
          { html: statusBadge(each.status) },
        ]),
  )
}

/** Returns an empty string if there were no incidents. */
export function renderIncidents(journal: Journal): string {
  const rows = incidentRows(journal)
  if (rows.length === 0) return ''
  const rest =
    rows.length > maxIncidents ? `<p class="soft">and ${rows.length - maxIncidents} more in journal.json</p>` : ''
  const list = table({
    caption: `Each incident starts at its t0, measured from ${clockOf(journal).zero}. Its other times are relative to that t0.`,
    heads: ['incident', 't0', 'first write', 'restored', 'longest gap', 'unsuccessful', 'lost', 'split brain'],
    rows: rows
      .slice(0, maxIncidents)
      .map(({ incident, description, at, firstWrite, restored, gap, failed, lost, splitBrain }) => [
        { html: `${escapeProse(incident.id)} <small class="why">${escapeProse(description)}</small>` },
        numberCell(at),
        ...[firstWrite, restored, gap, failed, lost, splitBrain].map(metricCell),
      ]),
  })
  const objectives = objectiveRows(journal)
  if (objectives.length === 0) return `${list}${rest}`
  const each = table({
    caption: 'Objective results for each incident',
    heads: ['incident', 'objective', 'target', 'measured', 'result'],
    rows: objectives,
  })
  return `${list}${rest}<details><summary>Objectives by incident</summary>${each}</details>`
}

/** Returns an empty string if no recovery was measured. */
export function renderAreas(journal: Journal): string {
  const sources =
    journal.incidents.length > 0
      ? journal.incidents.map(({ id, areas }, index) => ({ id, areas, path: `incidents[${index}]` }))
      : [{ id: '', areas: journal.rto.areas, path: 'rto' }]
  const isSeveral = sources.length > 1
  const rows = sources
    .slice(0, maxIncidents)
    .flatMap(({ id, areas, path }) =>
      Object.entries(areas).map(([area, each]) => [
        ...(isSeveral ? [id, area] : [area]).map(textCell),
        metricCell(formatMetric(journal, `${path}.areas.${area}.firstWriteMs`, each.firstWriteMs, formatMs)),
        metricCell(formatRestored(journal, `${path}.areas.${area}`, each, true)),
      ]),
    )
  if (rows.length === 0) return ''
  const { thresholds } = journal
  return table({
    caption: `Recovery by client area. Restored: the first ${thresholds.windowMs / 1000} s in which at least ${formatExactPercent(thresholds.successRate)} succeed with a p99 of at most ${formatMs(thresholds.p99Ms)}, and every such window after it for ${stableRecoveryMs / 1000} s, or until the next heal, fault or operator command.`,
    heads: [...(isSeveral ? ['incident'] : []), 'area', 'first write', 'restored'],
    rows,
  })
}

/** Returns an empty string if there was no load. */
export function renderCollection(journal: Journal): string {
  const clock = clockOf(journal)
  const rows = Object.entries(journal.collection).map(([area, each]) => [
    textCell(area),
    numberCell(String(each.planned)),
    metricCell(
      each.sent === null
        ? { text: 'unknown', why: each.reason ?? 'not reported by the client' }
        : { text: String(each.sent), why: null },
    ),
    numberCell(String(each.collected)),
    ...(['missing', 'late', 'shed'] as const).map((kind) => numberCell(formatCountWithSpans(each, kind, clock))),
    numberCell(String(each.repeated)),
    textCell(each.reason ?? ''),
  ])
  if (rows.length === 0) return ''
  return table({
    caption: `Planned and collected operations by client area. Late and shed operations are caused by the load client; times are from ${clock.zero}.`,
    heads: ['area', 'planned', 'sent', 'collected', 'missing', 'late', 'shed', 'duplicates', 'reason'],
    rows,
  })
}

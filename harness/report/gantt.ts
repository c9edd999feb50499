// Renders the recovery phases of each incident as a Gantt chart.
import { commandKinds } from '#protocol/runbook.ts'
import type { Incident, Journal, Phases } from '#protocol/journal.ts'
import { formatMs } from '#protocol/values.ts'
import type { Span } from '#protocol/nanoseconds.ts'
import { type Axis, ticksRow, xOf } from './chart.ts'
import { escapeMarkup } from './escape.ts'
import { phaseErrorSuffix, phaseNames, phaseSpans } from './format.ts'
import { definitionList } from './markup.ts'

const meanings: Readonly<Record<(typeof phaseNames)[number], string>> = {
  detect: 'until the winner of the election first suspected the primary',
  decide: 'until it took the new epoch',
  fence: 'until no write could be acknowledged in an older epoch',
  promote: 'until the first commit on the new primary reached a quorum',
  elect: 'until another member claimed to be primary',
  steer: 'until a client got its first ack',
  recover: 'until success rate and latency stayed within their limits in every client area',
}

interface Row extends Span {
  readonly name: string
  readonly isSum?: boolean
}

function row(axis: Axis, { name, fromMs, toMs, isSum = false }: Row): string {
  const left = xOf(axis, fromMs / 1000) / 10
  const width = xOf(axis, toMs / 1000) / 10 - left
  return `<div class="row${isSum ? ' sum' : ''}" role="listitem"><div class="name">${escapeMarkup(name)}</div><div class="track"><div class="bar" style="left:${left.toFixed(2)}%;width:${width.toFixed(2)}%"></div></div><div class="value">${formatMs(toMs - fromMs)}</div></div>`
}

function gantt(caption: string, phases: Phases, sums: readonly Row[]): string {
  const spans = phaseSpans(phases)
  const rows = [...spans, ...sums]
  const axis = { fromS: 0, toS: Math.max(0.001, ...rows.map((each) => each.toMs / 1000)) * 1.02 }
  // Show the unit only on the first tick, to leave space on narrow screens.
  const [unit, perS] = axis.toS < 2 ? ['ms', 1000] : ['s', 1]
  const label = (atS: number): string => `${Number((atS * perS).toFixed(3))}${atS === 0 ? ` ${unit}` : ''}`
  return `<figure class="gantt"><figcaption>${escapeMarkup(caption)}</figcaption>
<div role="list">${rows.map((each) => row(axis, each)).join('\n')}</div>
${ticksRow(axis, '', label)}
</figure>`
}

function sum(name: string, ms: number | null): readonly Row[] {
  return ms === null ? [] : [{ name, fromMs: 0, toMs: ms, isSum: true }]
}

const commandCauses: ReadonlySet<string> = new Set(['switchover', 'failover', 'failback', ...commandKinds])

function describeT0(t0: Journal['t0']): string {
  return t0 === null || t0.widthMs === 0 ? 't0' : `t0; injecting it took ${formatMs(t0.widthMs)}`
}

function incidentChart({ id, cause, t0, phases, ...times }: Incident, bound: string): string {
  const { firstWriteMs, restoredMs, longestGapMs } = times
  const begins = commandCauses.has(cause) ? 'the command' : 'the first effect of the fault'
  const title = `${cause === 'fault' ? 'The failover' : `The ${cause}${cause === 'exec' || cause === 'http' ? ' step' : ''}`}: ${id}`
  const caption = `From ${begins} (${describeT0(t0)}); phases are contiguous${bound}, and add up to ${restoredMs === null ? 'the first ack' : 'restored'}.`
  const sums = [
    ...sum('first write', firstWriteMs),
    ...sum('restored', restoredMs),
    ...sum('longest gap', longestGapMs),
  ]
  return `<h3>${escapeMarkup(title)}</h3>\n${gantt(caption, phases, sums)}`
}

/** The phases of further incidents appear only in the journal. */
const maxCharts = 12

/** Empty if the primary did not change. */
export function renderPhases(journal: Journal): string {
  const moves = journal.incidents.filter(({ phases }) => phaseSpans(phases).length > 0)
  if (moves.length === 0) return ''
  const shown = phaseNames.filter((name) => moves.some(({ phases }) => phases[`${name}Ms`] !== null))
  const list = definitionList(shown.map((name) => [name, meanings[name]]))
  const rest =
    moves.length > maxCharts ? [`<p class="soft">and ${moves.length - maxCharts} more in journal.json</p>`] : []
  return [
    ...moves.slice(0, maxCharts).map((each) => incidentChart(each, phaseErrorSuffix(journal))),
    ...rest,
    `<details><summary>What the phases mean</summary>${list}</details>`,
  ].join('\n')
}

// The top of the HTML report: verdict, summary, warnings, key metrics and objectives.
import { countUnsuccessfulRequests, type Journal } from '#protocol/journal.ts'
import { formatMs } from '#protocol/values.ts'
import { conflictCaveat } from './consistency.ts'
import type { Fact } from './content.ts'
import { escapeMarkup } from './escape.ts'
import {
  formatFirstWrite,
  formatLostWrites,
  formatMetric,
  formatRestored,
  type FormattedMetric,
} from './format-metrics.ts'
import { describeNotes, warningsOf } from './measurement-warnings.ts'
import { describeWorstIncident } from './incidents.ts'
import { collapsibleTable, marks, renderResultTable, section } from './markup.ts'
import type { ReportInput } from './report-input.ts'
import { objectivesTable } from './results.ts'
import { describeDrill } from './story.ts'
import { capitalize, describeOwnership } from './format.ts'

function alert({ label, text, level, lines }: Fact): string {
  const log = lines === undefined ? '' : `. Last log lines:<pre>${escapeMarkup(lines.join('\n'))}</pre>`
  return `<div class="alert${level === 'error' ? ' bad' : ''}">${capitalize(label)}: ${escapeMarkup(text)}${log}</div>`
}

interface Tile extends FormattedMetric {
  readonly name: string
  /** False if the text is a phrase, which is set in smaller type. */
  readonly isNumber: boolean
}

function tilesOf(journal: Journal): readonly Tile[] {
  const { rto, rpo, requests, splitBrain } = journal
  const failed = countUnsuccessfulRequests(journal)
  const all = failed === null || requests.ok === null ? null : requests.ok + failed
  const number = (value: number): string => value.toLocaleString('en-US')
  const worst = describeWorstIncident(journal)
  return [
    {
      name: 'RTO: first acknowledged write',
      isNumber: rto.firstWriteRange?.highMs !== null,
      ...formatFirstWrite(journal),
    },
    {
      name: `RTO: service restored in the worst area${worst === '' ? '' : ` (${worst})`}`,
      isNumber: rto.restoredMs !== null && rto.restoredRange?.highMs !== null,
      ...formatRestored(journal, 'rto', rto),
    },
    {
      name: `RPO: acknowledged writes lost${conflictCaveat(journal)}`,
      isNumber: true,
      ...formatLostWrites(journal, 'rpo', rpo),
    },
    {
      name: `unsuccessful requests${all === null ? '' : `, of ${number(all)}`}`,
      isNumber: true,
      ...formatMetric(journal, 'requests.failed', failed, number),
    },
    {
      name: 'split-brain writes',
      isNumber: true,
      ...formatMetric(journal, 'splitBrain.count', splitBrain.count, number),
    },
  ]
}

function tiles(journal: Journal): string {
  const items = tilesOf(journal).map(({ name, text, why, isNumber }) => {
    const label = why === null ? name : `${name}: ${why}`
    const isWord = why !== null || !isNumber
    return `<div><dt>${escapeMarkup(label)}</dt><dd${isWord ? ' class="none"' : ''}>${escapeMarkup(text)}</dd></div>`
  })
  return `<dl class="tiles">${items.join('')}</dl>`
}

export function renderSummary(input: ReportInput): string {
  const { journal } = input
  const notes = [journal.description ?? [], describeNotes(journal)].flat()
  const meta = [
    `${new Date(journal.startedAt).toISOString().slice(0, 16).replace('T', ' ')} UTC`,
    `runbook ${journal.runbook}`,
    `stack ${journal.stack.label}`,
    `seed ${journal.seed}`,
    `world ${journal.world}`,
    `took ${formatMs(journal.durationMs)}`,
    ...describeOwnership(journal),
  ]
  return `<header><div class="top"><div><p class="eyebrow">firedrill report</p>
<h1>${escapeMarkup(journal.title)}</h1>
<p class="meta">${meta.map((each) => `<span>${escapeMarkup(each)}</span>`).join('')}</p></div>
<p class="badge ${journal.verdict}"><span aria-hidden="true">${marks[journal.verdict]}</span> ${journal.verdict.toUpperCase()}</p></div>
${describeDrill(journal)
  .map((each) => `<p class="story">${escapeMarkup(each)}</p>`)
  .join('\n')}
${warningsOf(journal, input.integrity.changed).map(alert).join('\n')}
${tiles(journal)}
${notes.map((each) => `<p class="soft note">${escapeMarkup(each)}</p>`).join('\n')}</header>`
}

export function renderObjectives(journal: Journal): string {
  const objectives = renderResultTable(objectivesTable(journal)) || '<p>This runbook has no objectives.</p>'
  const rows = journal.checks.map(({ name, reason, status }) => [name, reason, { status }])
  const failed = journal.checks.filter(({ status }) => status !== 'pass').length
  const title = failed === 0 ? `All ${rows.length} checks passed` : `Checks: ${failed} of ${rows.length} did not pass`
  const checks = { title, note: 'Checks run in every drill', columns: ['check', 'observed', 'result'], rows }
  return section('objectives', 'Objectives', objectives, collapsibleTable(checks, failed > 0))
}

// The top of the HTML report: verdict, summary, warnings, key metrics and objectives.
import { countUnsuccessfulRequests, type Journal } from '#protocol/journal.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import { conflictCaveat } from './consistency.ts'
import { escapeMarkup } from './escape.ts'
import {
  formatMetric,
  formatFirstWrite,
  formatLostWrites,
  formatRestored,
  type FormattedMetric,
} from './format-metrics.ts'
import {
  describeContainerExits,
  describeLoadDeviations,
  describeEarlyEnd,
  describeExternalFaults,
  describeNotes,
  describeStalls,
} from './measurement-warnings.ts'
import { describeWorstIncident } from './incident-rows.ts'
import { section, statusBadge, table, textCell } from './markup.ts'
import type { ReportInput } from './report-input.ts'
import { describeDrill } from './story.ts'
import { busyMachineWarning, describeOwnership } from './format.ts'

const signs = { pass: '✓', fail: '✕', unknown: '?' } as const

function alerts({ journal, integrity, additions }: ReportInput): readonly string[] {
  const busy = busyMachineWarning(journal)
  const operations = describeLoadDeviations(journal)
  const ended = journal.faults.flatMap((fault) => describeEarlyEnd(fault) ?? [])
  return [
    ...integrity.changed.map((each) => ({ kind: 'bad', text: `${each}. This page shows the files as they are now.` })),
    ...(journal.interruption === null ? [] : [{ kind: 'bad', text: `Ended early: ${journal.interruption}` }]),
    ...journal.findings.map(({ message }) => ({ kind: '', text: `Finding: ${message}` })),
    ...ended.map((text) => ({ kind: 'bad', text: `A fault ended early: ${text}.` })),
    ...describeExternalFaults(journal).map((text) => ({ kind: 'bad', text: `External interference: ${text}.` })),
    ...(operations.length === 0
      ? []
      : [{ kind: '', text: `Not every operation was sent and collected as planned: ${operations.join('. ')}.` }]),
    ...(additions.notices ?? []).map((text) => ({ kind: '', text })),
    ...describeStalls(journal).map((text) => ({ kind: '', text: `Measurement was interrupted: ${text}.` })),
    ...(busy === null ? [] : [{ kind: '', text: busy }]),
  ].map(({ kind, text }) => `<p class="alert ${kind}">${escapeMarkup(text)}</p>`)
}

function containerExits(journal: Journal): readonly string[] {
  return describeContainerExits(journal).map(
    ({ text, lines }) =>
      `<div class="alert bad">${escapeMarkup(text)}. Last log lines:<pre>${escapeMarkup(lines.join('\n'))}</pre></div>`,
  )
}

interface Tile extends FormattedMetric {
  readonly name: string
}

/** Shows the duration as the tile's value and moves any qualifier to its label. */
function timeTile(name: string, { text, why }: FormattedMetric): Tile {
  const [value = text, ...rest] = text.split(', ')
  return { name: [name, ...rest].join(', '), text: value, why }
}

function tilesOf(journal: Journal): readonly Tile[] {
  const { rto, rpo, requests, splitBrain } = journal
  const failed = countUnsuccessfulRequests(journal)
  const all = failed === null || requests.ok === null ? null : requests.ok + failed
  const number = (value: number): string => value.toLocaleString('en-US')
  const worst = describeWorstIncident(journal)
  return [
    timeTile('RTO: first acknowledged write', formatFirstWrite(journal)),
    timeTile(
      `RTO: service restored in the worst area${worst === '' ? '' : ` (${worst})`}`,
      formatRestored(journal, 'rto', rto),
    ),
    {
      name: `RPO: acknowledged writes lost${conflictCaveat(journal)}`,
      ...formatLostWrites(journal, 'rpo', rpo),
    },
    {
      name: `unsuccessful requests${all === null ? '' : `, of ${number(all)}`}`,
      ...formatMetric(journal, 'requests.failed', failed, number),
    },
    { name: 'split-brain writes', ...formatMetric(journal, 'splitBrain.count', splitBrain.count, number) },
  ]
}

function tiles(journal: Journal): string {
  const items = tilesOf(journal).map(({ name, text, why }) => {
    const label = why === null ? name : `${name}: ${why}`
    const isWord = why !== null || !/^\d/.test(text)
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
    input.additions.label ?? `stack ${journal.stack.label}`,
    `seed ${journal.seed}`,
    `world ${journal.world}`,
    `took ${formatMs(journal.durationMs)}`,
    ...describeOwnership(journal),
  ]
  return `<header><div class="top"><div><p class="eyebrow">firedrill report</p>
<h1>${escapeMarkup(journal.title)}</h1>
<p class="meta">${meta.map((each) => `<span>${escapeMarkup(each)}</span>`).join('')}</p></div>
<p class="badge ${journal.verdict}"><span aria-hidden="true">${signs[journal.verdict]}</span> ${journal.verdict.toUpperCase()}</p></div>
${describeDrill(journal)
  .split('\n')
  .map((each) => `<p class="story">${escapeMarkup(each)}</p>`)
  .join('\n')}
${[...alerts(input), ...containerExits(journal)].join('\n')}
${tiles(journal)}
${notes.map((each) => `<p class="soft note">${escapeMarkup(each)}</p>`).join('\n')}</header>`
}

export function renderObjectives(journal: Journal): string {
  const objectives = journal.objectives.map((each) => [
    textCell(each.name),
    textCell(each.demanded),
    textCell(each.measured),
    { html: statusBadge(each.status) },
  ])
  const checks = journal.checks.map((each) => [
    textCell(each.name),
    textCell(each.reason),
    { html: statusBadge(each.status) },
  ])
  const troubles = journal.checks.filter((each) => each.status !== 'pass')
  const objectivesTable =
    objectives.length === 0
      ? '<p>This runbook has no objectives.</p>'
      : table({
          caption: 'Objectives set by the runbook',
          heads: ['objective', 'target', 'measured', 'result'],
          rows: objectives,
        })
  const checked = table({ caption: 'Checks run in every drill', heads: ['check', 'observed', 'result'], rows: checks })
  return section(
    'objectives',
    'Objectives',
    objectivesTable,
    troubles.length === 0
      ? `<details><summary>All ${checks.length} checks passed</summary>${checked}</details>`
      : `<h3>Checks: ${troubles.length} of ${checks.length} did not pass</h3>${checked}`,
  )
}

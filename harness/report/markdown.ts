// Renders a Markdown report for a pull request or chat: verdict, objectives, phases, data loss and the command line.
import { sanitizeLine } from '#protocol/names.ts'
import type { Journal, Phases } from '#protocol/journal.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import { clockOf } from './clock.ts'
import { conflictCaveat, resultTables } from './consistency.ts'
import { dataSetHeaders, dataSetRows } from './data-set-rows.ts'
import {
  formatFailbackGap,
  formatMetric,
  formatFirstWrite,
  formatLossResolution,
  formatLostWrites,
  firstWriteIncidentSuffix,
  formatRequestCounts,
  formatRestored,
  groupUnknownMetrics,
  lostIds,
} from './format-metrics.ts'
import {
  describeContainerExits,
  describeLoadDeviations,
  describeEarlyEnd,
  describeExternalFaults,
  describeStalls,
  describeNotes,
  customStepRows,
} from './measurement-warnings.ts'
import { listedIncidents, recoveryScopeSuffix } from './incident-rows.ts'
import { busyMachineWarning, describeOwnership, faultLabel, phaseErrorSuffix, phaseNames } from './format.ts'
import { formatErrorRate } from '#harness/measure/metrics/error-rate.ts'

const maxIncidents = 50
const maxLostWrites = 10
const maxReasons = 8

const marks = { met: '✅', missed: '❌', unknown: '❔', pass: '✅', fail: '❌' } as const

/** Escapes untrusted text so that it cannot break out of a table cell or create markup, a link or a mention. */
function escapeMarkdown(text: string): string {
  return (
    text
      .replaceAll(/\s+/g, ' ')
      .replaceAll(/[\\`*_{}[\]<>#|~]|&(?=\w+;)|:(?=\/\/)|(?<=www)\./gi, (sign) => `\\${sign}`)
      // GitHub finds mentions after it removes backslashes, so they need a zero-width space.
      .replaceAll('@', '@&#8203;')
  )
}

/** At the start of a line, text could also open a list or draw a rule. */
function escapeParagraph(text: string): string {
  return escapeMarkdown(text)
    .trim()
    .replace(/^[-+=]|(?<=^\d+)[.)](?= )/, (sign) => `\\${sign}`)
}

function table(heads: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  if (rows.length === 0) return []
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`
  return [line(heads), line(heads.map(() => '---')), ...rows.map(line), '']
}

function phasesLine(phases: Phases): string {
  return phaseNames
    .flatMap((name) => (phases[`${name}Ms`] === null ? [] : [`${name} ${formatMs(phases[`${name}Ms`])}`]))
    .join(' → ')
}

function dataSets(journal: Journal): readonly string[] {
  const cells = dataSetRows(journal).map((each) => [
    escapeMarkdown(each.name),
    ...[each.home, each.primaries, each.firstWrite.text, each.restored.text, each.gap.text, each.lost.text].map(
      escapeMarkdown,
    ),
    `${marks[each.verdict]} ${each.verdict}`,
  ])
  return table([...dataSetHeaders, ''], cells)
}

function incidents(journal: Journal): readonly string[] {
  const rows = listedIncidents(journal)
  if (rows.length === 0) return []
  const cells = (row: (typeof rows)[number]): string[] => {
    const metrics = [row.firstWrite, row.restored, row.gap, row.failed, row.lost].map(({ text }) => text)
    return [row.incident.id, row.description, row.at, ...metrics].map(escapeMarkdown)
  }
  const rest = rows.length > maxIncidents ? [`and ${rows.length - maxIncidents} more in journal.json`, ''] : []
  return [
    `**Incidents:** ${rows.length}; t0 from ${escapeMarkdown(clockOf(journal).zero)}`,
    '',
    ...table(
      ['incident', 'cause', 't0', 'first write', 'restored', 'longest gap', 'unsuccessful', 'lost'],
      rows.slice(0, maxIncidents).map(cells),
    ),
    ...rest,
  ]
}

function results(journal: Journal): readonly string[] {
  const cells = (row: readonly unknown[]): readonly string[] => row.map(String).map(escapeMarkdown)
  const page = journal.consistency?.linearizability?.visualization
  return resultTables(journal)
    .flatMap(({ title, note, columns, rows }) => [
      `**${escapeMarkdown(title)}**`,
      escapeParagraph(note),
      '',
      ...table(cells(columns), rows.map(cells)),
    ])
    .concat(page ? [`[Porcupine’s visualization of the history](${encodeURIComponent(page)})`, ''] : [])
}

/** Caveats about the reliability of the results. */
function warnings(journal: Journal): readonly string[] {
  const busy = busyMachineWarning(journal)
  return [
    ...groupUnknownMetrics(journal)
      .slice(0, maxReasons)
      .map(({ reason, metrics }) => `**Unknown:** ${escapeMarkdown(`${metrics.join(', ')}: ${reason}`)}`),
    ...describeLoadDeviations(journal).map((text) => `**Operations:** ${escapeMarkdown(text)}`),
    ...journal.faults
      .flatMap((fault) => describeEarlyEnd(fault) ?? [])
      .map((text) => `**Fault:** ${escapeMarkdown(text)}`),
    ...describeExternalFaults(journal).map((text) => `**External:** ${escapeMarkdown(text)}`),
    ...describeStalls(journal).map((text) => `**Stall:** ${escapeMarkdown(text)}`),
    ...(busy === null ? [] : [`**Machine:** ${escapeMarkdown(busy)}`]),
    ...describeNotes(journal).map((text) => `**Note:** ${escapeMarkdown(text)}`),
  ]
}

function metricLines(journal: Journal): readonly string[] {
  const { rto, failback } = journal
  const phases = phasesLine(rto.phases)
  const failbackPhases = phasesLine(failback.phases)
  const first = formatFirstWrite(journal)
  const split = formatMetric(journal, 'splitBrain.count', journal.splitBrain.count)
  const lost = lostIds(journal).slice(0, maxLostWrites).map(escapeMarkdown).join(', ')
  const gap = formatFailbackGap(journal)
  return [
    `**RTO:** first write ${escapeMarkdown(first.text)}, restored ${escapeMarkdown(formatRestored(journal, 'rto', rto).text)}${escapeMarkdown(recoveryScopeSuffix(journal))}`,
    ...(phases === ''
      ? []
      : [`**Phases:** ${phases}${phaseErrorSuffix(journal)}${escapeMarkdown(firstWriteIncidentSuffix(journal))}`]),
    ...(failbackPhases === ''
      ? []
      : [`**Failback:** ${failbackPhases}${phaseErrorSuffix(journal)}; gap ${escapeMarkdown(gap.text)}`]),
    `**RPO (acked writes lost):** ${escapeMarkdown(formatLostWrites(journal, 'rpo', journal.rpo).text)}${formatLossResolution(journal)}${escapeMarkdown(conflictCaveat(journal))}; split brain ${escapeMarkdown(split.text)}`,
    ...(lost === '' ? [] : [`**First lost writes:** ${lost} (details in report.html)`]),
    ...(journal.errorRate === null ? [] : [`**Error rate:** ${formatErrorRate(journal.errorRate)}`]),
    `**Requests:** ${escapeMarkdown(formatRequestCounts(journal).text)}`,
  ]
}

function lines(journal: Journal, changed: readonly string[]): readonly string[] {
  const troubles = journal.checks.filter((each) => each.status !== 'pass')
  return [
    `### ${marks[journal.verdict]} ${escapeMarkdown(journal.title)}: ${journal.verdict}`,
    '',
    ...(journal.description === null ? [] : [escapeParagraph(journal.description), '']),
    ...changed.flatMap((each) => [`**Changed:** ${escapeMarkdown(each)}`, '']),
    ...(journal.interruption === null ? [] : [`**Ended early:** ${escapeMarkdown(journal.interruption)}`, '']),
    ...journal.findings.flatMap(({ message }) => [`**Finding:** ${escapeMarkdown(message)}`, '']),
    ...describeContainerExits(journal).flatMap((exit) => [
      `**Exit:** ${escapeMarkdown(exit.text)}. Last log lines:`,
      ...exit.lines.map((line) => `> ${escapeParagraph(line)}  `),
      '',
    ]),
    ...table(
      ['', 'objective', 'target', 'measured'],
      journal.objectives.map((each) => [
        `${marks[each.status]} ${each.status}`,
        escapeMarkdown(each.name),
        escapeMarkdown(each.demanded),
        escapeMarkdown(each.measured),
      ]),
    ),
    `**Checks:** ${troubles.length === 0 ? `all ${journal.checks.length} passed` : ''}`.trimEnd(),
    ...troubles.map((each) => `- ${marks[each.status]} ${escapeMarkdown(each.name)}: ${escapeMarkdown(each.reason)}`),
    '',
    ...dataSets(journal),
    ...incidents(journal),
    ...results(journal),
    ...table(
      ['step', 'took', 'result'],
      customStepRows(journal).map((cells) => cells.map(escapeMarkdown)),
    ),
    `**Stack:** ${escapeMarkdown([journal.stack.label, ...describeOwnership(journal)].join('; '))}`,
    ...(journal.faults.length === 0
      ? []
      : [`**Faults:** ${escapeMarkdown([...new Set(journal.faults.map(faultLabel))].join(', '))}`]),
    ...metricLines(journal),
    ...warnings(journal),
    '',
    ...(journal.command === null ? [] : [`Reproduce: \`${journal.command.replaceAll('`', "'")}\``, '']),
  ]
}

/** @param changed warnings about files that were modified after the drill */
export function renderMarkdown(journal: Journal, changed: readonly string[] = []): string {
  // Two trailing spaces make a Markdown line break.
  return `${lines(journal, changed)
    .map(sanitizeLine)
    .map((line) => (line.startsWith('**') ? `${line}  ` : line))
    .join('\n')
    .trimEnd()}\n`
}

// Renders a drill's results for the terminal, as a short summary or in full.
import type { Journal } from '#schema/journal.ts'
import { sanitizeLine } from '#schema/names.ts'
import { type Fact, tableLines } from './content.ts'
import { summarizeConsistency, summarizeTables } from './consistency.ts'
import { alignColumns } from '#util/text-table.ts'
import type { DiagnosisSummary } from './diagnosis.ts'
import { rpoHeadline, rtoHeadline } from './headlines.ts'
import { objectiveSourceFacts } from './objective-sources.ts'
import { findingFacts, passedChecksFacts, resultFacts } from './rules.ts'
import { diagnosesOf, sectionsOf } from './sections.ts'
import { summarizeSteering } from './steering.ts'
import { formatRestored } from './format-metrics.ts'
import { describeContainerExits } from './measurement-warnings.ts'
import { truncate } from './format.ts'
import { formatErrorRate } from '#harness/measure/metrics/error-rate.ts'

const marks = { pass: '+', fail: 'x', unknown: '?', 'not-applicable': '-', warning: '!', error: '!' } as const

/** Plain text, or a label with its text. */
type Line = string | Readonly<{ label: string; text: string }>

const minLabelWidth = 18
const row = (label: string, text: string): Line => ({ label, text })

/** Aligns the texts of all labels. */
function render(lines: readonly Line[]): string {
  const width = Math.max(minLabelWidth, ...lines.map((line) => (typeof line === 'string' ? 0 : line.label.length)))
  return lines
    .map((line) => sanitizeLine(typeof line === 'string' ? line : `  ${line.label.padEnd(width)} ${line.text}`))
    .join('\n')
}

function factRows({ label, text, level, lines = [] }: Fact): readonly Line[] {
  const name = level === undefined ? label : `${marks[level]} ${label}`
  return [row(name, text), ...lines.map((line) => row('', `| ${line}`))]
}

function diagnosisLines({ heading, rows, sentences }: DiagnosisSummary): readonly string[] {
  const suffix = (setting: string | null): string => (setting === null ? '' : `  [setting: ${setting}]`)
  const phases = rows.map(({ duration, phase, evidence, setting }) => [
    duration.padStart(8),
    phase,
    evidence + suffix(setting),
  ])
  const lines = [...alignColumns(phases), ...sentences.map(({ text, setting }) => text + suffix(setting))]
  return ['', `  ${heading}`, ...lines.map((line) => `    ${line}`)]
}

/**
 * Renders all results as plain text.
 * @param changed warnings about files that were modified after the drill
 */
export function renderTerminalReport(journal: Journal, folder: string, changed: readonly string[] = []): string {
  const lines: Line[] = ['', verdictLine(journal)]
  for (const { facts = [], diagnoses = [], tables = [], isAppendix } of sectionsOf(journal, changed)) {
    if (isAppendix) continue
    if (facts.length > 0) lines.push('', ...facts.flatMap(factRows))
    lines.push(...diagnoses.flatMap(diagnosisLines), ...tables.flatMap(tableLines))
  }
  return render([...lines, row('Files', folder), row('Report', `${folder}/report.html`), ''])
}

const maxSummaryLines = 15
const maxSummaryLogLines = 3
const maxSummaryDetailLength = 240
const severityOrder = { fail: 0, error: 0, unknown: 1, warning: 1, pass: 2, 'not-applicable': 2 } as const
const omittedLabels: Partial<Record<string, string>> = { fail: 'failed', pass: 'met' }
const severityOf = ({ level = 'pass' }: Fact): number => severityOrder[level]

/** Lists objectives and unsuccessful checks, worst first, so that truncation never hides the cause of the verdict. */
function summaryResultRows(journal: Journal, maxRows: number): readonly Line[] {
  // An interruption already has its own line.
  const rules = journal.rules.filter(({ id }) => id !== 'drill-complete')
  const results = resultFacts({ rules }, maxSummaryDetailLength).toSorted(
    (left, right) => severityOf(left) - severityOf(right),
  )
  const rows = results.flatMap(factRows)
  if (rows.length <= maxRows) return rows
  const omitted = Map.groupBy(results.slice(maxRows - 1), ({ level = 'pass' }) => omittedLabels[level] ?? level)
  const counts = [...omitted].map(([status, { length }]) => `${length} ${status}`)
  return [...rows.slice(0, maxRows - 1), row('...', `${counts.join(', ')} not shown; use --verbose`)]
}

/** Gives details of the first exit only, which often causes the others. */
function summaryExitRows(journal: Journal): readonly Line[] {
  const [first] = describeContainerExits(journal)
  if (first === undefined) return []
  const others = (journal.containerExits ?? []).slice(1).map((each) => `${each.container} (code ${each.exitCode})`)
  // Prefer messages to the frames and brackets of a stack trace.
  const messages = first.lines.filter((line) => /^[^\s}]/.test(line))
  const log = (messages.length > 0 ? messages : first.lines)
    .slice(-maxSummaryLogLines)
    .map((line) => `| ${truncate(line.trim(), maxSummaryDetailLength)}`)
  return [
    row('! exit', `${first.text}${others.length === 0 ? '' : `; also ${others.join(', ')}`}`),
    row('', log.join(' ')),
  ]
}

/** If a heal caused the worst outage, the RTO of the faults would otherwise not be shown. */
function faultRtoRows(journal: Journal): readonly Line[] {
  const { incidents, rto } = journal
  if (incidents.find(({ id }) => id === rto.incident)?.cause !== 'heal') return []
  const times = incidents.flatMap((incident, index) =>
    incident.cause === 'fault'
      ? `${formatRestored(journal, `incidents[${index}]`, incident).text} (${incident.id})`
      : [],
  )
  return times.length === 0 ? [] : [row('RTO of the fault', times.join('; '))]
}

function summaryMetricRows(journal: Journal): readonly Line[] {
  const [rto, rpo] = [rtoHeadline(journal), rpoHeadline(journal)]
  // The top-level metrics cover only the first data set.
  const scope = journal.dataSets === undefined ? '' : ` (${journal.dataSet})`
  const isolated = Object.entries(journal.rto.areas).flatMap(([area, each]) =>
    each.isolated === undefined ? [] : area,
  )
  return [
    row(`RTO${scope}`, `${rto.value}${rto.detail && ` (${truncate(rto.detail, maxSummaryDetailLength)})`}`),
    ...faultRtoRows(journal),
    row(`RPO${scope}`, rpo.detail),
    ...(journal.errorRate === null ? [] : [row('Error rate', formatErrorRate(journal.errorRate))]),
    ...summarizeConsistency(journal).map((text) => row('Consistency', `${text}${scope}`)),
    ...summarizeSteering(journal).map((text) => row('Steering', text)),
    ...summarizeTables(journal).map(([label, text]) => row(label, text)),
    ...(isolated.length === 0 ? [] : [row('Isolated', `clients in ${isolated.join(', ')} (not part of the RTO)`)]),
  ]
}

/**
 * Renders the verdict, objectives, RTO, RPO and report path in at most 15 lines plus the tables, sources, findings and diagnoses, without a trailing newline.
 * @param changed warnings about files that were modified after the drill
 */
export function renderTerminalSummary(journal: Journal, folder: string, changed: readonly string[] = []): string {
  const more = changed.length > 1 ? ` (and ${changed.length - 1} more)` : ''
  const head = [
    verdictLine(journal),
    ...changed.slice(0, 1).map((each) => row('! changed', `${each}${more}`)),
    ...(journal.interruption === null ? [] : [row('Ended early', journal.interruption)]),
    ...summaryExitRows(journal),
  ]
  const checks = passedChecksFacts(journal).flatMap(factRows)
  const tail = ['', ...summaryMetricRows(journal), row('Report', `${folder}/report.html`)]
  const maxLines = maxSummaryLines + summarizeTables(journal).length
  const results = summaryResultRows(journal, maxLines - head.length - checks.length - tail.length)
  const sources = objectiveSourceFacts(journal.objectiveSources).flatMap(factRows)
  const findings = findingFacts(journal).flatMap(factRows)
  const diagnoses = diagnosesOf(journal).main.flatMap(diagnosisLines)
  return render([...head, ...results, ...checks, ...sources, ...findings, ...diagnoses, ...tail])
}

function verdictLine({ verdict, title, runbook, seed, world }: Journal): string {
  return `${verdict.toUpperCase()}  ${title} (${runbook}, seed ${seed}, world ${world})`
}

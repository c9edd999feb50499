// Renders a drill's results for the terminal, as a short summary or in full.
import type { Journal } from '#protocol/journal.ts'
import { sanitizeLine } from '#protocol/names.ts'
import { type Fact, tableLines } from './content.ts'
import { conflictCaveat, resultLines, summarizeConsistency, summarizeTables } from './consistency.ts'
import { textFacts, textTables } from './results.ts'
import { summarizeSteering } from './steering.ts'
import { formatFirstWrite, firstWriteIncidentSuffix, formatRestored, formatRpo } from './format-metrics.ts'
import { describeContainerExits, findingFacts, warningsOf } from './measurement-warnings.ts'
import { describeOwnership, truncate } from './format.ts'
import { formatErrorRate } from '#harness/measure/metrics/error-rate.ts'

const maxIncidents = 20
const maxMetrics = 6

const marks = { met: '+', missed: 'x', unknown: '?', pass: '+', fail: 'x', warning: '!', error: '!' } as const

function row(name: string, text: string): string {
  return `  ${name.padEnd(18)} ${text}`
}

function factRows({ label, text, level, lines = [] }: Fact): readonly string[] {
  const name = level === undefined ? label : `${marks[level]} ${label}`
  return [row(name, text), ...lines.map((line) => row('', `| ${line}`))]
}

function objectiveAndCheckRows(journal: Journal): readonly string[] {
  const problems = journal.checks.filter((each) => each.status !== 'pass')
  return [
    ...journal.objectives.map((each) =>
      row(`${marks[each.status]} ${each.name}`, `${each.measured}  (${each.target}: ${each.status})`),
    ),
    ...problems.map((each) => row(`${marks[each.status]} check`, `${each.name}: ${each.reason}`)),
    ...(problems.length === 0 ? [row('+ checks', `all ${journal.checks.length} passed`)] : []),
  ]
}

/**
 * Renders all results as plain text.
 * @param changed warnings about files that were modified after the drill
 */
export function renderTerminalReport(journal: Journal, folder: string, changed: readonly string[] = []): string {
  return [
    '',
    verdictLine(journal),
    ...[journal.description ?? [], describeOwnership(journal)].flat().map((each) => `  ${each}`),
    '',
    ...objectiveAndCheckRows(journal),
    ...warningsOf(journal, changed).flatMap(factRows),
    '',
    ...textFacts(journal, maxMetrics).flatMap(factRows),
    ...textTables(journal, maxIncidents).flatMap(tableLines),
    ...resultLines(journal),
    '',
    row('Files', folder),
    row('Report', `${folder}/report.html`),
    '',
  ]
    .map(sanitizeLine)
    .join('\n')
}

const maxSummaryLines = 15
const maxSummaryLogLines = 3
const maxSummaryDetailLength = 240
const severityOrder = { missed: 0, fail: 0, unknown: 1, met: 2, pass: 2 } as const

/** Lists objectives and unsuccessful checks, worst first, so that truncation never hides the cause of the verdict. */
function summaryResultRows({ objectives, checks, interruption }: Journal, maxRows: number): readonly string[] {
  const results = [
    ...objectives.map(({ status, name, measured, target }) => ({
      status,
      name,
      detail: `${truncate(measured, maxSummaryDetailLength)}  (${target}: ${status})`,
    })),
    // An interruption already has its own line.
    ...checks
      .filter(({ status, reason }) => status === 'fail' || (status === 'unknown' && reason !== interruption))
      .map(({ status, name, reason }) => ({
        status,
        name: 'check',
        detail: `${name}: ${truncate(reason, maxSummaryDetailLength)}`,
      })),
  ].toSorted((left, right) => severityOrder[left.status] - severityOrder[right.status])
  const rows = results.map(({ status, name, detail }) => row(`${marks[status]} ${name}`, detail))
  if (rows.length <= maxRows) return rows
  const omitted = Map.groupBy(results.slice(maxRows - 1), ({ status }) =>
    severityOrder[status] === 0 ? 'failed' : status,
  )
  const counts = [...omitted].map(([status, { length }]) => `${length} ${status}`)
  return [...rows.slice(0, maxRows - 1), row('...', `${counts.join(', ')} not shown; use --verbose`)]
}

/** Gives details of the first exit only, which often causes the others. */
function summaryExitRows(journal: Journal): readonly string[] {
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
function faultRtoRows(journal: Journal): readonly string[] {
  const { incidents, rto } = journal
  if (incidents.find(({ id }) => id === rto.incident)?.cause !== 'heal') return []
  const times = incidents.flatMap((incident, index) =>
    incident.cause === 'fault'
      ? `${formatRestored(journal, `incidents[${index}]`, incident).text} (${incident.id})`
      : [],
  )
  return times.length === 0 ? [] : [row('RTO of the fault', times.join('; '))]
}

function summaryMetricRows(journal: Journal): readonly string[] {
  const restored = formatRestored(journal, 'rto', journal.rto)
  const reason = restored.why === null ? '' : ` (${truncate(restored.why, maxSummaryDetailLength)})`
  const firstWrite = journal.rto.incident === null ? '' : `; first write: ${formatFirstWrite(journal).text}`
  const source =
    journal.rto.incident === null || firstWriteIncidentSuffix(journal) === '' ? '' : ` (${journal.rto.incident})`
  // The top-level metrics cover only the first data set.
  const scope = journal.dataSets === undefined ? '' : ` (${journal.dataSet})`
  const bound = journal.rpoIsLowerBound ? ' (a lower bound: the page cache survives power-loss)' : ''
  const isolated = Object.entries(journal.rto.areas).flatMap(([area, each]) =>
    each.isolated === undefined ? [] : area,
  )
  return [
    row(`RTO${scope}`, `${restored.text}${source}${reason}${firstWrite}`),
    ...faultRtoRows(journal),
    row(`RPO${scope}`, `${formatRpo(journal)}${conflictCaveat(journal)}${bound}`),
    ...(journal.errorRate === null ? [] : [row('Error rate', formatErrorRate(journal.errorRate))]),
    ...summarizeConsistency(journal).map((text) => row('Consistency', `${text}${scope}`)),
    ...summarizeSteering(journal).map((text) => row('Steering', text)),
    ...summarizeTables(journal).map(([label, text]) => row(label, text)),
    ...(isolated.length === 0 ? [] : [row('Isolated', `clients in ${isolated.join(', ')} (not part of the RTO)`)]),
  ]
}

/**
 * Renders the verdict, objectives, RTO, RPO and report path in at most 15 lines plus the findings, without a trailing newline.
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
  const hasPassedChecks = journal.checks.every(({ status }) => status === 'pass')
  const checks = hasPassedChecks ? [row('+ checks', `all ${journal.checks.length} passed`)] : []
  const tail = ['', ...summaryMetricRows(journal), row('Report', `${folder}/report.html`)]
  const results = summaryResultRows(journal, maxSummaryLines - head.length - checks.length - tail.length)
  const findings = findingFacts(journal).flatMap(factRows)
  return [...head, ...results, ...checks, ...findings, ...tail].map(sanitizeLine).join('\n')
}

function verdictLine({ verdict, title, runbook, seed, world }: Journal): string {
  return `${verdict.toUpperCase()}  ${title} (${runbook}, seed ${seed}, world ${world})`
}

// Renders a drill's results for the terminal, as a short summary or in full.
import type { Journal } from '#protocol/journal.ts'
import { sanitizeLine } from '#protocol/names.ts'
import { renderTable } from './distribution.ts'
import { formatLossWindow, formatMs } from '#harness/runbook/objectives.ts'
import { stableRecoveryMs } from '#harness/measure/incidents/service.ts'
import { describeStack } from '#harness/stack.ts'
import { clockOf } from './clock.ts'
import { conflictCaveat, resultLines, summarizeConsistency, summarizeTables } from './consistency.ts'
import { summarizeSteering } from './steering.ts'
import { dataSetHeaders, dataSetRows } from './data-set-rows.ts'
import {
  formatFailbackGap,
  formatLossResolution,
  formatMetric,
  formatFirstWrite,
  recoveredWithoutFailover,
  formatLongestGap,
  firstWriteIncidentSuffix,
  formatRequestCounts,
  formatRestored,
  formatExactPercent,
  groupUnknownMetrics,
  type NamedLoss,
  notApplicable,
  storeLosses,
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
import {
  busyMachineWarning,
  describeOwnership,
  faultLabel,
  formatCount,
  phaseErrorSuffix,
  phaseNames,
  truncate,
} from './format.ts'
import { formatErrorRate } from '#harness/measure/metrics/error-rate.ts'

const maxIncidents = 20
const maxReasons = 8
const maxMetrics = 6
const maxAreasLength = 90
const maxTitleLength = 40

const marks = { met: '+', missed: 'x', unknown: '?', pass: '+', fail: 'x' } as const

function row(name: string, text: string): string {
  return `  ${name.padEnd(18)} ${text}`
}

/** Omits first-write times if the primary did not change. */
function areaRows(journal: Journal): readonly string[] {
  const { areas, incident: headline } = journal.rto
  const hasMoved = !journal.incidents.some((each) => each.id === headline && recoveredWithoutFailover(each))
  const parts = Object.entries(areas).map(([area, each]) => {
    const path = `rto.areas.${area}`
    const first =
      hasMoved && each.isolated === undefined
        ? `${formatMetric(journal, `${path}.firstWriteMs`, each.firstWriteMs, formatMs).text} / `
        : ''
    return `${area} ${first}${formatRestored(journal, path, each, true).text}`
  })
  if (parts.length === 0) return []
  const [head, line] = [`${hasMoved ? 'first write / ' : ''}restored:`, parts.join('   ')]
  return line.length <= maxAreasLength
    ? [row('by area', `${head} ${line}`)]
    : [row('by area', head), ...parts.map((part) => row('', part))]
}

function phasesText(journal: Journal): string {
  const { rto } = journal
  const known = phaseNames.filter((name) => rto.phases[`${name}Ms`] !== null)
  if (known.length > 0)
    return known.map((name) => `${name} ${formatMs(rto.phases[`${name}Ms`])}`).join('  ') + phaseErrorSuffix(journal)
  return formatMetric(journal, 'rto.phases', null).text
}

function lossText(journal: Journal, loss: NamedLoss): string {
  const { name: store, label, lostCount, windowMs } = loss
  const window = formatMetric(journal, `rpo.${store}.windowMs`, windowMs, () => formatLossWindow(loss)).text
  const format = (count: number): string =>
    count === 0 || lostCount === null ? `${count} lost` : `${count} lost, window ${window}`
  return `${label} ${formatMetric(journal, `rpo.${store}.lostCount`, lostCount, format).text}`
}

function objectiveAndCheckRows(journal: Journal): readonly string[] {
  const troubles = journal.checks.filter((each) => each.status !== 'pass')
  return [
    ...journal.objectives.map((each) =>
      row(`${marks[each.status]} ${each.name}`, `${each.measured}  (${each.demanded}: ${each.status})`),
    ),
    ...troubles.map((each) => row(`${marks[each.status]} check`, `${each.name}: ${each.reason}`)),
    ...(troubles.length === 0 ? [row('+ checks', `all ${journal.checks.length} passed`)] : []),
  ]
}

/** One row for each kind. */
function findingRows({ findings }: Journal): readonly string[] {
  const kinds = Map.groupBy(findings, ({ kind }) => kind)
  return [...kinds.values()].map((ofKind) => row('! finding', ofKind.map(({ message }) => message).join(' ')))
}

function errorRateRows({ errorRate }: Journal): readonly string[] {
  return errorRate === null ? [] : [row('Error rate', formatErrorRate(errorRate))]
}

function rtoRows(journal: Journal): readonly string[] {
  const { thresholds, rto } = journal
  const hypothesis = `success ${formatExactPercent(thresholds.successRate)}, p99 ${formatMs(thresholds.p99Ms)}, over ${thresholds.windowMs / 1000} s, sustained for ${stableRecoveryMs / 1000} s or until the next heal or command`
  return [
    row('RTO first write', formatFirstWrite(journal).text),
    row('RTO restored', `${formatRestored(journal, 'rto', rto).text} ${recoveryScopeSuffix(journal)}`.trimEnd()),
    row('restored means', hypothesis),
    ...areaRows(journal),
    row('phases', `${phasesText(journal)}${firstWriteIncidentSuffix(journal)}`),
    row('longest gap', formatLongestGap(journal, ' without an ack').text),
    ...errorRateRows(journal),
  ]
}

function incidentLines(journal: Journal): readonly string[] {
  const rows = listedIncidents(journal)
  if (rows.length === 0) return []
  const shown = rows.slice(0, maxIncidents)
  const idOf = ({ incident }: (typeof rows)[number]): string => truncate(incident.id, maxTitleLength)
  const width = Math.max(...shown.map((each) => idOf(each).length))
  const cells = shown.map((each) => [
    `    ${idOf(each).padEnd(width)}  ${truncate(each.description, maxTitleLength)}`,
    each.at,
    each.firstWrite.text,
    each.restored.text,
    each.gap.text,
    each.lost.text,
  ])
  const heads = ['    incident', 't0', 'first write', 'restored', 'longest gap', 'lost']
  return [
    '',
    row('incidents', `${rows.length}; t0 from ${clockOf(journal).zero}, other times from each incident's t0`),
    ...renderTable([heads, ...cells]).split('\n'),
    ...(rows.length > maxIncidents ? [`    and ${rows.length - maxIncidents} more in journal.json`] : []),
    '',
  ]
}

function dataSetLines(journal: Journal): readonly string[] {
  const rows = dataSetRows(journal)
  if (rows.length === 0) return []
  const cells = rows.map((each) => [
    `    ${each.name}`,
    each.home,
    each.primaries,
    ...[each.firstWrite, each.restored, each.gap, each.lost].map(({ text }) => text),
    each.verdict,
  ])
  const [first, ...heads] = dataSetHeaders
  return [
    '',
    row('data sets', `${rows.length}; the results above are for ${rows[0]?.name}`),
    ...renderTable([[`    ${first}`, ...heads, 'result'], ...cells]).split('\n'),
  ]
}

function countRows(journal: Journal): readonly string[] {
  const { failback, splitBrain, duplicates, epochs } = journal
  const metric = (path: string, value: number | null): string => formatMetric(journal, path, value).text
  const split =
    splitBrain.count === null || splitBrain.count === 0
      ? metric('splitBrain.count', splitBrain.count)
      : `${splitBrain.count} writes over ${formatMetric(journal, 'splitBrain.ms', splitBrain.ms, formatMs).text}`
  const gap = formatFailbackGap(journal).text
  const failed = metric('failback.failed', failback.failed)
  const isWithout = failback.outageMs === null && failback.failed === null && gap === failed
  const { commands, hasEpochs } = describeStack(journal.topology)
  const delivered = formatMetric(journal, 'duplicates.delivered', duplicates.delivered)
  const appliedTwice = metric('duplicates.appliedTwice', duplicates.appliedTwice)
  const epochList = epochs.map((each) => `${each.epoch} ${each.region ?? '?'} (${each.cause})`).join(', ')
  return [
    ...(commands.includes('failback')
      ? [row('failback', isWithout ? gap : `gap ${gap}, ${failed} unsuccessful operations`)]
      : []),
    row(
      'RPO',
      storeLosses(journal)
        .map((store) => lossText(journal, store))
        .join('   ') + formatLossResolution(journal),
    ),
    row('split brain', split),
    ...(delivered === notApplicable && appliedTwice === notApplicable.text
      ? []
      : [row('duplicates', `delivered ${delivered.text}, applied twice ${appliedTwice}`)]),
    row('requests', `${formatRequestCounts(journal).text}; stale reads ${metric('staleReads', journal.staleReads)}`),
    ...(hasEpochs ? [row('epochs', epochList || 'none observed')] : []),
  ]
}

function unknownRows(journal: Journal): readonly string[] {
  const reasons = groupUnknownMetrics(journal)
  const rest = reasons.length - maxReasons
  return [
    ...reasons.slice(0, maxReasons).map(({ reason, metrics }) => {
      const more = metrics.length > maxMetrics ? ` and ${formatCount(metrics.length - maxMetrics, 'more metric')}` : ''
      return row('? unknown', `${metrics.slice(0, maxMetrics).join(', ')}${more}: ${reason}`)
    }),
    ...(rest > 0 ? [row('? unknown', `and ${formatCount(rest, 'more reason')} in journal.json`)] : []),
  ]
}

function harnessRows(journal: Journal): readonly string[] {
  const busy = busyMachineWarning(journal)
  return [
    ...describeLoadDeviations(journal).map((text) => row('! operations', text)),
    ...journal.faults.flatMap((fault) => describeEarlyEnd(fault) ?? []).map((text) => row('! fault', text)),
    ...describeContainerExits(journal).flatMap(({ text, lines }) => [
      row('! exit', text),
      ...lines.map((line) => row('', `| ${line}`)),
    ]),
    ...describeExternalFaults(journal).map((text) => row('! external', text)),
    ...describeStalls(journal).map((text) => row('! stall', text)),
    ...(busy === null ? [] : [row('! machine', busy)]),
  ]
}

/**
 * Renders all results as plain text, about 25 lines for a passing drill.
 * @param changed warnings about files that were modified after the drill
 */
export function renderTerminalReport(journal: Journal, folder: string, changed: readonly string[] = []): string {
  return [
    '',
    verdictLine(journal),
    ...[journal.description ?? [], describeOwnership(journal)].flat().map((each) => `  ${each}`),
    ...changed.map((each) => row('! changed', each)),
    ...(journal.interruption === null ? [] : [row('Ended early', journal.interruption)]),
    '',
    ...objectiveAndCheckRows(journal),
    ...findingRows(journal),
    '',
    ...rtoRows(journal),
    ...incidentLines(journal),
    ...countRows(journal),
    ...dataSetLines(journal),
    ...journal.faults.flatMap((fault) => (fault.requestedTarget === undefined ? [] : row('fault', faultLabel(fault)))),
    ...customStepRows(journal).map((cells) => row('step', cells.join('; '))),
    ...describeNotes(journal).map((note) => row('note', note)),
    ...unknownRows(journal),
    ...harnessRows(journal),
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
    ...objectives.map(({ status, name, measured, demanded: target }) => ({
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

function summaryMetricRows(journal: Journal): readonly string[] {
  const restored = formatRestored(journal, 'rto', journal.rto)
  const reason = restored.why === null ? '' : ` (${truncate(restored.why, maxSummaryDetailLength)})`
  const firstWrite = journal.rto.incident === null ? '' : `; first write: ${formatFirstWrite(journal).text}`
  const source =
    journal.rto.incident === null || firstWriteIncidentSuffix(journal) === '' ? '' : ` (${journal.rto.incident})`
  const losses = storeLosses(journal).map((store) => lossText(journal, store))
  // The top-level metrics cover only the first data set.
  const [dataSet] = Object.keys(journal.dataSets ?? {})
  const scope = dataSet === undefined ? '' : ` (${dataSet})`
  const bound = journal.rpoIsLowerBound ? ' (a lower bound: the page cache survives power-loss)' : ''
  const isolated = Object.entries(journal.rto.areas).flatMap(([area, each]) =>
    each.isolated === undefined ? [] : area,
  )
  return [
    row(`RTO${scope}`, `${restored.text}${source}${reason}${firstWrite}`),
    row(`RPO${scope}`, `${losses.join('; ')}${formatLossResolution(journal)}${conflictCaveat(journal)}${bound}`),
    ...errorRateRows(journal),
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
  return [...head, ...results, ...checks, ...findingRows(journal), ...tail].map(sanitizeLine).join('\n')
}

function verdictLine({ verdict, title, runbook, seed, world }: Journal): string {
  return `${verdict.toUpperCase()}  ${title} (${runbook}, seed ${seed}, world ${world})`
}

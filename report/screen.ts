// One screen that says how a drill went.
import { storesIn } from '#protocol/layout.ts'
import type { Journal } from '#protocol/journal.ts'
import { printable } from '#protocol/names.ts'
import { renderTable } from './distribution.ts'
import { formatMeasured, formatMs } from '#runbook/objectives.ts'
import { settledMs } from '#measure/incidents.ts'
import { clockOf } from './clock.ts'
import { dataSetHeads, dataSetRows } from './data-set-rows.ts'
import {
  failbackGapOf,
  figureOf,
  firstWriteOf,
  isPause,
  longestGapOf,
  movedIn,
  requestsOf,
  restoredOf,
  shareText,
  unknownOf,
} from './figures.ts'
import { collectionTexts, endedEarlyText, outsideTexts, stallTexts } from './harness-words.ts'
import { listedIncidents, restoredInText } from './incident-rows.ts'
import { storeLabels, type StoreName, storeNames } from '#protocol/stores.ts'
import { busyMachine, many, phaseNames, shortened } from './words.ts'

const mostIncidents = 20
const mostReasons = 8
const mostFigures = 6
const mostTitle = 40

const marks = { met: '+', missed: 'x', unknown: '?', pass: '+', fail: 'x' } as const

function row(name: string, text: string): string {
  return `  ${name.padEnd(18)} ${text}`
}

function firstWriteText(journal: Journal, path: string, ms: number | null, resolutionMs: number | null): string {
  return figureOf(journal, `${path}.firstWriteMs`, ms, (value) => formatMeasured(value, resolutionMs, 'less')).text
}

/** Without first writes where the role did not move. */
function areasText(journal: Journal): string {
  const { areas, incident: headline } = journal.rto
  const hasMoved = !journal.incidents.some((each) => each.id === headline && isPause(each))
  const told = Object.entries(areas).map(([area, each]) => {
    const path = `rto.areas.${area}`
    const first = hasMoved ? `${firstWriteText(journal, path, each.firstWriteMs, null)} / ` : ''
    return `${area} ${first}${restoredOf(journal, path, each, true).text}`
  })
  return told.length === 0 ? '' : `${hasMoved ? 'first write / ' : ''}restored: ${told.join('   ')}`
}

function phasesText(journal: Journal): string {
  const { rto } = journal
  const known = phaseNames.filter((name) => rto.phases[`${name}Ms`] !== null)
  if (known.length > 0) return known.map((name) => `${name} ${formatMs(rto.phases[`${name}Ms`])}`).join('  ')
  return figureOf(journal, 'rto.phases', null).text
}

function lossText(journal: Journal, store: StoreName): string {
  const { lostCount, windowMs } = journal.rpo[store]
  const window = figureOf(journal, `rpo.${store}.windowMs`, windowMs, formatMs).text
  const format = (count: number): string =>
    count === 0 || lostCount === null ? `${count} lost` : `${count} lost, window ${window}`
  return `${storeLabels[store]} ${figureOf(journal, `rpo.${store}.lostCount`, lostCount, format).text}`
}

function judgedRows(journal: Journal): readonly string[] {
  const troubles = journal.checks.filter((each) => each.status !== 'pass')
  return [
    ...journal.objectives.map((each) =>
      row(`${marks[each.status]} ${each.name}`, `${each.measured}  (${each.demanded}: ${each.status})`),
    ),
    ...troubles.map((each) => row(`${marks[each.status]} check`, `${each.name}: ${each.reason}`)),
    ...(troubles.length === 0 ? [row('+ checks', `all ${journal.checks.length} passed`)] : []),
  ]
}

function rtoRows(journal: Journal): readonly string[] {
  const { thresholds, rto } = journal
  const hypothesis = `success ${shareText(thresholds.successRate)}, p99 ${formatMs(thresholds.p99Ms)}, over ${thresholds.windowMs / 1000} s, and so for ${settledMs / 1000} s or until the next heal or order`
  return [
    row('RTO first write', firstWriteOf(journal).text),
    row('RTO restored', `${restoredOf(journal, 'rto', rto).text} ${restoredInText(journal)}`.trimEnd()),
    row('restored means', hypothesis),
    ...(areasText(journal) === '' ? [] : [row('by area', areasText(journal))]),
    row('phases', `${phasesText(journal)}${movedIn(journal)}`),
    row('longest gap', longestGapOf(journal, ' without an ack').text),
  ]
}

function incidentLines(journal: Journal): readonly string[] {
  const rows = listedIncidents(journal)
  if (rows.length === 0) return []
  const shown = rows.slice(0, mostIncidents)
  const idOf = ({ incident }: (typeof rows)[number]): string => shortened(incident.id, mostTitle)
  const width = Math.max(...shown.map((each) => idOf(each).length))
  const cells = shown.map((each) => [
    `    ${idOf(each).padEnd(width)}  ${shortened(each.what, mostTitle)}`,
    each.at,
    each.firstWrite.text,
    each.restored.text,
    each.gap.text,
    each.lost.text,
  ])
  const heads = ['    incident', 't0', 'first write', 'restored', 'longest gap', 'lost']
  return [
    '',
    row('incidents', `${rows.length}; t0 from ${clockOf(journal).zero}, the rest from each one's t0`),
    ...renderTable([heads, ...cells]).split('\n'),
    ...(rows.length > mostIncidents ? [`    and ${rows.length - mostIncidents} more in journal.json`] : []),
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
  const [first, ...heads] = dataSetHeads
  return [
    '',
    row('data sets', `${rows.length}; the figures above are those of ${rows[0]?.name}`),
    ...renderTable([[`    ${first}`, ...heads, 'result'], ...cells]).split('\n'),
  ]
}

function countRows(journal: Journal): readonly string[] {
  const { failback, splitBrain, duplicates, epochs } = journal
  const figure = (path: string, value: number | null): string => figureOf(journal, path, value).text
  const split =
    splitBrain.count === null || splitBrain.count === 0
      ? figure('splitBrain.count', splitBrain.count)
      : `${splitBrain.count} writes over ${figureOf(journal, 'splitBrain.ms', splitBrain.ms, formatMs).text}`
  const gap = failbackGapOf(journal).text
  const failed = figure('failback.failed', failback.failed)
  const isWithout = failback.outageMs === null && failback.failed === null && gap === failed
  return [
    row('failback', isWithout ? gap : `gap ${gap}, ${failed} operations without success`),
    row(
      'RPO',
      storesIn(journal.topology, storeNames)
        .map((store) => lossText(journal, store))
        .join('   '),
    ),
    row('split brain', split),
    row(
      'duplicates',
      `delivered ${figure('duplicates.delivered', duplicates.delivered)}, applied twice ${figure('duplicates.appliedTwice', duplicates.appliedTwice)}`,
    ),
    row('requests', `${requestsOf(journal).text}; stale reads ${figure('staleReads', journal.staleReads)}`),
    row(
      'epochs',
      epochs.map((each) => `${each.epoch} ${each.region ?? '?'} (${each.cause})`).join(', ') || 'none seen',
    ),
  ]
}

function unknownRows(journal: Journal): readonly string[] {
  const reasons = unknownOf(journal)
  const rest = reasons.length - mostReasons
  return [
    ...reasons.slice(0, mostReasons).map(({ reason, figures }) => {
      const more = figures.length > mostFigures ? ` and ${many(figures.length - mostFigures, 'more figure')}` : ''
      return row('? unknown', `${figures.slice(0, mostFigures).join(', ')}${more}: ${reason}`)
    }),
    ...(rest > 0 ? [row('? unknown', `and ${many(rest, 'more reason')} in journal.json`)] : []),
  ]
}

function harnessRows(journal: Journal): readonly string[] {
  const busy = busyMachine(journal)
  return [
    ...collectionTexts(journal).map((text) => row('! operations', text)),
    ...journal.faults.flatMap((fault) => {
      const text = endedEarlyText(fault)
      return text === null ? [] : [row('! fault', text)]
    }),
    ...outsideTexts(journal).map((text) => row('! outside', text)),
    ...stallTexts(journal).map((text) => row('! stall', text)),
    ...(busy === null ? [] : [row('! machine', busy)]),
  ]
}

/**
 * Plain text, about 25 lines of up to 110 characters where all went well.
 * @param changed a sentence for each file that is not as the drill wrote it
 */
export function renderScreen(journal: Journal, folder: string, changed: readonly string[] = []): string {
  return [
    '',
    `${journal.verdict.toUpperCase()}  ${journal.title} (${journal.runbook}, seed ${journal.seed}, world ${journal.world})`,
    ...changed.map((each) => row('! changed', each)),
    ...(journal.interruption === null ? [] : [row('Ended early', journal.interruption)]),
    '',
    ...judgedRows(journal),
    '',
    ...rtoRows(journal),
    ...incidentLines(journal),
    ...countRows(journal),
    ...dataSetLines(journal),
    ...unknownRows(journal),
    ...harnessRows(journal),
    '',
    row('Files', folder),
    row('Report', `${folder}/report.html`),
    '',
  ]
    .map((line) => printable(line.replaceAll(/[\n\r\t]+/g, ' ')))
    .join('\n')
}

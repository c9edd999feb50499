// Per-incident results, shared by the terminal, HTML and Markdown reports.
import type { Incident, Journal } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { countsTowardsRto, hasOwnRow } from '#judge/measure/incidents/causes.ts'
import { policy } from '#judge/policy.ts'
import { clockOf } from '../format/clock.ts'
import {
  formatExactPercent,
  formatFirstWriteTime,
  formatLostWrites,
  formatMetric,
  formatRestored,
  formatUpperBound,
  recoveredWithoutFailover,
} from '../format/format-metrics.ts'
import type { ReportTable, Value } from './content.ts'

/**
 * For an incident that a command or a manual step caused, states the delay until its first effect, and the recovery
 * time counted from that command or step. Empty for other incidents.
 */
export function describeRequest(incident: Incident | undefined): string {
  if (incident?.requestedNs === undefined) return ''
  const { cause, requestedNs, t0, restoredMs, restoredRange } = incident
  const delayMs = sinceMs(BigInt(requestedNs), t0.ns)
  const origin = cause === 'manual' ? 'the instruction' : 'the command'
  const start = `measured from the first ${restoredMs === 0 ? 'effect' : 'failure'}, ${formatMs(delayMs)} after ${origin}`
  if (restoredMs === null) return start
  return `${start}; ${restoredRange?.highMs === null ? 'at least ' : ''}${formatMs(delayMs + restoredMs)} from ${origin}`
}

function incidentRow(journal: Journal, incident: Incident, path: string): readonly Value[] {
  const formatFirst = (ms: number): string =>
    recoveredWithoutFailover(incident) ? 'no failover' : formatFirstWriteTime(ms, incident)
  const formatGap = (ms: number): string =>
    incident.longestGapOpen ? `${formatMs(ms)}, still open` : formatUpperBound(ms, incident.longestGapResolutionMs)
  const title = incident.id === incident.cause ? incident.title : `${incident.cause}: ${incident.title}`
  return [
    {
      text: incident.id,
      detail: [title, describeRequest(incident)].filter(Boolean).join('; '),
    },
    { text: formatMs(clockOf(journal).secondsOf(incident.t0.ns) * 1000), why: null },
    formatMetric(journal, `${path}.firstWriteMs`, incident.firstWriteMs, formatFirst),
    formatRestored(journal, path, incident, true),
    formatMetric(journal, `${path}.longestGapMs`, incident.longestGapMs, formatGap),
    formatMetric(journal, `${path}.failed`, incident.failed),
    formatLostWrites(journal, `${path}.rpo`, incident.rpo),
    formatMetric(journal, `${path}.splitBrain.count`, incident.splitBrain.count),
  ]
}

function defineRestored({ thresholds: { windowMs, successRate, p99Ms } }: Journal): string {
  return `Service is restored once ${formatExactPercent(successRate)} of the requests succeed with a p99 latency of at most ${formatMs(p99Ms)} in every ${windowMs / 1000} s window, for ${policy.stableRecoveryMs / 1000} s or until the next heal, fault or command.`
}

export function incidentsTable(journal: Journal, maxIncidents: number): ReportTable {
  const shown = journal.incidents.slice(0, maxIncidents)
  const rest = journal.incidents.length - shown.length
  const more = rest > 0 ? ` journal.json has ${formatCount(rest, 'more incident')}.` : ''
  return {
    title: 'Incidents',
    note: `t0 is the start of an incident, measured from ${clockOf(journal).zero}. The other times are measured from t0. ${defineRestored(journal)}${more}`,
    columns: ['incident', 't0', 'first write', 'restored', 'longest gap', 'unsuccessful', 'lost', 'split brain'],
    rows: shown.map((incident, index) => incidentRow(journal, incident, `incidents[${index}]`)),
  }
}

/** @param incidents some of the journal's incidents */
export function areasTable(journal: Journal, incidents: readonly Incident[]): ReportTable {
  // A single area would repeat its row in the table of incidents.
  const withSeveralAreas = incidents.filter(({ areas }) => Object.keys(areas).length > 1)
  const rows = withSeveralAreas.flatMap((incident) =>
    Object.entries(incident.areas).map(([area, times]) => {
      const path = `incidents[${journal.incidents.indexOf(incident)}].areas.${area}`
      const suffix = recoveredWithoutFailover(incident) ? ' without an ack' : ''
      const first = formatMetric(journal, `${path}.firstWriteMs`, times.firstWriteMs, (ms) => formatMs(ms) + suffix)
      return [incident.id, area, first, formatRestored(journal, path, times, true)]
    }),
  )
  return {
    title: 'Recovery by client area',
    note: 'Times are measured from the start of each incident.',
    columns: ['incident', 'area', 'first write', 'restored'],
    rows,
  }
}

/** Names the kinds of incident that do not count toward the RTO. */
function describeExclusions({ incidents }: Journal): string {
  return [
    ...(incidents.some(({ cause }) => cause === 'failback') ? ['excluding failbacks'] : []),
    ...(incidents.some(({ cause }) => cause === 'outside') ? ['excluding external faults'] : []),
  ].join(', ')
}

/** Identifies the incident behind the RTO, such as `worst of 3 incidents, excluding failbacks: ID`. Empty if it is obvious. */
export function describeWorstIncident(journal: Journal): string {
  const { incidents, rto } = journal
  const judged = incidents.filter(hasOwnRow).filter(({ cause }) => countsTowardsRto(cause))
  const aside = describeExclusions(journal)
  if (judged.length === 0) return aside
  if (incidents.length < 2 || rto.incident === null) return ''
  if (judged.length === 1) return `${rto.incident}, ${aside}`
  return `worst of ${formatCount(judged.length, 'incident')}${aside === '' ? '' : `, ${aside}`}: ${rto.incident}`
}

/** Returns a suffix for the recovery time, such as ` (ID, worst area)`, or an empty string. */
export function recoveryScopeSuffix(journal: Journal): string {
  const { restoredMs, ongoingOutageMs } = journal.rto
  const area = restoredMs === null && ongoingOutageMs === null ? [] : ['worst area']
  const texts = [describeWorstIncident(journal), ...area].filter((part) => part !== '')
  return texts.length === 0 ? '' : ` (${texts.join(', ')})`
}

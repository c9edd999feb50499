// Per-incident results, shared by the terminal, HTML and Markdown reports.
import type { Incident, Journal } from '#protocol/journal.ts'
import { formatMs, countsTowardsRto } from '#harness/runbook/objectives.ts'
import { clockOf } from './clock.ts'
import {
  formatMetric,
  recoveredWithoutFailover,
  formatLostWrites,
  formatRestored,
  type FormattedMetric,
} from './format-metrics.ts'
import { formatCount } from './format.ts'
import { formatUpperBound } from './uncertainty.ts'

export interface IncidentRow {
  readonly incident: Incident
  /** Cause and title. */
  readonly description: string
  /** t0 on the report's clock. */
  readonly at: string
  readonly firstWrite: FormattedMetric
  readonly restored: FormattedMetric
  readonly gap: FormattedMetric
  readonly failed: FormattedMetric
  readonly lost: FormattedMetric
  readonly splitBrain: FormattedMetric
}

export function incidentRows(journal: Journal): readonly IncidentRow[] {
  const { secondsOf } = clockOf(journal)
  return journal.incidents.map((incident, index) => {
    const path = `incidents[${index}]`
    const of = (name: string, value: number | null, format?: (value: number) => string): FormattedMetric =>
      formatMetric(journal, `${path}.${name}`, value, format)
    return {
      incident,
      description: `${incident.cause}: ${incident.title}`,
      at: formatMs(secondsOf(incident.t0.ns) * 1000),
      firstWrite: of('firstWriteMs', incident.firstWriteMs, (value) =>
        recoveredWithoutFailover(incident) ? 'no failover' : formatUpperBound(value, incident.firstWriteResolutionMs),
      ),
      restored: formatRestored(journal, path, incident, true),
      gap: of('longestGapMs', incident.longestGapMs, (value) =>
        incident.longestGapOpen
          ? `${formatMs(value)}, still open`
          : formatUpperBound(value, incident.longestGapResolutionMs),
      ),
      failed: of('failed', incident.failed),
      lost: formatLostWrites(journal, `${path}.rpo`, incident.rpo),
      splitBrain: of('splitBrain.count', incident.splitBrain.count),
    }
  })
}

/** Returns no rows if there is a single incident and the top-level RTO already describes it. */
export function listedIncidents(journal: Journal): readonly IncidentRow[] {
  const isCoveredBySummary = journal.incidents.length === 1 && journal.rto.incident !== null
  return isCoveredBySummary ? [] : incidentRows(journal)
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
  const judged = incidents.filter(({ cause }) => countsTowardsRto(cause))
  const aside = describeExclusions(journal)
  if (judged.length === 0) return aside
  if (incidents.length < 2 || rto.incident === null) return ''
  if (judged.length === 1) return rto.incident
  return `worst of ${formatCount(judged.length, 'incident')}${aside === '' ? '' : `, ${aside}`}: ${rto.incident}`
}

/** Returns a suffix for the recovery time, such as ` (ID, worst area)`, or an empty string. */
export function recoveryScopeSuffix(journal: Journal): string {
  const { restoredMs, stillOutMs } = journal.rto
  const area = restoredMs === null && stillOutMs === null ? [] : ['worst area']
  const texts = [describeWorstIncident(journal), ...area].filter((each) => each !== '')
  return texts.length === 0 ? '' : ` (${texts.join(', ')})`
}

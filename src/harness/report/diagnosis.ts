// Condenses the diagnosis of an incident to the lines that every report shows.
import type { Diagnosis, Evidence, Phase } from '#schema/diagnosis.ts'
import type { Incident } from '#schema/journal.ts'
import { formatMs } from '#schema/values.ts'
import { truncate } from './format.ts'

const maxLines = 6

interface DiagnosisRow {
  readonly duration: string
  readonly phase: string
  /** Such as `sentinel2: +sdown master`; empty if there is none. Untrusted. */
  readonly evidence: string
  readonly setting: string | null
  readonly isLongest: boolean
}

interface DiagnosisSentence {
  /** Untrusted. It does not include the setting. */
  readonly text: string
  readonly setting: string | null
  readonly isCause: boolean
}

/** At most six rows and sentences in total. */
export interface DiagnosisSummary {
  readonly heading: string
  readonly rows: readonly DiagnosisRow[]
  readonly sentences: readonly DiagnosisSentence[]
}

export function phaseLabel({ name, evidence }: Phase): string {
  return name ?? (evidence === null ? 'unexplained' : 'wait until')
}

/** Omits a JSON payload after the message. */
const quote = (evidence: Evidence | null): string =>
  evidence === null ? '' : `${evidence.service}: ${truncate(evidence.text.replace(/:? \{".*/, ''), 100)}`

export const totalMs = (phases: readonly Phase[]): number =>
  phases.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0)

/** Adds up the phases of one name. The shortest ones share the last row. */
function rowsOf({ phases, causes }: Diagnosis): DiagnosisRow[] {
  // A second cause is worth a row only if it quotes a line or names a setting.
  const maxRows = causes[1]?.evidence || causes[1]?.setting ? 3 : 4
  const groups = [...Map.groupBy(phases, (phase) => phase.name ?? phase.evidence).values()]
  // The short gaps between log lines must not add up to displace a wait.
  const weightOf = (group: readonly Phase[]): number =>
    group[0]!.evidence === null && totalMs(group) < totalMs(phases) / 4 ? 0 : totalMs(group)
  const ranked = groups.toSorted((a, b) => weightOf(b) - weightOf(a))
  const shortest = ranked.length > maxRows ? ranked.slice(maxRows - 1) : []
  const rows = groups
    .filter((group) => !shortest.includes(group))
    .map((group) => ({
      duration: formatMs(totalMs(group)),
      phase: phaseLabel(group[0]!),
      evidence: quote(group[0]!.evidence),
      setting: group[0]!.setting,
      isLongest: group === ranked[0],
    }))
  if (shortest.length === 0) return rows
  const rest = phases.filter((phase) => shortest.some((group) => group.includes(phase)))
  const byName = Map.groupBy(rest, ({ name }) => name ?? 'unexplained')
  const parts = [...byName].map(([name, own]) => `${name} ${formatMs(totalMs(own))}`)
  const duration = formatMs(totalMs(rest))
  return [...rows, { duration, phase: 'other', evidence: parts.join(', '), setting: null, isLongest: false }]
}

function describeTakeover({ newPrimary }: Diagnosis): string[] {
  if (newPrimary === null) return []
  const { service, atMs, usedAtMs } = newPrimary
  const use = usedAtMs === null ? 'clients did not use it' : `clients used it ${formatMs(usedAtMs - atMs)} later`
  return [`${service} was primary after ${formatMs(atMs)}; ${use}.`]
}

function describeErrors({ errors }: Diagnosis): string[] {
  const mostFrequent = errors.toSorted((a, b) => b.count - a.count).slice(0, 2)
  const parts = errors
    .filter((group) => mostFrequent.includes(group))
    .map(
      ({ count, reason, areas }) =>
        `${count} × "${truncate(reason, 80)}"${areas.length === 1 ? ` in ${areas[0]}` : ''}`,
    )
  return parts.length === 0 ? [] : [`Clients saw ${parts.join(', then ')}.`]
}

function headingOf({ restoredMs, restoredRange, ongoingOutageMs }: Incident): string {
  if (ongoingOutageMs !== null) return `Why still down after ${formatMs(ongoingOutageMs)}?`
  if (restoredRange?.highMs === null && restoredMs !== null) return `Why ${formatMs(restoredMs)} in this drill?`
  return restoredMs === null || restoredMs === 0 ? 'What happened?' : `Why ${formatMs(restoredMs)}?`
}

/** Returns null if the incident has no diagnosis. */
export function summarizeDiagnosis(incident: Incident): DiagnosisSummary | null {
  const { diagnosis } = incident
  if (diagnosis === null) return null
  const rows = rowsOf(diagnosis)
  const causes = diagnosis.causes.slice(0, maxLines - rows.length - 1).map(({ summary, evidence, setting }) => ({
    text: evidence === null ? `${summary}.` : `${summary} (${quote(evidence)}).`,
    setting,
    isCause: true,
  }))
  let observations = [...describeTakeover(diagnosis), ...describeErrors(diagnosis)]
  if (rows.length + causes.length + observations.length > maxLines) observations = [observations.join(' ')]
  return {
    heading: headingOf(incident),
    rows,
    sentences: [...causes, ...observations.map((text) => ({ text, setting: null, isCause: false }))],
  }
}

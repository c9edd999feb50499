// Condenses the diagnosis of an incident to the lines that every report shows.
import { presentationOf } from '#extensions/registry.ts'
import {
  type Diagnosis,
  type DiagnosisTopic,
  diagnosisTopics,
  type Evidence,
  evidenceOfPhases,
  type Phase,
} from '#schema/journal/diagnosis.ts'
import type { Incident, IncidentCause, Journal } from '#schema/journal/journal.ts'
import { type RuleKind, withholdsPass } from '#schema/journal/rules.ts'
import { formatMs } from '#schema/values.ts'
import type { DiagnosisRow, DiagnosisSentence, DiagnosisSummary } from '#extensions/report-blocks.ts'
import { culpritsOf } from './feature-fixes.ts'

const moves: readonly IncidentCause[] = ['switchover', 'failover', 'failback']
const maxWaits = 3
const maxMainDiagnoses = 4
/** The topics that explain the failure of a rule that names none. */
const topicsByKind: Readonly<Record<RuleKind, readonly DiagnosisTopic[]>> = {
  objective: ['outage'],
  safety: ['loss'],
  liveness: ['outage'],
  validity: [],
  finding: ['outage'],
}

export type { DiagnosisSummary }

const hasCause = ({ causes }: Diagnosis, topic: DiagnosisTopic): boolean =>
  causes.some((cause) => cause.topic === topic)

/**
 * The label for the part of an outage that the logs assign to no phase. It is "unexplained" only if no cause is known
 * for the outage as a whole.
 */
const restLabel = (diagnosis: Diagnosis): string => (hasCause(diagnosis, 'outage') ? 'remainder' : 'unexplained')

export function phaseLabel({ name, evidence }: Phase, diagnosis: Diagnosis): string {
  return name ?? (evidence === null ? restLabel(diagnosis) : 'wait until')
}

/** Quotes a log line, without any JSON payload after the message. */
const quote = (evidence: Evidence | null): string =>
  evidence === null ? '' : `${evidence.service}: ${evidence.text.replace(/:? \{".*/, '')}`

export const totalMs = (phases: readonly Phase[]): number =>
  phases.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0)

/** Returns a row for each phase name, with its total duration. Of the unnamed waits, only the longest get a row. */
function rowsOf(diagnosis: Diagnosis): DiagnosisRow[] {
  const { phases, errors } = diagnosis
  // If the outage has no phases, a single row would only repeat the duration that is in the heading.
  const isUndivided = phases.every(({ name, evidence }) => name === null && evidence === null)
  if (isUndivided && (hasCause(diagnosis, 'outage') || errors.length > 0)) return []
  const waits = phases.filter(({ name, evidence }) => name === null && evidence !== null)
  const shortWaits = waits.toSorted((left, right) => totalMs([right]) - totalMs([left])).slice(maxWaits)
  const shown = phases.map((phase) => (shortWaits.includes(phase) ? { ...phase, evidence: null } : phase))
  const groups = [...Map.groupBy(shown, (phase) => phase.name ?? phase.evidence).values()]
  // Unattributed time is the sum of many short gaps between log lines, so mark it as the longest phase only if it is at
  // least a quarter of the outage.
  const weightOf = (group: readonly Phase[]): number =>
    group[0]!.evidence === null && totalMs(group) < totalMs(phases) / 4 ? 0 : totalMs(group)
  const [longest] = groups.toSorted((left, right) => weightOf(right) - weightOf(left))
  return groups.map((group) => ({
    duration: formatMs(totalMs(group)),
    phase: phaseLabel(group[0]!, diagnosis),
    evidence: quote(evidenceOfPhases(group)),
    setting: group[0]!.setting,
    isLongest: group === longest,
  }))
}

function describeTakeover({ newPrimary }: Diagnosis): string[] {
  if (newPrimary === null) return []
  const { service, atMs, usedAtMs, isResumed } = newPrimary
  const role = isResumed ? 'returned with its old role as primary' : 'was primary'
  const use =
    usedAtMs === null ? 'but acknowledged no write' : `and acknowledged a write ${formatMs(usedAtMs - atMs)} later`
  return [`${service} ${role} after ${formatMs(atMs)}, ${use}.`]
}

function describeErrors({ errors }: Diagnosis, incident: Incident): DiagnosisSentence[] {
  const hasSeveralAreas = Object.keys(incident.areas).length > 1
  const mostFrequent = errors.toSorted((a, b) => b.count - a.count).slice(0, 2)
  const parts = errors
    .filter((group) => mostFrequent.includes(group))
    .map(
      ({ count, reason, areas }) =>
        `${count} × "${reason}"${areas.length === 1 && hasSeveralAreas ? ` in ${areas[0]}` : ''}`,
    )
  if (parts.length === 0) return []
  const quotesApp = mostFrequent.some((group) => group.quotesApp)
  return [{ text: `Clients saw ${parts.join(' and ')}.`, setting: null, isCause: false, quotesApp }]
}

/**
 * Whether the incident is a move of the primary that caused no outage. Either no request failed, or it is a
 * failback that rebuilds the former primary, during most of which users are served.
 */
function isMoveWithoutOutage({ topology }: Journal, { cause, failed, ongoingOutageMs }: Incident): boolean {
  if (topology.rebuildsFormerPrimary && cause === 'failback') return true
  return moves.includes(cause) && failed === 0 && ongoingOutageMs === null
}

function headingOf(journal: Journal, incident: Incident): string {
  const { cause, restoredMs, restoredRange, ongoingOutageMs } = incident
  if (isMoveWithoutOutage(journal, incident)) return `How long did the ${cause} take?`
  if (incident.wasOnlySlow) return 'Why was service slow?'
  if (incident.periods !== undefined) return 'Why was service down?'
  if (ongoingOutageMs !== null) return `Why was service still down after ${formatMs(ongoingOutageMs)}?`
  if (restoredRange?.highMs === null && restoredMs !== null)
    return `Why did the outage last ${formatMs(restoredMs)} in this drill?`
  return restoredMs === null || restoredMs === 0 ? 'What happened?' : `Why did the outage last ${formatMs(restoredMs)}?`
}

/** The topics of the rules that kept the drill from passing, as far as they concern this incident. */
function missedTopics({ rules, rto, incidents }: Journal, { id }: Incident): readonly DiagnosisTopic[] {
  return rules.filter(withholdsPass).flatMap((rule) => {
    const { topics = topicsByKind[rule.kind] } = presentationOf(rule)
    const part = rule.parts?.find(({ subject }) => subject === id)
    const isMissed = part === undefined ? id === (rto.incident ?? incidents[0]?.id) : withholdsPass(part)
    return isMissed ? topics : topics.filter((topic) => topic !== 'outage')
  })
}

/** Returns a summary for each topic about which the diagnosis has something to say. */
export function summarizeDiagnosis(journal: Journal, incident: Incident): readonly DiagnosisSummary[] {
  const { diagnosis } = incident
  if (diagnosis === null) return []
  const missed = [...missedTopics(journal, incident)]
  // A write that is acknowledged and then lost does not count as served, so a loss can be the only reason for an
  // outage.
  if (missed.includes('outage') && !hasCause(diagnosis, 'outage') && diagnosis.errors.length === 0) missed.push('loss')
  const headings = {
    outage: headingOf(journal, incident),
    loss: 'Why were writes lost?',
    corruption: 'Why is the data wrong?',
    jobs: 'What happened to the jobs?',
    return: 'What happened after the heal?',
    service: 'Why did a service not recover?',
    logs: 'What else did the services log?',
  }
  const suffix = journal.incidents.length === 1 ? '' : ` (${incident.id})`
  return diagnosisTopics.flatMap((topic) => {
    const rows = topic === 'outage' ? rowsOf(diagnosis) : []
    const sentences: DiagnosisSentence[] = diagnosis.causes
      .filter((cause) => cause.topic === topic)
      .map(({ summary, evidence, setting, isSymptom }) => ({
        text: evidence === null ? `${summary}.` : `${summary} (${quote(evidence)}).`,
        setting,
        isCause: true,
        isSymptom,
      }))
    // A case at rest sends no write that the new primary could have acknowledged.
    if (topic === 'outage' && !journal.isAtRest) {
      for (const text of describeTakeover(diagnosis)) sentences.push({ text, setting: null, isCause: false })
      sentences.push(...describeErrors(diagnosis, incident))
    }
    if (rows.length + sentences.length === 0) return []
    const question = headings[topic]
    return {
      topic,
      explainsMiss: missed.includes(topic),
      heading: question + suffix,
      question,
      incidentId: incident.id,
      rows,
      sentences,
    }
  })
}

/** States that the cause is unknown, if a failed drill has found only symptoms. */
function admitUnknownCause(journal: Journal, summaries: readonly DiagnosisSummary[]): readonly DiagnosisSummary[] {
  const { verdict, state, rto } = journal
  const isKnown = summaries.some(({ sentences }) => sentences.some(({ isCause, isSymptom }) => isCause && !isSymptom))
  const isNamed = journal.rules.some((result) => result.status === 'fail' && presentationOf(result).namesCause)
  const hasStateFix = state?.block || state?.rows.some((row) => row.missingStep ?? (row.isOpen && row.state === 'lost'))
  if (verdict !== 'fail' || isKnown || isNamed || culpritsOf(journal).length > 0 || hasStateFix) return summaries
  // The phases of an outage that has ended explain its length.
  const first = summaries.find(({ rows }) => rows.length <= 1 || rto.ongoingOutageMs !== null)
  const admission = { text: 'The cause is unknown.', setting: null, isCause: true, isSymptom: true } as const
  return summaries.map((summary) =>
    summary === first ? { ...summary, sentences: [admission, ...summary.sentences] } : summary,
  )
}

/**
 * Splits the diagnoses into the main ones and the others. The main ones are, in this order: all that explain a missed
 * objective, those of the incident that determines the RTO, and those of the first few incidents that have a known
 * cause or were not planned, such as an outage during a heal.
 */
export function diagnosesOf(journal: Journal): Record<'main' | 'others', readonly DiagnosisSummary[]> {
  const { incidents, rto } = journal
  const worst = incidents.filter(({ id }) => id === (rto.incident ?? incidents[0]?.id))
  const notable = incidents.filter(
    ({ cause, diagnosis }) =>
      diagnosis?.causes.some(({ topic }) => topic !== 'logs') === true ||
      ['heal', 'during', 'unexplained'].includes(cause),
  )
  const shown = [...new Set([...worst, ...notable])].slice(0, maxMainDiagnoses)
  const summarize = (incident: Incident) => summarizeDiagnosis(journal, incident)
  const first = shown.flatMap(summarize)
  const rest = incidents.filter((incident) => !shown.includes(incident)).flatMap(summarize)
  const isOptional = ({ explainsMiss }: DiagnosisSummary): boolean => !explainsMiss
  const explaining = [...first, ...rest].filter(({ explainsMiss }) => explainsMiss)
  return {
    main: [...admitUnknownCause(journal, explaining), ...first.filter(isOptional)],
    others: rest.filter(isOptional),
  }
}

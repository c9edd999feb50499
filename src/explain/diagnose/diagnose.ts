// Explains each incident, as a pure function of the record and the log patterns (docs/reference/diagnosis.md).
import { inFlightDuring } from '#judge/measure/history/in-flight.ts'
import { toClientOperation } from '#judge/measure/history/operations.ts'
import { roleChangesOf } from '#judge/measure/metrics/roles.ts'
import type { Drill } from '#judge/measure/measure.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import type { Diagnosis } from '#schema/journal/diagnosis.ts'
import type { LogPattern } from '#schema/journal/log-patterns.ts'
import { describeFailure } from '#schema/load/operation.ts'
import { templateOf } from '#schema/record/log-template.ts'
import { memoize } from '#util/memoize.ts'
import { causesOf, withoutRepeats } from './causes.ts'
import { findClues } from './clues.ts'
import { corruptionCauses } from './corruption.ts'
import { jobCauses } from './jobs.ts'
import { classifyLogs, type Line } from './logs.ts'
import { observeOutage, type Outage } from './outage.ts'
import { phasesOf } from './phases.ts'
import { rejectionCauses, serviceErrors } from './service-errors.ts'

const maxErrorGroups = 20

/** A client's error, in the form of a log line so that patterns apply to it. */
interface Failure extends Line {
  readonly area: string
  /** In the app's own words, if it gave any. */
  readonly shown: string
}

const failedOperationsOf = memoize(({ operations, originNs }: DrillRecord) =>
  operations
    .filter(({ outcome, probe, shed }) => outcome !== 'ok' && !probe && !shed)
    .map((recorded) => ({ ...toClientOperation(recorded, originNs), recorded })),
)

/** The clients' errors in chronological order. As in the RTO, isolated areas do not count. */
function failuresOf({ context, t0Ms, durationMs }: Outage): readonly Failure[] {
  const during = inFlightDuring(failedOperationsOf(context.record), { fromMs: t0Ms, toMs: t0Ms + durationMs })
  const failures = during.flatMap((operation) => {
    const { recorded } = operation
    const { reason: raw, status, area } = recorded
    if (raw === null) return []
    const atMs = Math.max(0, operation.intendedMs - t0Ms)
    if (operation.doneMs < t0Ms || atMs >= durationMs || !context.isCounted(operation)) return []
    // A list of details in parentheses would divide one error into many groups.
    const text = raw.replace(/ \(.*;.*$/, '')
    const shown = recorded.errorText === undefined ? text : describeFailure(recorded)
    const template = `${status} ${templateOf(shown)}`
    return {
      atMs,
      service: 'clients',
      area,
      text,
      shown,
      raw,
      template,
      isMember: false,
      isRoutine: false,
      isNew: true,
    }
  })
  return failures.toSorted((a, b) => a.atMs - b.atMs)
}

function groupErrors(failures: readonly Failure[]): Diagnosis['errors'] {
  return [...Map.groupBy(failures, ({ template }) => template).values()]
    .toSorted((a, b) => b.length - a.length)
    .slice(0, maxErrorGroups)
    .map((alike) => ({
      reason: alike[0]!.shown,
      ...(alike[0]!.shown !== alike[0]!.text && { quotesApp: true as const }),
      count: alike.length,
      areas: [...new Set(alike.map(({ area }) => area))].toSorted(),
      fromMs: alike[0]!.atMs,
      toMs: alike.at(-1)!.atMs,
    }))
    .toSorted((a, b) => a.fromMs - b.fromMs)
}

/** Returns an entry for each incident; null if there is nothing to explain. The topology's patterns take precedence. */
export function diagnose(metrics: Drill, builtIn: readonly LogPattern[]): readonly (Diagnosis | null)[] {
  const { context, incidents, split } = metrics
  if (incidents[0] === undefined) return []
  const settings = context.record.runbook.topology.diagnosis
  const patterns = [...(settings?.patterns ?? []), ...builtIn]
  const lines = classifyLogs(context, incidents[0].cause.t0Ms)
  const observations = { ...metrics, patterns, lines, roles: roleChangesOf(context.record) }
  const diagnoses = incidents.map((incident) => {
    const outage = observeOutage(observations, incident)
    const { durationMs, newPrimary } = outage
    const failures = failuresOf(outage)
    const found = causesOf(outage, failures, split ?? [])
    const known = [...corruptionCauses(outage), ...rejectionCauses(outage, found), ...found, ...jobCauses(outage)]
    const affected = incident === incidents.at(-1) ? metrics.affectedServices : []
    const causes = [...known, ...serviceErrors(outage, known, affected)]
    if (incident === incidents.at(-1) && known.every(({ isSymptom }) => isSymptom))
      causes.push(...findClues(outage, affected))
    if (durationMs === 0 && causes.length === 0 && newPrimary === null) return null
    return { durationMs, phases: phasesOf(outage), newPrimary, causes, errors: groupErrors(failures) }
  })
  return diagnoses.map((diagnosis, index) => {
    const later = diagnoses.slice(index + 1).flatMap((next) => next?.causes ?? [])
    return diagnosis && { ...diagnosis, causes: withoutRepeats(diagnosis.causes, later) }
  })
}

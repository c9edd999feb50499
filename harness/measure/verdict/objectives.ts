// Selects the metrics that each of a runbook's objectives is evaluated against.
import type { ObjectiveResult } from '#protocol/journal.ts'
import type { ActionSpec } from '#protocol/runbook.ts'
import type { Span } from '#protocol/nanoseconds.ts'
import { allLeaves, type LeafStep, methodLeaves, trafficCommandOf } from '#protocol/runbook-steps.ts'
import {
  evaluateObjectives,
  type ExternalCauseFinder,
  type IncidentMetrics,
  type ObjectiveMetrics,
} from './evaluate-objective.ts'
import type { Timing } from '../timing.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import { countedAreas } from '../incidents/recovery.ts'
import type { DrillRecord } from '../record.ts'
import { gapExcuse } from '../uncertainty/excuses.ts'
import type { DrillMetrics, MeasuredIncident } from '../uncertainty/uncertainty.ts'

/** Whether all matching action steps were skipped for this data set because they would not have moved its primary. */
function wereUnnecessary({ runbook, steps }: DrillRecord, matches: (kind: ActionSpec['kind']) => boolean): boolean {
  const ordered = methodLeaves(runbook).flatMap(({ at, step }) =>
    step.action !== undefined && matches(step.action.kind) ? [at] : [],
  )
  const taken = steps.filter(({ at, skipped }) => ordered.includes(at) && skipped === undefined)
  return taken.length > 0 && taken.every(({ action }) => action === null)
}

/** Returns the first reason if all of these steps are optional and unsupported. */
function unsupported(steps: readonly LeafStep['step'][]): string | undefined {
  return steps.every(({ skipped }) => skipped !== undefined) ? steps[0]?.skipped : undefined
}

function skippedObjectives({ record, causes }: MeasurementContext): ObjectiveMetrics['skipped'] {
  const steps = methodLeaves(record.runbook).map(({ step }) => step)
  const moves = steps.filter(
    (step) =>
      step.fault?.background === false ||
      trafficCommandOf(step) !== undefined ||
      (step.action !== undefined && step.action.kind !== 'failback'),
  )
  const failbacks = allLeaves(record.runbook).flatMap(({ step }) => (step.action?.kind === 'failback' ? step : []))
  const wasHome =
    wereUnnecessary(record, (kind) => kind === 'failback') && causes.every(({ kind }) => kind !== 'failback')
  const wasUnaffected = wereUnnecessary(record, (kind) => kind !== 'failback')
  return {
    rto: unsupported(moves) ?? (wasUnaffected ? 'no command affected this data set' : undefined),
    loss: steps.find(({ fault, skipped }) => fault !== undefined && skipped !== undefined)?.skipped,
    failback:
      record.runbook.topology.regions.length === 1
        ? 'there is only one region'
        : (unsupported(failbacks) ?? (wasHome ? 'the home region was already primary' : undefined)),
  }
}

function incidentObjectiveInput({ context, excuses }: DrillMetrics, incident: MeasuredIncident): IncidentMetrics {
  const { cause, firstWrite, firstAck, gap, gapSpan, untilMs } = incident
  const { disturbedBy, describeWanStall, starvation } = excuses
  const ofAreas = countedAreas(incident.areas).map((each) => each.restored)
  const restored = ofAreas.length === 0 ? [incident.restored] : ofAreas
  const afterT0 = (ms: number): Span => ({ fromMs: cause.t0Ms, toMs: Math.min(cause.t0Ms + ms, context.load.toMs) })
  const timed =
    ({ lowMs }: Timing, span: Span): ExternalCauseFinder =>
    (limitMs) =>
      disturbedBy(span, firstWrite.lowMs > limitMs ? limitMs : Infinity) ?? starvation.excuse(span, lowMs - limitMs)
  const slowest = restored.reduce((left, right) => (right.lowMs > left.lowMs ? right : left))
  return {
    id: cause.id,
    cause: cause.kind,
    refused: cause.refused,
    firstWrite,
    restored,
    gap,
    failed: incident.failed,
    excuses: {
      restored: timed(slowest, afterT0(slowest.ms ?? slowest.lowMs)),
      firstWrite:
        firstAck === null ? gapExcuse(excuses, gapSpan) : timed(firstWrite, afterT0(firstAck.doneMs - cause.t0Ms)),
      gap: gapExcuse(excuses, gapSpan),
      failed: (allowed) =>
        disturbedBy(afterT0(Math.max(...restored.map(({ highMs }) => highMs)))) ??
        describeWanStall({ fromMs: cause.t0Ms, toMs: untilMs }) ??
        starvation.excuseFailures(incident.failures, allowed),
    },
    cutOff: incident.cutOff,
  }
}

export function objectiveResults(metrics: DrillMetrics): readonly ObjectiveResult[] {
  const { context, incidents, excuses, gap, gapSpan, stores } = metrics
  const { record, account, load } = context
  const fewest = Math.min(...[...account.areas.values()].map(({ planned }) => planned))
  return evaluateObjectives(record.runbook.objectives, {
    incidents: incidents.map((each) => incidentObjectiveInput(metrics, each)),
    longestGap: gap,
    longestGapExcuse: gapExcuse(excuses, gapSpan),
    stores,
    interruption: record.interruption,
    skipped: skippedObjectives(context),
    meanGapMs: Number.isFinite(fewest) && fewest > 0 ? (load.toMs - load.fromMs) / fewest : null,
  })
}

// Stage 2: divides a history into incidents, each with a cause, a start (t0) and a horizon.
import { regionReturnLimitMs } from '#schema/runbook/runbook.ts'
import { policy } from '../../policy.ts'
import type { History } from '../history/history.ts'
import { faultEnds, faultSpans } from '../history/fault-spans.ts'
import { breakdownIncidents } from './breakdowns.ts'
import { withUniqueIds } from './causes.ts'
import { createMeasurementContext, type MeasurementContext } from './context.ts'
import { type ObservedIncident, observeIncident } from './recovery.ts'

export interface Incidents {
  readonly context: MeasurementContext
  /** Sorted by start time. */
  readonly incidents: readonly ObservedIncident[]
}

export function findIncidents(history: History): Incidents {
  const { record } = history
  const context = createMeasurementContext(history)
  const ofCauses = context.causes.map((cause) => observeIncident(context, cause))
  // A healed region may disrupt the other regions until its `region-return` limit expires, even if it returned sooner.
  // Attribute the outages in that whole period to the heal.
  const ends = faultEnds(record).map((end) => {
    const healMs = context.isolations.find(({ fault, isBlackout }) => fault === end.fault && !isBlackout)?.healMs
    if (healMs === undefined) return end
    const dueMs = healMs + regionReturnLimitMs(record.runbook.objectives)
    return { ...end, fromMs: healMs, toMs: Math.max(end.toMs, dueMs - policy.stableRecoveryMs) }
  })
  const suspects = { ends, inForce: faultSpans(record), originNs: record.originNs }
  const all = [...ofCauses, ...breakdownIncidents(context, ofCauses, suspects)]
  // Faults and commands come first so that they keep their IDs, which the loss reports refer to.
  const ids = withUniqueIds(all.map(({ cause }) => cause))
  const incidents = all
    .map((incident, index) => ({ ...incident, cause: ids[index] ?? incident.cause }))
    .toSorted((left, right) => left.cause.t0Ms - right.cause.t0Ms)
  return { context, incidents }
}

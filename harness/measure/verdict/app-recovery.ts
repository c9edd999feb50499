// Judges how an app recovered from each emulated database failover (contributing/measuring.md#app-recovery).
import type { ResultTable } from '#protocol/consistency.ts'
import type { FaultRecord, ObjectiveResult } from '#protocol/journal.ts'
import { sinceMs } from '#protocol/nanoseconds.ts'
import { appRecoveryLimitMs } from '#protocol/runbook.ts'
import { methodLeaves } from '#protocol/runbook-steps.ts'
import { formatCount, formatMs } from '#protocol/values.ts'
import { exitsDuring } from '../history/exits.ts'
import { isWithin } from '../history/restarts.ts'
import { failoverOf } from '../incidents/causes.ts'
import { evaluateTiming, type Timing, unknownTiming, widenLowerBound } from '../timing.ts'
import type { DrillMetrics, MeasuredIncident } from '../uncertainty/uncertainty.ts'
import { countMisses, downtimeOf, hasCachedReads } from '../history/downtime.ts'
import { combineEvaluations, type Evaluation, formatTiming, unlessExcused, worstFirst } from './evaluate-objective.ts'

interface Failover {
  readonly incident: MeasuredIncident
  readonly fault: FaultRecord
  /** The time from which the database was back, since the drill's origin. */
  readonly backMs: number
  readonly healMs: number
}

interface Recovery extends Evaluation {
  /** From the database's return. */
  readonly timing: Timing
  readonly fault: FaultRecord
}

function timeAfterReturn({ incident: { restored, cutOff, cause }, backMs }: Failover): Timing {
  const downtimeMs = backMs - cause.t0Ms
  const timing = { ...restored, ...widenLowerBound(restored, downtimeMs) }
  if (timing.ms === null) return timing
  const highMs = cutOff.restored === null ? Math.max(0, timing.highMs - downtimeMs) : Infinity
  return { ...timing, ms: Math.max(0, timing.ms - downtimeMs), highMs }
}

/** Describes a failure that counts even if requests succeeded in time; null if there is none. */
function findDefect(
  { context, incidents }: DrillMetrics,
  { incident, fault, backMs, healMs }: Failover,
): string | null {
  const { record, lostByCause } = context
  const [exit] = exitsDuring(record, fault)
  if (exit !== undefined) return `${exit.container} exited`
  const lost = [...lostByCause].find(([cause]) => cause?.id === incident.cause.id)?.[1]
  if (lost !== undefined) return `${formatCount(lost.length, 'acknowledged write')} lost`
  const span = { fromMs: backMs, toMs: incident.untilMs }
  if (incidents.some(({ cause }) => cause.kind === 'during' && isWithin(cause.t0Ms, span))) return 'went down again'
  const { hung = 0, connecting = 0 } = fault.connections ?? {}
  const dueMs = backMs + appRecoveryLimitMs(record.runbook.objectives)
  const misses = countMisses(context, { fromMs: dueMs, toMs: healMs })
  if (misses > 0) return `${formatCount(misses, 'read')} missed existing keys`
  return healMs >= dueMs && hung + connecting > 0 ? `${formatCount(hung + connecting, 'connection')} hung` : null
}

/** Describes why successful requests do not show that the app recovered; null if they do. */
function findDoubt(
  { context }: DrillMetrics,
  { fault, backMs, healMs }: Failover,
  recoveredInMs: number,
): string | null {
  const { record, operations } = context
  const { connections } = fault
  const down = downtimeOf(context, fault)
  // A health check may be cached briefly, and an app that writes may serve its reads from a cache.
  const secondHalf = { ...down, fromMs: (down.fromMs + down.toMs) / 2 }
  const relevantKind = record.runbook.load.reads === 1 ? 'read' : 'write'
  const sent = operations.filter(({ kind, sentMs }) => kind === relevantKind && isWithin(sentMs, secondHalf))
  if (sent.length === 0) return 'too few requests while the database was down; raise load.rate'
  if (sent.some(({ outcome, doneMs }) => outcome === 'ok' && doneMs < down.toMs))
    return relevantKind === 'write'
      ? 'requests succeeded while the database was down; the app acknowledges writes that it has not stored, or does not use this database over TCP'
      : 'requests succeeded while the database was down; use a URL that needs it, over TCP'
  if (hasCachedReads(context, fault))
    return 'reads succeeded while the database was down; use a read that bypasses the cache'
  if (countMisses(context, { fromMs: backMs + recoveredInMs, toMs: healMs }) > 0)
    return 'reads still missed existing keys after requests succeeded again; the app may hide database errors'
  if (connections === undefined) return "the app's connections could not be counted"
  const { open, used, spare, hung, connecting, active, idle } = connections
  if (open === 0 && relevantKind === 'read')
    return 'the app had no open connection, so these requests may bypass its pool; add a write request'
  if (spare === 0) return 'every connection was busy, so the reset of an idle one was not tested; lower load.rate'
  if (open > 0 && used === 0)
    return `the workload used none of the app's ${formatCount(open, 'open connection')}; use requests that go through its pool`
  // A last-in, first-out pool reaches its spare connections only when requests queue, as they do in the silent mode.
  const isPoolCovered = record.faults.some((other) => other.mode === 'silent' && other.connections?.idle === 0)
  const areIdleSpare = fault.mode === 'read-only' && idle < open && isPoolCovered
  const held = hung + connecting + active + (areIdleSpare ? 0 : idle)
  return held === 0
    ? null
    : `the app kept ${formatCount(held, 'broken connection')}; use requests that go through its pool`
}

function judge(metrics: DrillMetrics, incident: MeasuredIncident, fault: FaultRecord): Recovery {
  const { context, excuses } = metrics
  const { runbook, originNs } = context.record
  const common = { id: incident.cause.id, fault, isExcused: false }
  if (fault.databaseBackNs === undefined) {
    const timing = unknownTiming('the failover could not be verified')
    return { ...common, timing, status: 'unknown', text: formatTiming(timing) }
  }
  const healMs = sinceMs(originNs, fault.healBeganNs ?? fault.firstNs)
  const failover = { incident, fault, backMs: sinceMs(originNs, fault.databaseBackNs), healMs }
  const timing = timeAfterReturn(failover)
  const time = timing.ongoingOutageMs === null ? formatTiming(timing) : `still down after ${formatMs(timing.lowMs)}`
  const limitMs = appRecoveryLimitMs(runbook.objectives)
  const result: Recovery = { ...common, timing, status: evaluateTiming(timing, limitMs), text: time }
  const interference = excuses.disturbedBy({ fromMs: incident.cause.t0Ms, toMs: incident.untilMs })
  const defect = findDefect(metrics, failover)
  if (defect !== null) return unlessExcused({ ...result, status: 'missed', text: `${time}; ${defect}` }, interference)
  if (result.status === 'missed') {
    const outage = { fromMs: failover.backMs, toMs: failover.backMs + timing.lowMs }
    return unlessExcused(result, interference ?? excuses.starvation.excuse(outage, timing.lowMs - limitMs))
  }
  if (timing.unknown !== null) return result
  if (timing.highMs === Infinity) return { ...result, text: `${time}; hold longer before the heal, without "until"` }
  const doubt = findDoubt(metrics, failover, timing.highMs)
  return doubt === null ? result : { ...result, status: 'unknown', text: doubt }
}

/** The objective and a table with a row for each failover of the runbook. Both are empty if it has none. */
export function appRecovery(metrics: DrillMetrics): { objectives: ObjectiveResult[]; tables: ResultTable[] } {
  const { record } = metrics.context
  const recoveries = metrics.incidents.flatMap((incident) => {
    const fault = failoverOf(record, incident.cause)
    return fault === undefined ? [] : judge(metrics, incident, fault)
  })
  const rows = methodLeaves(record.runbook).flatMap(({ step: { fault: spec, skipped } }) => {
    if (spec?.kind !== 'database-failover' || spec.background) return []
    const recovery = recoveries.find(({ fault }) => fault.id === spec.id)
    const mode = String(spec['mode'])
    return [
      recovery ? [mode, recovery.status, recovery.text] : [mode, 'not tested', skipped ?? 'the drill ended early'],
    ]
  })
  if (rows.length === 0) return { objectives: [], tables: [] }

  const limit = formatMs(appRecoveryLimitMs(record.runbook.objectives))
  const target = `at most ${limit}, with no crash, second outage, missing data or hung connection`
  const sorted = worstFirst(recoveries, (id) => recoveries.find((recovery) => recovery.id === id)!.timing)
  const table = {
    title: 'Emulated failover',
    note: 'In each mode, the database is unavailable for a fixed time, and then only new connections work.',
    isInSummary: true,
    columns: ['mode', 'result', 'app down after the database was back'],
    rows,
  }
  return { objectives: [combineEvaluations('app-recovery', target, sorted, 'there was no failover')], tables: [table] }
}

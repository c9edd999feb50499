// How an app recovered from each emulated database failover.
import { formatTiming } from '#harness/measure/format.ts'
import { bypassDatabase, countMisses, downtimeOf, readsBypassDatabase } from '#harness/measure/history/downtime.ts'
import { exitsDuring } from '#harness/measure/history/exits.ts'
import { failoverOf } from '#harness/measure/incidents/causes.ts'
import { findStrayErrors } from '#harness/measure/incidents/stray-errors.ts'
import { hasBacklog } from '#harness/measure/services/store-users.ts'
import type { Drill } from '#harness/measure/measure.ts'
import { compareWithLimit, type Timing, widenLowerBound, worstFirst } from '#harness/measure/timing.ts'
import type { MeasuredIncident } from '#harness/measure/uncertainty/uncertainty.ts'
import { isOfOptionalStores } from '#schema/database-failover.ts'
import type { FaultRecord } from '#schema/journal.ts'
import { isWithin, sinceMs } from '#schema/nanoseconds.ts'
import type { Impact } from '#schema/rules.ts'
import { appRecoveryLimitMs } from '#schema/runbook.ts'
import { emulatedFailovers } from '#schema/runbook-steps.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { policy } from '#harness/policy.ts'
import { describeExemptAccount } from '../excuses.ts'
import { fail, type Miss, type Outcome, pass, type Rule, unknown } from '../rule.ts'
import { atMostMs } from './objective.ts'
import { findTrafficDoubt, judgeOptionalStore } from './other-stores.ts'
import { isHopelessOutage } from '../observation-time.ts'

const backlogHint = 'the app had reconnected, but was overloaded; try a lower load.rate'

/** Unlike the other objectives, it has a limit even if the runbook sets none. */
export const appRecovery = {
  id: 'app-recovery',
  kind: 'objective',
  summary:
    'Once the database is back from a `database-failover`, the app recovers within the limit, with no crash, second outage or missing data. While an optional store is down, it keeps serving.',
  remedy:
    'Set timeouts that close their connection and resend no write, handle errors of idle connections, and discard broken ones.',
  excusedBy: ['outside-fault', 'cpu', 'rate-limit'],
  target({ context: { record } }) {
    const { runbook } = record
    if (emulatedFailovers(runbook).length === 0 && runbook.objectives['app-recovery'] === undefined) return undefined
    if (isOfOptionalStores(record)) return 'service continues'
    return `${atMostMs(appRecoveryLimitMs(runbook.objectives))}, with no crash, second outage or missing data`
  },
  notApplicable: ({ context: { record } }) =>
    emulatedFailovers(record.runbook).length === 0 ? 'the runbook has no database-failover' : null,
  judge(drill) {
    const { record } = drill.context
    const verified: Failover[] = []
    const outcomes: Outcome[] = []
    for (const incident of drill.incidents) {
      const fault = failoverOf(record, incident.cause)
      if (fault?.mode !== undefined) {
        const backMs = sinceMs(record.originNs, fault.availableNs!)
        verified.push({ incident, fault, backMs, healMs: sinceMs(record.originNs, fault.healBeganNs ?? fault.firstNs) })
      } else if (fault !== undefined)
        outcomes.push({ ...unknown('unknown: the failover could not be verified'), subject: fault.id })
    }
    for (const failover of worstFirst(verified, timeAfterReturn))
      outcomes.push({ ...judgeFailover(drill, failover), subject: failover.fault.id })
    return outcomes.length > 0 ? outcomes : unknown('not measured: there was no failover')
  },
} as const satisfies Rule

interface Failover {
  readonly incident: MeasuredIncident
  readonly fault: FaultRecord
  /** The time from which the database was back, since the drill's origin. */
  readonly backMs: number
  readonly healMs: number
}

interface Defect {
  readonly impact: Impact
  readonly text: string
}

function judgeFailover(drill: Drill, failover: Failover): Outcome {
  const { incident, fault, backMs, healMs } = failover
  const exemptAccount = fault.demotionDoubts?.exemptAccount
  if (exemptAccount !== undefined) return unknown(describeExemptAccount(exemptAccount))
  const limitMs = appRecoveryLimitMs(drill.context.record.runbook.objectives)
  const timing = timeAfterReturn(failover)
  const comparison = compareWithLimit(timing, limitMs)
  const strayErrors = comparison === 'above' ? describeStrayErrors(drill, failover) : null
  const time = strayErrors ?? describeRecovery(timing, fault.store?.service)
  const isLate = comparison === 'above' && strayErrors === null
  const isHopeless = isHopelessOutage(drill, timing, limitMs, { marginMs: policy.minOutageMs, minMs: 0 })
  const outages: Impact[] = []
  if (isLate) outages.push(timing.ongoingOutageMs === null ? 'slow' : 'down')

  const defect = findDefect(drill, failover)
  if (defect !== null) {
    const miss: Miss = { kind: 'event', fromMs: incident.cause.t0Ms, toMs: incident.untilMs }
    const impacts = defect.impact === 'crash' ? [defect.impact] : [...outages, defect.impact]
    const hasCrashed = defect.impact === 'crash' && drill.context.load.toMs > backMs + policy.windowMs
    return { ...fail(`${defect.text}; ${time}`, [miss]), impacts, isDecisive: hasCrashed || isHopeless }
  }
  if (fault.store?.isOptional) return { ...judgeOptionalStore(drill, fault), impacts: ['degraded'] }
  const relapses = findRelapses(drill, failover)
  const details: string[] = []
  const misses = [...relapses]
  if (relapses.length > 0) {
    details.unshift('went down again')
    outages.push('down')
  }
  if (isLate) {
    if (hasBacklog(drill.context.record, fault)) details.push(backlogHint)
    const excessMs = timing.lowMs - limitMs
    misses.push({ kind: 'delay', fromMs: backMs, toMs: backMs + timing.lowMs, excessMs, isOutage: true })
  }
  // A recovery in time must not hide the reason for the failure.
  const parts = timing.unknown === null ? [time, ...details] : [...details, `the time is ${time}`]
  const reason = comparison === 'within' ? `${details.join('; ')}, although requests ${time}` : parts.join('; ')
  if (misses.length > 0) return { ...fail(reason, misses), impacts: outages, isDecisive: isHopeless }
  if (timing.unknown !== null) return unknown(timing.unknown)
  if (strayErrors !== null) return unknown(`${time}; repeat the case to rule out a broken connection`)
  if (timing.highMs === Infinity) return unknown(`${time}; hold for longer, without "until"`)
  const findUseDoubt = fault.store === undefined ? findRequestDoubt : findTrafficDoubt
  const doubt = findUseDoubt(drill, fault) ?? findRecoveryDoubt(drill, failover, timing.highMs)
  if (doubt !== null) return unknown(doubt)
  return comparison === 'within' ? pass(time) : unknown(time)
}

function describeRecovery(timing: Timing, store = 'the database'): string {
  if (timing.ongoingOutageMs !== null) return `still down ${formatMs(timing.lowMs)} after ${store} returned`
  const isMeasured = timing.unknown === null && timing.unverified === undefined
  return isMeasured ? `recovered ${formatTiming(timing)} after ${store} returned` : formatTiming(timing)
}

/** Null unless only stray errors missed the limit. */
function describeStrayErrors({ context }: Drill, { incident, backMs }: Failover): string | null {
  const stray = findStrayErrors(context, { fromMs: backMs, toMs: incident.untilMs })
  if (stray === null) return null
  return `served again after ${formatMs(stray.recoveredInMs)}, but ${stray.bad} of ${stray.total} later requests failed or were slow`
}

function timeAfterReturn({ incident: { restored, cutOff, cause }, backMs }: Failover): Timing {
  const downtimeMs = backMs - cause.t0Ms
  const timing = { ...restored, ...widenLowerBound(restored, downtimeMs) }
  if (timing.ms === null) return timing
  const highMs = cutOff.restored === null ? Math.max(0, timing.highMs - downtimeMs) : Infinity
  return { ...timing, ms: Math.max(0, timing.ms - downtimeMs), highMs }
}

/** Describes a crash or missing data, which counts even if requests succeeded in time; null if there is none. */
function findDefect({ context }: Drill, { incident, fault, backMs, healMs }: Failover): Defect | null {
  const { record, lostByCause } = context
  const [exit] = exitsDuring(record, fault)
  if (exit !== undefined) return { impact: 'crash', text: `${exit.container} exited` }
  const lost = [...lostByCause].find(([cause]) => cause?.id === incident.cause.id)?.[1]
  if (lost !== undefined)
    return { impact: 'missing-data', text: `${formatCount(lost.length, 'acknowledged write')} lost` }
  const dueMs = backMs + appRecoveryLimitMs(record.runbook.objectives)
  const misses = countMisses(context, { fromMs: dueMs, toMs: healMs })
  return misses > 0 ? { impact: 'missing-data', text: `${formatCount(misses, 'read')} missed existing keys` } : null
}

/** The outages that began after the app had recovered. */
function findRelapses({ incidents }: Drill, { incident, backMs }: Failover): readonly Miss[] {
  const span = { fromMs: backMs, toMs: incident.untilMs }
  return incidents
    .filter(({ cause }) => cause.kind === 'during' && isWithin(cause.t0Ms, span))
    .map(({ cause, restored, untilMs }) => ({
      kind: 'outage',
      fromMs: cause.t0Ms,
      toMs: Math.min(cause.t0Ms + restored.highMs, untilMs),
    }))
}

/** Describes why the requests do not show that they need the main database; null if they do. */
function findRequestDoubt({ context }: Drill, fault: FaultRecord): string | null {
  const { record, account } = context
  const operations = [...context.operations, ...account.probes].filter(({ shed }) => !shed)
  const down = downtimeOf(context, fault)
  // A health check may be cached briefly, and an app that writes may serve its reads from a cache.
  const secondHalf = { ...down, fromMs: (down.fromMs + down.toMs) / 2 }
  const relevantKind = record.runbook.load.reads === 1 ? 'read' : 'write'
  const sent = operations.filter(({ kind, sentMs }) => kind === relevantKind && isWithin(sentMs, secondHalf))
  if (sent.length === 0) return 'too few requests while the database was down; raise load.rate'
  // A write that only enqueues a job needs no database.
  if (!record.stack.effect?.isRead && bypassDatabase(sent, down.toMs))
    return relevantKind === 'write'
      ? 'requests succeeded while the database was down; the app acknowledges writes that it has not stored, or does not use this database over TCP'
      : readsBypassDatabase
  return null
}

/** Describes why successful requests do not show that the app recovered; null if they do. */
function findRecoveryDoubt(
  { context }: Drill,
  { fault, backMs, healMs }: Failover,
  recoveredInMs: number,
): string | null {
  const { faults, originNs } = context.record
  const period = { fromMs: sinceMs(originNs, fault.firstNs), toMs: healMs }
  const kill = faults.find(
    ({ killsProcesses, firstNs }) => killsProcesses && isWithin(sinceMs(originNs, firstNs), period),
  )
  if (kill !== undefined) return `${kill.target} was restarted, so the app may not recover without help`
  if (countMisses(context, { fromMs: backMs + recoveredInMs, toMs: healMs }) > 0)
    return 'reads still missed existing keys after requests succeeded again; the app may hide database errors'
  return null
}

// The course of one incident: how long it lasted, when the database had a primary, and when clients used it.
import { faultSpans } from '#harness/measure/history/fault-spans.ts'
import type { MeasurementContext } from '#harness/measure/incidents/context.ts'
import type { MeasuredIncident } from '#harness/measure/uncertainty/uncertainty.ts'
import type { Drill } from '#harness/measure/measure.ts'
import type { Diagnosis, PhaseEnd, RoleChange } from '#schema/diagnosis.ts'
import type { LogPattern } from '#schema/log-patterns.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import { cutOffSites, type Line } from './logs.ts'
import { failoverOf } from '#harness/measure/incidents/causes.ts'
import type { FaultRecord } from '#schema/journal.ts'

/** Roles are polled, so a change may be observed this much later. */
export const pollLagMs = 1500

/** A period in which a member claimed to be primary. */
export interface Term extends Span {
  readonly service: string
  readonly region: string
  /** The member was also primary before it became unreachable. */
  readonly isResumed: boolean
}

/** The observations of the whole drill, with the times of `lines` in ms from its origin. */
export interface Observations extends Drill {
  readonly lines: readonly Line[]
  readonly roles: readonly RoleChange[]
  readonly patterns: readonly LogPattern[]
}

/** Except for `t0Ms` and within `context` and `incident`, times are in ms from t0. */
export interface Outage extends Pick<Diagnosis, 'durationMs' | 'newPrimary'> {
  readonly context: MeasurementContext
  readonly incident: MeasuredIncident
  readonly patterns: readonly LogPattern[]
  readonly t0Ms: number
  readonly hasEnded: boolean
  /** From t0 until the outage has ended and the next incident begins. */
  readonly lines: readonly Line[]
  readonly terms: readonly Term[]
  readonly stackPhases: readonly PhaseEnd[]
  /** The time from which the database had a reachable primary; Infinity if none was observed. */
  readonly availableMs: number
  /** Set for an emulated database failover, which ended at `availableMs`. */
  readonly failover?: FaultRecord
  /** If no member took over and writes were still down when the fault or the load ended, that time. */
  readonly stuckUntilMs: number | null
}

function termsOf(roles: readonly RoleChange[], t0Ns: bigint): readonly Term[] {
  return roles.flatMap(({ atNs, service, region, role }, index) => {
    if (role !== 'primary') return []
    const next = roles.slice(index + 1).find((change) => change.service === service)
    const last = roles.slice(0, index).findLast((change) => change.service === service && change.role !== 'unreachable')
    const toMs = next === undefined ? Infinity : sinceMs(t0Ns, next.atNs)
    return { service, region, fromMs: sinceMs(t0Ns, atNs), toMs, isResumed: last?.role === 'primary' }
  })
}

export function termsAt(terms: readonly Term[], atMs: number): readonly Term[] {
  return terms.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs)
}

/** A member that returns with its old role takes over only if no other has. */
function findTakeover(terms: readonly Term[], byMs: number): Term | undefined {
  const begun = terms.filter(({ fromMs }) => fromMs > 0 && fromMs <= byMs + pollLagMs)
  return begun.findLast(({ isResumed }) => !isResumed) ?? begun.find(({ fromMs }) => termsAt(terms, fromMs).length < 2)
}

function newPrimaryOf(
  context: MeasurementContext,
  { cause: { t0Ms }, firstAck }: MeasuredIncident,
  terms: readonly Term[],
  durationMs: number,
): Diagnosis['newPrimary'] {
  if (firstAck !== null) {
    const usedAtMs = firstAck.doneMs - t0Ms
    const used = findTakeover(terms, usedAtMs)
    if (used !== undefined) return { service: used.service, atMs: Math.min(used.fromMs, usedAtMs), usedAtMs }
  }
  const term = findTakeover(terms, durationMs)
  if (term === undefined) return null
  const { service, fromMs } = term
  const others = new Set(terms.map((other) => other.service).filter((name) => name !== service))
  const ack = context.writes().acks.find(({ doneMs, node }) => doneMs - t0Ms >= fromMs && !others.has(node ?? ''))
  return { service, atMs: fromMs, usedAtMs: ack === undefined ? null : ack.doneMs - t0Ms }
}

/** Without a measured outage, as in a smooth switchover, the time to explain is that until the first write. */
function durationOf({ restored, firstWrite, firstAck }: MeasuredIncident): number {
  const outageMs = restored.ms ?? restored.ongoingOutageMs ?? 0
  return outageMs === 0 && firstAck !== null ? (firstWrite.ms ?? 0) : outageMs
}

export function observeOutage(observations: Observations, incident: MeasuredIncident): Outage {
  const { context, analysis, patterns } = observations
  const { cause, firstAck, restored, untilMs } = incident
  const { t0Ms } = cause
  const durationMs = durationOf(incident)
  const terms = termsOf(observations.roles, cause.t0Ns)
  const stackPhases = analysis.phases?.get(cause.id) ?? []
  let newPrimary = newPrimaryOf(context, incident, terms, durationMs)
  if (stackPhases.length > 0 && firstAck !== null) {
    const usedAtMs = firstAck.doneMs - t0Ms
    const service = newPrimary?.service ?? firstAck.node ?? 'A standby'
    newPrimary = { service, atMs: Math.min(stackPhases.at(-1)!.atMs, usedAtMs), usedAtMs }
  }

  const isCutOff = cutOffSites(context)
  const keptPrimary = termsAt(terms, 0).some(
    ({ region, toMs }) => toMs > durationMs && !isCutOff(region, t0Ms + durationMs / 2),
  )
  const heal = faultSpans(context.record).find(({ fromMs, toMs }) => fromMs <= cause.lastMs && toMs > cause.lastMs)
  const healMs = heal === undefined || heal.fault.momentary ? Infinity : heal.toMs - t0Ms
  const hasEnded = restored.ongoingOutageMs === null
  const limitMs = Math.min(healMs, durationMs)
  const isStuck =
    (healMs <= durationMs || !hasEnded) &&
    (newPrimary?.atMs ?? Infinity) > limitMs &&
    !context.writes().ackMs.some((atMs) => atMs - t0Ms > Math.max(limitMs / 2, limitMs - 2000) && atMs - t0Ms < limitMs)

  const lines = observations.lines
    .filter(({ atMs }) => atMs >= t0Ms && atMs <= Math.max(untilMs, t0Ms + durationMs))
    .map((line) => ({ ...line, atMs: line.atMs - t0Ms }))
  const outage = {
    context,
    incident,
    patterns,
    t0Ms,
    durationMs,
    hasEnded,
    lines,
    terms,
    stackPhases,
    newPrimary,
    availableMs: newPrimary?.atMs ?? (keptPrimary ? 0 : Infinity),
    stuckUntilMs: isStuck ? limitMs : null,
  }
  const failover = failoverOf(context.record, cause)
  if (failover?.databaseBackNs === undefined) return outage
  const availableMs = sinceMs(cause.t0Ns, failover.databaseBackNs)
  return { ...outage, failover, availableMs, newPrimary: null, stuckUntilMs: null }
}

const failoverWords =
  /fail(ing |ed |-)?over|switch-?over|(pro|de)mot(e|ing|ion)|\belect(ed|ion)|leader|primary|master|standby|replicas?\b|quorum|\b(lease|fenc|(re)?rout(e|ing))|read.?only|upstream|ready to accept/i

/** Selects the new lines that name a member or use the vocabulary of failovers. */
export function relevantLines({ context, lines }: Outage): readonly Line[] {
  const members = new Set(
    context.record.samples.flatMap((sample) => sample.members ?? []).map(({ service }) => service),
  )
  return lines.filter(
    ({ isNew, text }) => isNew && (failoverWords.test(text) || text.split(/[^\w-]/).some((word) => members.has(word))),
  )
}

/** Selects the lines of the outage to which a pattern's `when` applies. */
export function linesFor({ when }: LogPattern, outage: Outage, lines = outage.lines): readonly Line[] {
  const during = lines.filter(({ atMs }) => atMs <= outage.durationMs)
  if (when === 'primary-available') return during.filter(({ atMs }) => atMs >= outage.availableMs)
  if (when === 'no-failover') return during.filter(({ atMs }) => atMs < (outage.stuckUntilMs ?? 0))
  return when === undefined ? during : []
}

// The course of one incident: how long it lasted, when the database had a primary, and when clients used it.
import { faultSpans } from '#judge/measure/history/fault-spans.ts'
import { inFlightDuring } from '#judge/measure/history/in-flight.ts'
import { isBadOperation } from '#judge/measure/history/operations.ts'
import type { MeasurementContext } from '#judge/measure/incidents/context.ts'
import { firstAfter, firstIndex } from '#judge/measure/sorted.ts'
import { lengthOf } from '#judge/measure/timing.ts'
import type { MeasuredIncident, RegionReturn } from '#judge/measure/uncertainty/uncertainty.ts'
import type { Drill } from '#judge/measure/measure.ts'
import type { Rejection } from '#judge/measure/services/rejections.ts'
import type { Diagnosis, PhaseEnd, RoleChange } from '#schema/journal/diagnosis.ts'
import type { LogPattern } from '#schema/journal/log-patterns.ts'
import { type Term, termsAt, termsOf } from '#judge/measure/metrics/roles.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { timedFaultOf } from '#judge/measure/incidents/causes.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import { cutOffSites, findMatches, type Line, membersOf } from './logs.ts'

/** Roles are polled, so a change may be observed this much later. */
export const pollLagMs = 1500

/** The observations of the whole drill, with the times of `lines` in ms from its origin. */
export interface Observations extends Drill {
  readonly lines: readonly Line[]
  readonly roles: readonly RoleChange[]
  readonly patterns: readonly LogPattern[]
}

/**
 * Times are in ms from t0. The exceptions are `t0Ms`, `healMs`, and the times within `context`, `incident` and `roles`.
 */
export interface Outage extends Pick<Diagnosis, 'durationMs' | 'newPrimary'> {
  readonly context: MeasurementContext
  readonly incident: MeasuredIncident
  readonly patterns: readonly LogPattern[]
  readonly t0Ms: number
  readonly hasEnded: boolean
  /** The log lines from t0 until the outage has ended and the next incident begins. */
  readonly lines: readonly Line[]
  readonly terms: readonly Term[]
  readonly roles: readonly RoleChange[]
  /** The returns of the areas that this incident isolated, each with the lines from its heal on. */
  readonly returns: readonly (RegionReturn & { readonly lines: readonly Line[] })[]
  /** The periods in which the ready primary rejected statements. */
  readonly rejections: readonly Rejection[]
  readonly stackPhases: readonly PhaseEnd[]
  /** The time from which the database had a reachable primary; Infinity if none was observed. */
  readonly availableMs: number
  /** Set for an emulated database failover or a dependency's crash, which ended at `availableMs`. */
  readonly failover?: FaultRecord
  /** False for a single region with at most one member, whose return is a restart and never a takeover. */
  readonly canFailOver: boolean
  /** The time at which the fault or the load ended, if no member took over and writes were still down then. */
  readonly stuckUntilMs: number | null
}

/**
 * Finds the term as primary of the member that took over. A member that merely returns with its old role counts only if
 * no other member has taken over.
 */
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
    if (used !== undefined)
      return { service: used.service, atMs: Math.min(used.fromMs, usedAtMs), usedAtMs, isResumed: used.isResumed }
  }
  const term = findTakeover(terms, durationMs)
  if (term === undefined) return null
  const { service, fromMs, isResumed } = term
  const others = new Set(terms.map((other) => other.service).filter((name) => name !== service))
  const ack = context.writes().acks.find(({ doneMs, node }) => doneMs - t0Ms >= fromMs && !others.has(node ?? ''))
  return { service, atMs: fromMs, usedAtMs: ack === undefined ? null : ack.doneMs - t0Ms, isResumed }
}

/**
 * The time at which the cluster accepted the new primary. A member that returns with its old role is not yet accepted
 * while the logs show a failover in progress.
 */
function acceptedMs(
  { atMs, usedAtMs }: NonNullable<Diagnosis['newPrimary']>,
  patterns: readonly LogPattern[],
  lines: readonly Line[],
  durationMs: number,
): number {
  const untilUse = lines.filter((line) => line.atMs <= (usedAtMs ?? durationMs))
  const steps = patterns
    .filter(({ phase, when }) => phase !== undefined && when === undefined)
    .flatMap((pattern) => findMatches(pattern, untilUse).at(pattern.repeats ? -1 : 0) ?? [])
  return Math.max(atMs, ...steps.map((line) => line.atMs))
}

/** The time to explain. Without a measured outage, as in a smooth switchover, it is the time until the first write. */
function durationOf({ restored, firstWrite, firstAck }: MeasuredIncident): number {
  const outageMs = lengthOf(restored)
  return outageMs === 0 && firstAck !== null ? (firstWrite.ms ?? 0) : outageMs
}

export function observeOutage(observations: Observations, incident: MeasuredIncident): Outage {
  const { context, analysis, patterns, roles } = observations
  const { cause, firstAck, restored, untilMs } = incident
  const { t0Ms } = cause
  const durationMs = durationOf(incident)
  const terms = termsOf(roles, cause.t0Ns)
  const firstAckAfter = (ms: number): number | null => {
    const { ackMs } = context.writes()
    const atMs = ackMs[firstAfter(ackMs, ms, (candidateMs) => candidateMs - t0Ms)]
    return atMs === undefined ? null : atMs - t0Ms
  }
  const stackPhases = analysis.phases?.get(cause.id) ?? []
  let newPrimary = newPrimaryOf(context, incident, terms, durationMs)
  const promotion = stackPhases.find(({ promoted }) => promoted !== undefined)
  if (promotion !== undefined) {
    const { promoted, atMs } = promotion
    const beganMs = stackPhases[stackPhases.indexOf(promotion) - 1]?.atMs ?? 0
    const usedAtMs = firstAckAfter(beganMs)
    newPrimary = { service: promoted!, atMs: Math.min(atMs, usedAtMs ?? Infinity), usedAtMs, isResumed: false }
  } else if (stackPhases.length > 0 && firstAck !== null) {
    const usedAtMs = firstAck.doneMs - t0Ms
    const service = newPrimary?.service ?? firstAck.node ?? 'A standby'
    newPrimary = { service, atMs: Math.min(stackPhases.at(-1)!.atMs, usedAtMs), usedAtMs, isResumed: false }
  }

  const isCutOff = cutOffSites(context)
  const keptPrimary = termsAt(terms, 0).some(
    ({ region, toMs }) => toMs > durationMs && !isCutOff(region, t0Ms + durationMs / 2),
  )
  const heal = faultSpans(context.record).find(({ fromMs, toMs }) => fromMs <= cause.lastMs && toMs > cause.lastMs)
  const healMs = heal === undefined || heal.fault.momentary ? Infinity : heal.toMs - t0Ms
  const hasEnded = restored.ongoingOutageMs === null
  const limitMs = Math.min(healMs, durationMs)
  const canFailOver =
    context.record.runbook.topology.regions.length > 1 || new Set(roles.map(({ service }) => service)).size > 1
  const isStuck =
    (healMs <= durationMs || !hasEnded) &&
    (!canFailOver || (newPrimary?.atMs ?? Infinity) > limitMs) &&
    (firstAckAfter(Math.max(limitMs / 2, limitMs - 2000)) ?? Infinity) >= limitMs

  const linesBetween = (fromMs: number, toMs: number): readonly Line[] =>
    observations.lines
      .slice(
        firstIndex(observations.lines.length, (index) => observations.lines[index]!.atMs >= fromMs),
        firstAfter(observations.lines, toMs, ({ atMs }) => atMs),
      )
      .map((line) => ({ ...line, atMs: line.atMs - t0Ms }))
  const lines = linesBetween(t0Ms, Math.max(untilMs, t0Ms + durationMs))
  const faults = faultSpans(context.record).filter(({ fromMs }) => fromMs >= t0Ms && fromMs <= cause.lastMs)
  const returns = observations.returns
    .filter(
      ({ faultId, area }) => cause.isolatedAreas.includes(area) && faults.some(({ fault }) => fault.id === faultId),
    )
    .map((regionReturn) => ({
      ...regionReturn,
      lines: linesBetween(
        regionReturn.healMs,
        regionReturn.healMs + (regionReturn.afterHeal.ms ?? regionReturn.afterHeal.lowMs),
      ),
    }))
  const rejections = (observations.rejections ?? [])
    .filter(({ fromMs }) => fromMs >= t0Ms && fromMs < Math.max(untilMs, t0Ms + durationMs))
    .map((rejection) => ({ ...rejection, fromMs: rejection.fromMs - t0Ms, toMs: rejection.toMs - t0Ms }))
  const primaryMs = newPrimary?.isResumed ? acceptedMs(newPrimary, patterns, lines, durationMs) : newPrimary?.atMs
  const outage = {
    context,
    incident,
    patterns,
    t0Ms,
    durationMs,
    hasEnded,
    lines,
    terms,
    roles,
    returns,
    rejections,
    stackPhases,
    newPrimary,
    availableMs: primaryMs ?? (keptPrimary ? 0 : Infinity),
    canFailOver,
    stuckUntilMs: isStuck ? limitMs : null,
  }
  const failover = timedFaultOf(context.record, cause)
  if ((failover?.mode ?? failover?.crash?.hasReturned) === undefined) return outage
  const availableMs = sinceMs(cause.t0Ns, failover!.availableNs!)
  return { ...outage, failover: failover!, availableMs, newPrimary: null, stuckUntilMs: null }
}

/** A line explains an outage only if this fraction of its repetitions was logged beside a failed or slow request. */
const minCoincidenceRatio = 0.8

export function coincide({ context, t0Ms }: Outage, lines: readonly Line[]): boolean {
  const coinciding = lines.filter(({ atMs }) =>
    inFlightDuring(context.operations, { fromMs: t0Ms + atMs - pollLagMs, toMs: t0Ms + atMs + pollLagMs }).some(
      (operation) => isBadOperation(operation, context.thresholds.p99Ms),
    ),
  )
  return coinciding.length >= minCoincidenceRatio * lines.length
}

const failoverWords =
  /fail(ing |ed |-)?over|switch-?over|(pro|de)mot(e|ing|ion)|\belect(ed|ion)|leader|primary|master|standby|replicas?\b|quorum|\b(lease|fenc|(re)?rout(e|ing))|read.?only|upstream|ready to accept/i

/** Selects the new lines that name a member or use the vocabulary of failovers. */
export function relevantLines({ context, lines }: Pick<Outage, 'context' | 'lines'>): readonly Line[] {
  const members = membersOf(context.record)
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

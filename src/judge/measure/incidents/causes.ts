// Finds the start of each incident (consecutive faults or an operator command).
import { faultName, type FaultSpec } from '#schema/faults/faults.ts'
import type { FaultRecord, Incident, IncidentCause } from '#schema/journal/journal.ts'
import type { Area } from '#schema/topology/sites.ts'
import { trafficKinds } from '#schema/steering/commands.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import { isWithin, sinceMs, spanSince } from '#schema/nanoseconds.ts'
import { allLeaves, type LeafStep, methodLeaves } from '#schema/runbook/runbook-steps.ts'
import { memoize } from '#util/memoize.ts'
import { policy } from '../../policy.ts'
import type { History } from '../history/history.ts'
import { type ClientOperation, isBadOperation, outcomeTimeMs } from '../history/operations.ts'
import type { DrillRecord, ExecutedStep } from '../record.ts'
import { faultEnds, faultSpans, timedFaults } from '../history/fault-spans.ts'
import { findOnsetMs } from './onset.ts'
import { findOutages } from './found-outages.ts'

export interface Cause {
  readonly id: string
  readonly kind: IncidentCause
  readonly title: string
  readonly t0Ns: bigint
  readonly t0Ms: number
  /** Time at which the last of the consecutive faults took effect, or a move that rebuilds a region ended. Otherwise `t0Ms`. */
  readonly lastMs: number
  /** Time that the first fault took to reach all of its targets. */
  readonly widthMs: number
  /** The operator command was rejected or got no response. */
  readonly refused: boolean
  /** Time at which the cause's step ended, or the last of its faults was verified as healed. */
  readonly endMs: number
  readonly isolatedAreas: readonly Area[]
  /** Start of the inject command or the manual step. Set only if t0 was moved to its first effect on clients. */
  readonly requestedNs?: string
  /** Set for a `command` fault or a script on an external system that had no effect on clients. */
  readonly hasNoOnset?: true
  /** Set if the affected areas had been down ever since a fault isolated them, so the heal did not cause the outage. */
  readonly hasStayedDown?: true
  /** Set if a watch saw only a change of server. Its t0 is the first operation that the new server answered. */
  readonly isTakeover?: true | undefined
}

export const isFault = ({ kind }: Cause): boolean => kind === 'fault' || kind === 'outside'

/** Groups fault steps that directly follow one another in the same branch. */
function groupConsecutiveFaults(leaves: readonly LeafStep[]): readonly (readonly LeafStep[])[] {
  const rows: LeafStep[][] = []
  for (const leaf of leaves) {
    if (leaf.step.fault === undefined) continue
    const row = rows.at(-1)
    if (row !== undefined && leaf.before?.fault !== undefined && leaf.before === row.at(-1)?.step) row.push(leaf)
    else rows.push([leaf])
  }
  return rows
}

function faultCauses(record: DrillRecord): readonly Cause[] {
  const counted = record.faults.filter(({ background }) => !background)
  const injected = new Map(counted.filter(({ outside }) => !outside).map((fault) => [fault.id, fault]))
  const rows = groupConsecutiveFaults(methodLeaves(record.runbook)).map((row) =>
    row.flatMap(({ step }) => injected.get(step.fault?.id ?? '') ?? []),
  )
  const ends = new Map(faultEnds(record).map(({ fault, toMs }) => [fault, toMs]))
  const inRows = new Set(rows.flat().map(({ id }) => id))
  const alone = counted.filter(({ id, outside }) => outside || !inRows.has(id)).map((fault) => [fault])
  return [...rows, ...alone].flatMap((row) => {
    const [first] = row.toSorted((left, right) => (BigInt(left.firstNs) < BigInt(right.firstNs) ? -1 : 1))
    if (first === undefined) return []
    const t0Ns = BigInt(first.firstNs)
    return [
      {
        id: row.map(({ id }) => id).join('+'),
        kind: first.outside ? ('outside' as const) : ('fault' as const),
        title: row
          .map(({ outside, ...fault }) => `${faultName(fault)}${outside ? ', external to this drill' : ''}`)
          .join(', '),
        t0Ns,
        t0Ms: sinceMs(record.originNs, t0Ns),
        lastMs: Math.max(...row.map(({ firstNs }) => sinceMs(record.originNs, firstNs))),
        widthMs: sinceMs(t0Ns, first.lastNs),
        refused: false,
        endMs: Math.max(...row.map((fault) => ends.get(fault) ?? Number.POSITIVE_INFINITY)),
        isolatedAreas: row.flatMap((fault) => fault.isolatedAreas),
      },
    ]
  })
}

/** The kind of an operator command or a script; null for any other step. */
export function commandKind({ action, kind, skipped }: ExecutedStep): IncidentCause | null {
  const kinds = ['exec', 'http', 'fence', ...trafficKinds] as const
  return action ?? kinds.find((candidate) => candidate === kind && skipped === undefined) ?? null
}

/**
 * Whether a step is a script. A traffic step in the rollback counts as one, because the load ends too soon to measure a
 * recovery from it.
 */
function isScript({ action, kind, at }: ExecutedStep): boolean {
  return action === null && (['exec', 'http', 'fence'].includes(kind) || at.startsWith('rollback'))
}

function isRebuildingMove({ runbook }: DrillRecord, kind: IncidentCause): boolean {
  return runbook.topology.rebuildsFormerPrimary === true && ['switchover', 'failback'].includes(kind)
}

function stepCauses(record: DrillRecord, isIncluded: (step: ExecutedStep) => boolean): readonly Cause[] {
  const { runbook, originNs } = record
  const stepAt = new Map(allLeaves(runbook).map((leaf) => [leaf.at, leaf.step]))
  const epochsMs = record.events.flatMap(({ kind, atNs }) => (kind === 'epoch-taken' ? sinceMs(originNs, atNs) : []))
  return record.steps.filter(isIncluded).flatMap((executed) => {
    const kind = commandKind(executed)
    if (kind === null) return []
    const step = stepAt.get(executed.at)
    const { fromMs, toMs } = spanSince(originNs, executed)
    const outcomes = step?.action?.outcomes ?? []
    const hasMoved = epochsMs.some((atMs) => atMs >= fromMs && atMs <= toMs)
    return {
      id: kind,
      kind,
      title: step === undefined ? executed.title : titleOf(step),
      t0Ns: BigInt(executed.fromNs),
      t0Ms: fromMs,
      // Such a move may copy data for minutes, both before and after it moves the users.
      lastMs: isRebuildingMove(record, kind) ? toMs : fromMs,
      widthMs: 0,
      refused:
        executed.failed !== null || (outcomes.includes('completed') && outcomes.includes('refused') && !hasMoved),
      endMs: toMs,
      isolatedAreas: [],
    }
  })
}

/** The executed steps with `restore: true`. They end an incident instead of starting one. */
export function restoreSteps({ runbook, steps }: DrillRecord): readonly ExecutedStep[] {
  const paths = methodLeaves(runbook).flatMap(({ at, step }) => (step.exec?.restore ? at : []))
  return steps.filter(({ at }) => paths.includes(at))
}

/**
 * Whether a step runs the recovery plan while a fault is active. Like a restore, such a step
 * ends the fault's incident instead of starting a new one.
 */
function isResponse(record: DrillRecord, step: ExecutedStep): boolean {
  if (step.action !== 'failover' || !record.runbook.topology.hasManualFailover) return false
  const atMs = sinceMs(record.originNs, step.fromNs)
  return faultSpans(record, true).some((span) => !span.fault.background && isWithin(atMs, span))
}

/** Every script except the restores, whether or not it starts an incident. */
export function scriptsOf(record: DrillRecord): readonly Cause[] {
  const restores = restoreSteps(record)
  return stepCauses(record, (step) => isScript(step) && !restores.includes(step))
}

/** Whether some area's last operation of some kind was bad. */
function endsBadly(operations: readonly ClientOperation[], p99Ms: number): boolean {
  return Map.groupBy(operations, ({ area, kind }) => `${area} ${kind}`)
    .values()
    .some((series) => {
      const lastMs = series.reduce((latestMs, { intendedMs }) => Math.max(latestMs, intendedMs), -Infinity)
      return series.some((operation) => operation.intendedMs === lastMs && isBadOperation(operation, p99Ms))
    })
}

/**
 * The scripts that count as causes. An `exec` or `http` step may only inspect the world, so it counts only if clients
 * noticed it or there is no other cause.
 */
function scriptCauses({ record, operations, acks, lost }: History, others: readonly Cause[]): readonly Cause[] {
  const { p99 } = record.runbook['steady-state-hypothesis']
  const scripts = scriptsOf(record)
  const changes = [...[...others, ...scripts].map(({ t0Ms }) => t0Ms), ...faultEnds(record).map(({ fromMs }) => fromMs)]
  const bad = operations.filter((operation) => !operation.shed && isBadOperation(operation, p99))
  const gone = new Set(lost)
  const unexplainedLosses = (lost ?? []).filter(({ sentMs }) =>
    others.every(({ t0Ms, endMs }) => sentMs < t0Ms - policy.stableRecoveryMs || sentMs > endMs),
  )
  const noticed = scripts.filter(({ t0Ms, endMs }) => {
    const untilMs = Math.min(endMs + policy.stableRecoveryMs, ...changes.filter((at) => at > t0Ms))
    // A failover loses only the most recent writes. So if writes after a lost write survived, a later failover cannot
    // explain the loss, and the script is blamed.
    const lastKeptMs = acks.findLast((ack) => ack.doneMs < untilMs && !gone.has(ack))?.sentMs ?? -Infinity
    if (unexplainedLosses.some(({ sentMs, doneMs }) => sentMs >= t0Ms && doneMs < lastKeptMs - policy.maxReorderingMs))
      return true
    const active = faultSpans(record, true).filter((span) => isWithin(t0Ms, span))
    const isolated = new Set(active.flatMap(({ fault }) => fault.isolatedAreas))
    const earlier = operations.filter(({ shed, area, intendedMs }) => !shed && !isolated.has(area) && intendedMs < t0Ms)
    // A script that responds to the outage of a fault, such as a promotion, has not caused the later failures.
    if (active.length > 0 && endsBadly(earlier, p99)) return false
    return bad.some(
      (operation) =>
        !isolated.has(operation.area) && operation.intendedMs >= t0Ms && outcomeTimeMs(operation, p99) < untilMs,
    )
  })
  const causes = noticed.length + others.length === 0 ? scripts.slice(0, 1) : noticed
  if (!record.runbook.topology.hasScriptedFaults || others.length > 0) return causes
  // As with a `command` fault, only an effect on clients proves that a script acted on the system.
  const period = { fromMs: Math.min(...scripts.map(({ t0Ms }) => t0Ms)), toMs: Infinity }
  if (findOnsetMs(record.runbook, operations, period) !== undefined) return causes
  return causes.map((cause) => ({ ...cause, hasNoOnset: true }))
}

/** The cause of an incident that only the clients' operations show. */
export function observedCause(originNs: bigint, t0Ms: number, names: Pick<Cause, 'id' | 'kind' | 'title'>): Cause {
  const t0Ns = originNs + BigInt(Math.round(t0Ms * 1e6))
  return { ...names, t0Ns, t0Ms, lastMs: t0Ms, widthMs: 0, refused: false, endMs: t0Ms, isolatedAreas: [] }
}

/** Moves the t0 of each `command` fault to its first effect, and adds the manual steps that had an effect. */
function withEffects({ record, operations }: History, causes: readonly Cause[]): Cause[] {
  const { runbook, originNs, faults, steps } = record
  const changes = [...causes.map(({ t0Ms }) => t0Ms), ...faultEnds(record).map(({ fromMs }) => fromMs)]
  const nextChangeMs = (afterMs: number): number => Math.min(...changes.filter((atMs) => atMs > afterMs))
  const all = causes.map((cause): Cause => {
    const { t0Ms, lastMs, endMs } = cause
    const requestedNs = cause.t0Ns.toString()
    if (!faults.some(({ hasUnknownOnset, firstNs }) => hasUnknownOnset && firstNs === requestedNs)) return cause
    const onsetMs = findOnsetMs(runbook, operations, { fromMs: t0Ms, toMs: nextChangeMs(lastMs) })
    if (onsetMs === undefined) return { ...cause, hasNoOnset: true }
    const moved = observedCause(originNs, Math.max(t0Ms, onsetMs), cause)
    return { ...moved, lastMs: Math.max(lastMs, onsetMs), endMs, requestedNs }
  })
  for (const step of steps.filter(({ kind, confirmedBy, failed }) => kind === 'manual' && (confirmedBy ?? failed))) {
    const { fromMs, toMs } = spanSince(originNs, step)
    const untilMs = Math.min(toMs + policy.stableRecoveryMs, nextChangeMs(fromMs))
    const onsetMs = findOnsetMs(runbook, operations, { fromMs, toMs: untilMs })
    // A person who responds to an outage or a fault has not caused it.
    if (onsetMs === undefined || onsetMs < fromMs) continue
    if (all.some(({ t0Ms, endMs }) => t0Ms <= onsetMs && onsetMs <= endMs)) continue
    const cause = observedCause(originNs, onsetMs, { id: 'manual', kind: 'manual', title: step.title })
    all.push({ ...cause, endMs: Math.max(onsetMs, toMs), requestedNs: step.fromNs })
  }
  return all
}

/** Makes duplicate IDs unique by appending a number, as in `failback-2`. */
export function withUniqueIds<Named extends { readonly id: string }>(all: readonly Named[]): readonly Named[] {
  const taken = new Set<string>()
  return all.map((cause) => {
    let { id } = cause
    for (let count = 2; taken.has(id); count += 1) id = `${cause.id}-${count}`
    taken.add(id)
    return id === cause.id ? cause : { ...cause, id }
  })
}

/** Returns the faults, operator commands and scripts that start incidents, in chronological order. */
export function causesOf(history: History): readonly Cause[] {
  const { record, load } = history
  const commands = stepCauses(record, (step) => !isScript(step) && !isResponse(record, step))
  const certain = withEffects(history, [...faultCauses(record), ...commands])
  if (record.runbook.traits?.infersIncidents)
    for (const { fromMs, toMs, title, isTakeover } of findOutages(history)) {
      const names = { id: isTakeover ? 'takeover' : 'outage', kind: 'outage', title } as const
      certain.push({ ...observedCause(record.originNs, fromMs, names), endMs: toMs, isTakeover })
    }
  // Clients cannot observe a cause that starts after the load ends.
  const all = [...certain, ...scriptCauses(history, certain)].filter(({ t0Ms }) => t0Ms < load.toMs)
  return withUniqueIds(all.toSorted((left, right) => left.t0Ms - right.t0Ms))
}

const faultLeavesOf = memoize(({ runbook }: DrillRecord) =>
  Map.groupBy(methodLeaves(runbook), ({ step }) => step.fault?.id),
)

/** The runbook's definition of a fault; undefined if no `fault` step caused it. */
export function specOf(record: DrillRecord, { id, outside }: FaultRecord): FaultSpec | undefined {
  return outside ? undefined : faultLeavesOf(record).get(id)?.[0]?.step.fault
}

/** The last of the candidate faults that belongs to the cause. */
function faultAmong(candidates: readonly FaultRecord[], originNs: bigint, cause: Cause): FaultRecord | undefined {
  return candidates.findLast(({ firstNs }) => {
    const atMs = sinceMs(originNs, firstNs)
    return cause.kind === 'fault' && atMs >= cause.t0Ms && atMs <= cause.lastMs
  })
}

/** The last emulated database failover among the faults of a cause. */
export function failoverOf({ faults, originNs }: DrillRecord, cause: Cause): FaultRecord | undefined {
  return faultAmong(
    faults.filter(({ returnsBeforeHeal }) => returnsBeforeHeal),
    originNs,
    cause,
  )
}

/** The fault of a cause that the `app-recovery` rule times. Its limit starts when that fault's targets are back. */
export function timedFaultOf(record: DrillRecord, cause: Cause): FaultRecord | undefined {
  return failoverOf(record, cause) ?? faultAmong(timedFaults(record), record.originNs, cause)
}

/** Failbacks have separate objectives, and faults from outside the drill are not evaluated. */
export function countsTowardsRto(cause: IncidentCause): boolean {
  return cause !== 'failback' && cause !== 'outside'
}

/** A change of the traffic that no client noticed is not worth a row of its own, or a place in a count of incidents. */
export function hasOwnRow({ cause, restoredMs }: Incident): boolean {
  return restoredMs !== 0 || trafficKinds.every((kind) => kind !== cause)
}

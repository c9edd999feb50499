// The types and the assessment logic that all symptoms of a service share.
import { availableNsOf } from '#schema/journal/journal.ts'
import { isBetween, sinceMs, type Span } from '#schema/nanoseconds.ts'
import type { HealthyPeriod, ServiceEvidence } from '#schema/record/service-recovery.ts'
import type { SubscriberList } from '#schema/record/subscriptions.ts'
import type { AcceptSettings } from '#schema/topology/accept.ts'
import { policy } from '../../policy.ts'
import { commandKind } from '../incidents/causes.ts'
import type { DrillRecord } from '../record.ts'
import type { DependencyMap } from './dependencies.ts'
import { countRounds, longestGapMs, neededAbsenceMs, silenceMs } from './recurrence.ts'

export type ServiceRecord = Pick<DrillRecord, 'runbook' | 'originNs' | 'faults' | 'steps' | 'evidence' | 'finalReads'>

/** The period from the first fault or command until the last one was complete or healed. */
interface Disturbance extends Span {
  /** The start of the last fault or command. */
  readonly lastFromMs: number
}

/** Null if nothing was disturbed while the services were observed. */
export function disturbanceOf({ originNs, faults, steps, evidence }: ServiceRecord): Disturbance | null {
  const own = faults.filter(({ outside }) => !outside)
  const commands = steps.filter((step) => commandKind(step) ?? step.confirmedBy)
  const whileObserved = (timesNs: readonly (string | null | undefined)[]): readonly number[] =>
    timesNs
      .flatMap((ns) => (ns ? sinceMs(originNs, ns) : []))
      .filter((atMs) => atMs <= (evidence.services?.observed.toMs ?? -Infinity))
  const startsMs = whileObserved([...own.map(({ firstNs }) => firstNs), ...commands.map(({ fromNs }) => fromNs)])
  if (startsMs.length === 0) return null
  const endsMs = whileObserved([
    ...own.flatMap((fault) => [fault.lastNs, availableNsOf(fault), fault.returnsBeforeHeal ? fault.healedNs : null]),
    ...commands.map(({ toNs }) => toNs),
  ])
  return { fromMs: Math.min(...startsMs), lastFromMs: Math.max(...startsMs), toMs: Math.max(...startsMs, ...endsMs) }
}

/** The workers that were killed with a backlog, and the jobs that were finished in that drill. */
export interface KillBacklog {
  readonly workers: readonly string[]
  readonly jobs: readonly Readonly<{ doneMs: number; waitedMs: number }>[]
}

/** The evidence as of `observed.toMs`. */
export interface Scene extends ServiceEvidence {
  readonly disturbed: Disturbance
  /** The end of the recovery limit. */
  readonly dueMs: number
  /** False if requests still failed at the end, so that workers had nothing to do. */
  readonly isServing: boolean
  readonly map: DependencyMap
  readonly accept: AcceptSettings
  readonly subscribers: readonly SubscriberList[]
  readonly freshWorld: HealthyPeriod | undefined
  readonly backlog: KillBacklog
}

export interface Assessment {
  /**
   * `failed`: the symptom has outlasted the recovery limit, and a healthy period lacks it.
   * `lasting`: it has outlasted the limit, but the healthy period is too short to decide.
   * `open`: it may still end within the limit.
   * `fading`: it has not recurred since the heal, but may do so.
   */
  readonly state: 'failed' | 'lasting' | 'open' | 'fading'
  /** Set if the symptom lasted beyond the recovery limit, but ended before the drill did. */
  readonly hasEnded?: boolean
  /** Set if a longer observation could decide the symptom. */
  readonly needsTime?: boolean
  /** The length of a healthy period that could decide the symptom. */
  readonly neededHealthyMs?: number
  /** The reason why no healthy period can prove that the symptom is new. */
  readonly doubt?: string | undefined
}

export interface Symptom extends Assessment {
  readonly service: string
}

/** The times at which a symptom was observed, such as one error message or the exits of a service. */
export interface BadSeries {
  /** The times, including those before the first fault. */
  readonly timesMs: readonly number[]
  /** The start of the healthy period, which lasts until the first fault. */
  readonly healthyFromMs: number
  /** Whether a fresh world has such bad observations too; undefined if none was observed. */
  readonly isInFreshWorld: boolean | undefined
}

/**
 * Whether the symptom also occurs without a fault. Occurrences before the load count only if they were still recurring
 * when the fault began; otherwise they are due to startup or to an earlier case.
 */
function isNormal({ timesMs, healthyFromMs }: BadSeries, { disturbed }: Scene, own: readonly number[]): boolean {
  const earlier = timesMs.filter((atMs) => atMs < disturbed.fromMs - policy.logClockErrorMs)
  const lastMs = earlier.at(-1) ?? -Infinity
  const gapMs = longestGapMs(earlier.slice(-policy.minRounds))
  const isAsFrequent = own.length <= 1 || gapMs <= policy.jitterFactor * longestGapMs(own)
  return lastMs >= healthyFromMs || (disturbed.fromMs - lastMs <= gapMs && isAsFrequent)
}

function hasEndedBy({ observed, disturbed }: Scene, timesMs: readonly number[]): boolean {
  // Use only the observations since the last fault began, or the time between two faults would look like a retry
  // interval.
  const duringMs = silenceMs(timesMs.filter((atMs) => atMs >= disturbed.lastFromMs))
  // After the heal, even a single long gap is taken as the retry interval, because no fault explains it.
  const sinceHeal = timesMs.slice(
    Math.max(
      0,
      timesMs.findLastIndex((atMs) => atMs <= disturbed.toMs),
    ),
  )
  const gapMs = longestGapMs(sinceHeal.map((atMs) => Math.max(atMs, disturbed.toMs)))
  const afterMs = Math.min(policy.jitterFactor * gapMs, policy.maxSilenceMs)
  return observed.toMs - timesMs.at(-1)! > Math.max(duringMs, afterMs)
}

/** Assesses a series of bad observations. Null if they have ended in time, or are normal. */
export function assessRecurrence(series: BadSeries, scene: Scene): Assessment | null {
  const { observed, disturbed, dueMs, freshWorld } = scene
  const timesMs = series.timesMs.filter((atMs) => isBetween(atMs, disturbed.fromMs, observed.toMs))
  if (timesMs.length === 0 || series.isInFreshWorld || isNormal(series, scene, timesMs)) return null
  const [firstMs, lastMs] = [timesMs[0]!, timesMs.at(-1)!]
  const hasEnded = hasEndedBy(scene, timesMs)
  if (timesMs.length === 1 || lastMs <= disturbed.toMs)
    return hasEnded || lastMs > dueMs ? null : { state: 'fading', needsTime: true }

  const limitBeforeMs = lastMs - (dueMs - disturbed.toMs)
  const neededMs = neededAbsenceMs(timesMs, limitBeforeMs)
  const isProvable = neededMs <= policy.maxHealthyMs
  // The faults explain the earlier observations, so a single one after the heal is no recurrence.
  const isLasting = lastMs > dueMs && firstMs <= limitBeforeMs && timesMs.at(-2)! > disturbed.toMs
  if (hasEnded && !(isLasting && firstMs <= dueMs)) return null
  // A healthy period that is too short to prove that a symptom is new can still show that it is normal.
  const neededHealthyMs = isProvable ? neededMs : policy.minRounds * longestGapMs(timesMs)
  if (!isLasting) return { state: 'open', needsTime: true, neededHealthyMs }

  const fresh = series.isInFreshWorld === undefined ? undefined : freshWorld?.observed
  const healthyMs = Math.max(disturbed.fromMs - series.healthyFromMs, fresh ? fresh.toMs - fresh.fromMs : 0)
  if (healthyMs >= neededMs) return { state: 'failed', hasEnded }
  // Keep observing, because each further recurrence shortens the healthy period that is needed for comparison, and a
  // fresh world can be observed only once.
  const needsTime = !hasEnded && (freshWorld !== undefined || countRounds(timesMs) < policy.minRounds)
  const doubt = isProvable
    ? undefined
    : 'it recurred too rarely to prove that the fault caused it; read the line, and list it under accept.errors if it is harmless'
  return { state: 'lasting', hasEnded, needsTime, neededHealthyMs, doubt }
}

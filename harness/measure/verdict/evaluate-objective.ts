// Evaluates a drill's metrics against its objectives and computes the verdict.
import type { Check, IncidentCause, ObjectiveResult, StoreLoss, Verdict } from '#protocol/journal.ts'
import type { Objectives } from '#protocol/runbook.ts'
import { formatMs } from '#protocol/values.ts'
import { formatMeasuredCount, judgeCount, type MeasuredCount } from '#protocol/counts.ts'
import {
  evaluateTiming,
  isWorse,
  measuredTiming,
  type ObjectiveStatus,
  resolutionOf,
  type Timing,
  worstOf,
} from '../timing.ts'

export interface StoreLossMetrics extends StoreLoss {
  readonly atLeast: number
  readonly unknown: string | null
}

/** Describes a cause other than the service that can explain why `limit` (ms, or a count) was exceeded; null if there is none. */
export type ExternalCauseFinder = (limit: number) => string | null

type TimeMetric = 'restored' | 'firstWrite' | 'gap'

/** The metrics of one incident that objectives are evaluated against. */
export interface IncidentMetrics {
  readonly id: string
  readonly cause: IncidentCause
  /** True if the incident's operator command was rejected or received no response. */
  readonly refused: boolean
  readonly firstWrite: Timing
  /** One timing per area. A definite miss in one area fails the objective even if other areas are unknown. */
  readonly restored: readonly Timing[]
  readonly gap: Timing
  readonly failed: MeasuredCount
  readonly excuses: Readonly<Partial<Record<TimeMetric | 'failed', ExternalCauseFinder>>>
  /** The reason why a time is only a lower bound, which can miss an objective but not meet it. */
  readonly cutOff: Readonly<Partial<Record<TimeMetric, string | null>>>
}

export interface ObjectiveMetrics {
  readonly incidents: readonly IncidentMetrics[]
  readonly longestGap: Timing
  readonly longestGapExcuse: ExternalCauseFinder
  /** By store name, starting with the source of truth. */
  readonly stores: Readonly<Record<string, StoreLossMetrics>>
  /** Why the drill ended early; null: it did not. */
  readonly interruption: string | null
  /** The reasons why the steps that these objectives measure were not executed. */
  readonly skipped: Readonly<Partial<Record<'rto' | 'loss' | 'failback', string | undefined>>>
  /** Mean time between operations in the least active area. Used to suggest a higher load. */
  readonly meanGapMs: number | null
}

/** Formats a timing as a range, as one value if the uncertainty is below 1 %, or as the reason why it has no value. */
export function formatTiming({ unverified, ...timing }: Timing): string {
  if (unverified !== undefined) return `${formatTiming(timing)}, unverified: ${unverified}`
  const { ms, lowMs, highMs, ongoingOutageMs, unknown } = timing
  if (unknown !== null) return `unknown: ${unknown}`
  if (ms === null) return `not recovered when the load ended, after ${formatMs(ongoingOutageMs)}`
  if ((resolutionOf(timing) ?? 0) < Math.max(0.5, ms / 100)) return formatMs(ms)
  return Number.isFinite(highMs) ? formatRangeMs(lowMs, highMs) : `at least ${formatMs(lowMs)}`
}

const worstStatus = (all: readonly ObjectiveStatus[]): ObjectiveStatus =>
  (['missed', 'unknown', 'met'] as const).find((each) => all.includes(each)) ?? 'unknown'

export interface Evaluation {
  readonly id: string
  readonly status: ObjectiveStatus
  readonly text: string
  /** True if the target was exceeded, but possibly for a reason other than the service. */
  readonly isExcused: boolean
}

/** Changes `missed` to `unknown` if an external cause can explain the miss. */
export function unlessExcused<Result extends Evaluation>(evaluation: Result, excuse: string | null): Result {
  if (evaluation.status !== 'missed' || excuse === null) return evaluation
  return { ...evaluation, status: 'unknown', text: `${evaluation.text}, ${excuse}`, isExcused: true }
}

/**
 * Evaluates incidents, ignoring rejected commands that would meet the objective trivially. An outage after a rejected
 * command still counts, because the response may have been lost or the primary may already have been fenced.
 */
function withoutRefused(
  incidents: readonly IncidentMetrics[],
  judge: (incident: IncidentMetrics) => Evaluation,
): readonly Evaluation[] {
  const all = incidents.map(judge)
  const relevant = all.filter(({ status }, index) => !incidents[index]!.refused || status !== 'met')
  if (relevant.length > 0) return relevant
  return all.map((each) => ({ ...each, status: 'unknown', text: 'unknown: the command was rejected' }))
}

const timingsOf = (incident: IncidentMetrics, metric: TimeMetric): readonly Timing[] => [incident[metric]].flat()

function evaluateIncident(
  incident: IncidentMetrics,
  metric: TimeMetric,
  targetMs: number,
  meanGapMs: number | null,
): Evaluation {
  const { id, excuses, cutOff } = incident
  const timings = timingsOf(incident, metric)
  const status = worstStatus(timings.map((each) => evaluateTiming(each, targetMs)))
  const ofStatus = timings.filter((each) => evaluateTiming(each, targetMs) === status)
  const worst = worstOf(ofStatus)!
  const isOpen = worst.ms !== null && worst.highMs === Number.POSITIVE_INFINITY
  const isInconclusive = status === 'unknown' && worst.ms !== null && !isOpen && worst.unverified === undefined
  const rate = meanGapMs === null ? null : Math.ceil((1000 / meanGapMs) * 3)
  const hint = isInconclusive
    ? `; the load is too low to resolve this objective, so raise load.rate${rate === null ? '' : ` to at least ${rate}/s per area`}`
    : ''
  const value =
    status === 'missed' && worst.unknown !== null ? `at least ${formatMs(worst.lowMs)}` : formatTiming(worst)
  const reason = worst.ms === null ? null : (cutOff[metric] ?? null)
  const note = isOpen ? ', and writes had not resumed when the load ended' : hint
  const text = reason === null ? `${value}${note}` : `at least ${formatMs(worst.lowMs)}; ${reason}`
  if (reason !== null && status === 'met') return { id, status: 'unknown', text, isExcused: false }
  return unlessExcused({ id, status, text, isExcused: false }, excuses[metric]?.(targetMs) ?? null)
}

export function combineEvaluations(
  name: string,
  target: string,
  all: readonly Evaluation[],
  none: string,
): ObjectiveResult {
  const status = worstStatus(all.map((each) => each.status))
  const ofStatus = all.filter((each) => each.status === status)
  // Prefer an excused miss, which has a measured value, to a result without one.
  const worst = ofStatus.find(({ isExcused }) => isExcused) ?? ofStatus[0]
  return {
    name,
    target,
    measured:
      worst === undefined ? `not measured: ${none}` : all.length === 1 ? worst.text : `${worst.text} (${worst.id})`,
    status,
    incidents: all.map(({ id, status: each, text }) => ({ id, measured: text, status: each })),
  }
}

/** Sorts the worst result first, because the first result becomes the objective's measured value. */
export function worstFirst(all: readonly Evaluation[], of: (id: string) => Timing): readonly Evaluation[] {
  return all.toSorted((left, right) =>
    isWorse(of(left.id), of(right.id)) ? -1 : isWorse(of(right.id), of(left.id)) ? 1 : 0,
  )
}

function evaluateTimeObjective(
  name: string,
  targetMs: number | undefined,
  incidents: readonly IncidentMetrics[],
  metric: TimeMetric,
  { none, meanGapMs }: { readonly none: string; readonly meanGapMs: number | null },
): readonly ObjectiveResult[] {
  if (targetMs === undefined) return []
  const worstOfId = new Map(incidents.map((each) => [each.id, worstOf(timingsOf(each, metric))] as const))
  const all = withoutRefused(incidents, (each) => evaluateIncident(each, metric, targetMs, meanGapMs))
  const sorted = worstFirst(all, (id) => worstOfId.get(id) as Timing)
  return [combineEvaluations(name, `at most ${formatMs(targetMs)}`, sorted, none)]
}

function evaluateCountObjective(
  name: string,
  max: number | undefined,
  incidents: readonly IncidentMetrics[],
  none: string,
): readonly ObjectiveResult[] {
  if (max === undefined) return []
  const found = ({ failed }: IncidentMetrics): number => failed.count ?? failed.atLeast
  const all = withoutRefused(
    incidents.toSorted((left, right) => found(right) - found(left)),
    ({ id, failed, excuses }) =>
      unlessExcused(
        { id, status: judgeCount(failed, max), text: formatMeasuredCount(failed), isExcused: false },
        excuses.failed?.(max) ?? null,
      ),
  )
  return [combineEvaluations(name, `at most ${max}`, all, none)]
}

/** Formats the RPO of a store whose loss is known: its range, and the longest of any separate windows. */
export function formatLossWindow({ windowMs, windowRange, windows = [] }: StoreLoss): string {
  if (windowRange === undefined) return formatMs(windowMs)
  const { lowMs, highMs } = windowRange
  if (highMs === null) return `at least ${formatMs(lowMs)}`
  if (windows.length < 2) return formatRangeMs(lowMs, highMs)
  const longest = windows.toSorted((left, right) => right.lowMs - left.lowMs).slice(0, 3)
  const parts = longest.map((window) => `${window.count} in ${formatMs(window.lowMs)} at ${window.incident}`)
  return `${formatRangeMs(lowMs, highMs)} (longest of ${windows.length} windows: ${parts.join(', ')})`
}

/** A target of 0 allows no loss. Any other is compared with the bounds of the longest loss window. */
function rpo(targetMs: number | undefined, stores: ObjectiveMetrics['stores']): readonly ObjectiveResult[] {
  if (targetMs === undefined) return []
  const results = Object.entries(stores).map(([name, loss]) => {
    const { lostCount, windowMs, windowRange, atLeast, unknown } = loss
    if (lostCount === null) {
      const found = atLeast > 0 ? `, at least ${atLeast} lost` : ''
      const status = atLeast > 0 && targetMs === 0 ? ('missed' as const) : ('unknown' as const)
      return { text: `${name} unknown (${unknown ?? 'not measured'})${found}`, status }
    }
    if (lostCount > 0 && windowMs === null)
      return {
        text: `${name} ${lostCount} lost outside any incident`,
        status: targetMs === 0 ? ('missed' as const) : ('unknown' as const),
      }
    if (lostCount === 0 && windowRange?.highMs !== null) return { text: `${name} 0`, status: 'met' as const }
    const bounds = measuredTiming(windowMs ?? 0, windowRange?.lowMs, windowRange?.highMs ?? Infinity)
    const status = targetMs === 0 ? 'missed' : evaluateTiming(bounds, targetMs)
    return { text: `${name} ${lostCount} lost, ${formatLossWindow(loss)}`, status }
  })
  // If all stores are unknown for the same reason, report it once.
  const reasons = new Set(Object.values(stores).map((each) => (each.lostCount === null ? each.unknown : undefined)))
  const [reason] = reasons
  const isAlike =
    reasons.size === 1 && reason !== undefined && Object.values(stores).every((each) => each.atLeast === 0)
  return [
    {
      name: 'rpo',
      target: targetMs === 0 ? 'no acknowledged write lost' : `at most ${formatMs(targetMs)}`,
      measured: isAlike
        ? `${Object.keys(stores).join(', ')} unknown: ${reason ?? 'not measured'}`
        : results.map((each) => each.text).join(', '),
      status: worstStatus(results.map((each) => each.status)),
      incidents: [],
    },
  ]
}

/** @param none the reason why the drill never reached the point of data loss; null if it did */
function lostWrites(
  target: number | undefined,
  { lostCount, atLeast, unknown }: StoreLossMetrics,
  none: string | null,
): readonly ObjectiveResult[] {
  if (target === undefined) return []
  const found = Math.max(lostCount ?? 0, atLeast)
  return [
    {
      name: 'lost-writes',
      target: `at least ${target} found`,
      measured:
        lostCount === null
          ? `unknown: ${unknown ?? 'not measured'}; at least ${found}`
          : `${lostCount}${none === null ? '' : `: ${none}`}`,
      status: found >= target ? 'met' : lostCount === null || none !== null ? 'unknown' : 'missed',
      incidents: [],
    },
  ]
}

/** Failbacks have separate objectives, and faults from outside the drill are not evaluated. */
export function countsTowardsRto(cause: IncidentCause): boolean {
  return cause !== 'failback' && cause !== 'outside'
}

/** Marks an objective as met because it does not apply to this world or data set. */
export const notApplicable =
  (why: string) =>
  (result: Omit<ObjectiveResult, 'measured' | 'status'>): ObjectiveResult => ({
    ...result,
    measured: `not applicable: ${why}`,
    status: 'met',
  })

function unlessSkipped(results: readonly ObjectiveResult[], why: string | undefined): readonly ObjectiveResult[] {
  return why === undefined ? results : results.map(notApplicable(why))
}

export function evaluateObjectives(objectives: Objectives, metrics: ObjectiveMetrics): readonly ObjectiveResult[] {
  const { skipped, incidents, interruption, meanGapMs, longestGap, longestGapExcuse, stores } = metrics
  const failbacks = incidents.filter(({ cause }) => cause === 'failback')
  const others = incidents.filter(({ cause }) => countsTowardsRto(cause))
  const noOther = { none: 'there was no fault, switchover or failover', meanGapMs }
  const hasPlannedIncident = incidents.some(({ cause }) => cause !== 'unexplained' && cause !== 'outside')
  const rtoResults = [
    ...evaluateTimeObjective('rto', objectives.rto, others, 'restored', noOther),
    ...evaluateTimeObjective('rto-first-write', objectives['rto-first-write'], others, 'firstWrite', noOther),
  ]
  const [primary] = Object.values(stores)
  const noLoss = hasPlannedIncident ? interruption : noOther.none
  const lossResults = primary === undefined ? [] : lostWrites(objectives['lost-writes'], primary, noLoss)
  const noFailback = { none: 'there was no failback', meanGapMs }
  const overall: IncidentMetrics[] = [
    {
      id: 'drill',
      cause: 'fault',
      refused: false,
      firstWrite: longestGap,
      restored: [longestGap],
      gap: longestGap,
      failed: { count: null, atLeast: 0, unknown: null },
      excuses: { gap: longestGapExcuse },
      cutOff: { gap: others.flatMap(({ cutOff }) => cutOff.firstWrite ?? [])[0] ?? null },
    },
  ]
  const failbackResults = [
    ...evaluateTimeObjective('failback-gap', objectives['failback-gap'], failbacks, 'gap', noFailback),
    ...evaluateCountObjective('failback-failed', objectives['failback-failed'], failbacks, noFailback.none),
  ]
  return [
    ...unlessSkipped(rtoResults, others.length === 0 ? skipped.rto : undefined),
    ...rpo(objectives.rpo, stores),
    ...unlessSkipped(lossResults, skipped.loss),
    ...evaluateTimeObjective('longest-gap', objectives['longest-gap'], overall, 'gap', { none: '', meanGapMs }).map(
      (each) => ({
        ...each,
        incidents: [],
      }),
    ),
    ...unlessSkipped(failbackResults, skipped.failback),
  ]
}

/** `fail` if anything failed, otherwise `unknown` if anything is unknown, otherwise `pass`. */
export function verdictOf(objectives: readonly ObjectiveResult[], checks: readonly Check[]): Verdict {
  if (objectives.some((each) => each.status === 'missed') || checks.some((each) => each.status === 'fail'))
    return 'fail'
  if (objectives.some((each) => each.status === 'unknown') || checks.some((each) => each.status === 'unknown'))
    return 'unknown'
  return 'pass'
}

/** Formats an uncertain duration, such as `1.1-1.3 s` or `860-940 ms`. Rounds outwards, so the bounds remain valid. */
export function formatRangeMs(lowMs: number, highMs: number): string {
  const [low, high] = [Math.round(Math.max(0, lowMs)), Math.round(highMs)]
  if (low >= high) return formatMs(highMs)
  if (high < 1000) return `${low}-${high} ms`
  const hundredths = [Math.floor(low / 10), Math.ceil(high / 10)]
  const digits = hundredths.every((each) => each % 10 === 0) ? 1 : 2
  return `${hundredths.map((each) => (each / 100).toFixed(digits)).join('-')} s`
}

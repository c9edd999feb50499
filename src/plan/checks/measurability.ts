// Rejects objectives and abort conditions that the drill cannot measure, for example because the load is too low.
// The metrics are defined in contributing/measuring.md.
import { isMix } from '#schema/load/http-template.ts'
import { type Objectives, type Runbook } from '#schema/runbook/runbook.ts'
import { expectedOperations } from '#schema/runbook/runbook-load.ts'
import { formatExactMs, formatMs, maxAreaRate, maxDrillMs, maxTotalRate } from '#schema/values.ts'
import {
  allLeaves,
  isInRecoveryPlan,
  leadingLeaves,
  type LeafStep,
  mayDisturb,
  type Path,
  precedes,
} from '#schema/runbook/runbook-steps.ts'
import { sum } from '#util/distribution.ts'
import { policy } from '#judge/policy.ts'
import type { Problem } from '#schema/problem.ts'
import { durationOf, watchedMs } from '../runbook/duration.ts'
import { disturbs } from './applicability.ts'

/**
 * An objective's target must be at least this many times the mean interval between operations. This limits the
 * measurement's uncertainty to a third of the target.
 */
const minGapsPerTarget = 3
/** Limits the probability that random arrivals alone exceed a `longest-gap` target to e^-3, or about 5 %. */
const randomGapMargin = 3
/** Tolerance for floating-point error. */
const roundingMs = 1e-6
/** Rounds up, ignoring floating-point error. */
const ceilMs = (ms: number): number => Math.ceil(ms - roundingMs)
const needsWrites = 'this needs writes, but load.reads is 1. Lower load.reads.'

type Name = keyof Objectives

/**
 * @param totalLoad the load in the user's file, to which hints refer; `runbook.load` may be one data set's part of it
 * @param rateName the key or option with which the user set the rate
 */
export function measurabilityProblems(
  runbook: Runbook,
  totalLoad: Runbook['load'],
  rateName = 'load.rate',
): readonly Problem[] {
  return [
    ...lossProblems(runbook, rateName),
    ...abortConditionProblems(runbook),
    ...lengthProblems(runbook),
    ...unreachableLimitProblems(runbook),
    ...decisionProblems(runbook),
    ...gapProblems(runbook, totalLoad, rateName),
    ...recoveryWindowProblems(runbook),
    ...rareOperationProblems(runbook),
    ...rareRequestProblems(runbook),
    ...expectationProblems(runbook, totalLoad, rateName),
  ]
}

const at = (name: Name): Path => ['objectives', name]

/** Rejects an RPO if the drill performs too few writes to make it meaningful. */
function lossProblems({ load, objectives, method, rollback }: Runbook, rateName: string): readonly Problem[] {
  if (objectives.rpo === undefined || load.reads === 1) return []
  const writes = expectedOperations(load, watchedMs([...method, ...rollback])) * (1 - load.reads)
  if (writes >= policy.minWindowOperations) return []
  const message = `rpo needs at least ${policy.minWindowOperations} writes, but the hold and wait-for steps cover about ${Number(writes.toPrecision(2))}. Raise ${rateName}.`
  return [{ path: at('rpo'), message }]
}

/** Rejects abort conditions that can never trigger, or cover too few operations. */
function abortConditionProblems(runbook: Runbook): readonly Problem[] {
  const { load } = runbook
  const { p99, 'success-rate': success, 'no-acks-for': silenceMs } = runbook['abort-when'] ?? {}
  const problems: Problem[] = []
  if (silenceMs !== undefined && load.reads === 1)
    problems.push({ path: ['abort-when', 'no-acks-for'], message: needsWrites })
  if (p99 !== undefined && p99.aboveMs >= load.timeout)
    problems.push({
      path: ['abort-when', 'p99'],
      message: `a limit of ${formatExactMs(p99.aboveMs)} is not below the timeout. Use less than ${formatExactMs(load.timeout)} (load.timeout).`,
    })
  const minMs = ceilMs(policy.minWindowOperations * meanGaps(runbook).ofAreaMs)
  for (const [name, condition] of [['success-rate', success] as const, ['p99', p99] as const])
    if (condition !== undefined && condition.forMs < minMs)
      problems.push({
        path: ['abort-when', name],
        message: `the window in ${JSON.stringify(condition.text)} is too short to cover ${policy.minWindowOperations} operations per area. Use at least ${formatExactMs(minMs)}.`,
      })
  return problems
}

function lengthProblems(runbook: Runbook): readonly Problem[] {
  const { minMs } = durationOf(runbook)
  if (minMs <= maxDrillMs) return []
  const [longest] = allLeaves(runbook).toSorted((one, other) => (other.step.hold ?? 0) - (one.step.hold ?? 0))
  const message = `the holds add up to ${formatExactMs(minMs)}. Shorten them to at most ${maxDrillMs / 3_600_000}h (${formatExactMs(maxDrillMs)}).`
  return [{ path: [...(longest?.path ?? []), 'hold'], message }]
}

/** Rejects limits that exceed the drill's maximum duration or number of operations. */
function unreachableLimitProblems(runbook: Runbook): readonly Problem[] {
  const { load, objectives, 'abort-when': stop } = runbook
  const { maxMs } = durationOf(runbook)
  // A manual step makes the duration unbounded.
  if (allLeaves(runbook).some(({ step }) => step.manual !== undefined)) return []
  const times: readonly (readonly [Path, number | undefined])[] = [
    [at('longest-gap'), objectives['longest-gap']],
    [['abort-when', 'no-acks-for'], stop?.['no-acks-for']],
    [['abort-when', 'success-rate'], stop?.['success-rate']?.forMs],
    [['abort-when', 'p99'], stop?.p99?.forMs],
  ]
  const counts: readonly (readonly [Path, number | undefined])[] = [
    [at('failback-failed'), objectives['failback-failed']],
    ...allLeaves(runbook).flatMap((leaf) =>
      (['failed', 'acked'] as const).map((name) => [[...leaf.path, 'expect', name], leaf.step.expect?.[name]] as const),
    ),
  ]
  const max = Math.ceil(expectedOperations(load, maxMs))
  return [
    ...times
      .filter(([, limit]) => (limit ?? 0) > maxMs)
      .map(([path, limit = 0]) => ({
        path,
        message: `${formatExactMs(limit)} is longer than this drill can last. Use at most ${formatExactMs(maxMs)}.`,
      })),
    ...counts
      .filter(([, limit]) => (limit ?? 0) > max)
      .map(([path, limit]) => ({
        path,
        message: `this drill has fewer than ${limit} operations. Use at most ${max}.`,
      })),
  ]
}

/** Rejects an assumed time to decide that alone misses the RTO. */
function decisionProblems(runbook: Runbook): readonly Problem[] {
  const { rto = Infinity } = runbook.objectives
  const decisionMs = sum(leadingLeaves(runbook).map(({ step }) => step.hold ?? 0))
  if (decisionMs < rto) return []
  const message = `the outage includes the ${formatExactMs(decisionMs)} to decide, so it cannot meet the rto of ${formatExactMs(rto)}. Shorten the decision, or raise objectives.rto.`
  return [{ path: at('rto'), parameter: 'decision', message }]
}

/** The mean interval between operations in one area, and between writes across all areas. */
export function meanGaps({ load }: Pick<Runbook, 'load'>): { readonly ofAreaMs: number; readonly ofWritesMs: number } {
  return { ofAreaMs: (1000 * load.from.length) / load.rate, ofWritesMs: 1000 / (load.rate * (1 - load.reads)) }
}

/**
 * The smallest target that can be measured. For `longest-gap` it grows with the drill's length, because a longer drill
 * has longer random gaps between writes.
 */
function minTargetMs(name: Name, gapMs: number, lengthMs: number): number {
  const randomGapFactor = name === 'longest-gap' ? Math.log(Math.max(1, lengthMs / gapMs)) + randomGapMargin : 0
  return gapMs * Math.max(minGapsPerTarget, randomGapFactor)
}

function gapProblems(runbook: Runbook, totalLoad: Runbook['load'], rateName: string): readonly Problem[] {
  const { load, objectives } = runbook
  const share = load.from.length / totalLoad.from.length
  const lengthMs = durationOf(runbook).minMs
  const targets = (['rto', 'app-recovery', 'rto-first-write', 'longest-gap'] as const).map((name) => ({
    name,
    path: at(name),
    targetMs: objectives[name],
  }))
  // Check `no-acks-for` like `longest-gap`, so that a random gap between writes does not abort a healthy drill.
  const noAcks = { name: 'longest-gap' as const, path: ['abort-when', 'no-acks-for'] }
  const all = [...targets, { ...noAcks, targetMs: runbook['abort-when']?.['no-acks-for'] }]
  return all.flatMap(({ name, path, targetMs }) => {
    const isOfArea = name === 'rto' || name === 'app-recovery'
    if (targetMs === undefined || (!isOfArea && load.reads === 1)) return []
    const gapAt = (rate: number): number =>
      meanGaps({ load: { ...load, rate: rate * share } })[isOfArea ? 'ofAreaMs' : 'ofWritesMs']
    const minTargetAt = (rate: number): number => minTargetMs(name, gapAt(rate), lengthMs)
    const isMeasurable = (rate: number): boolean => targetMs >= minTargetAt(rate) - roundingMs
    // The longest gap is taken over the whole load, including the start of a ramp.
    const lowest = Math.min(totalLoad.rate, name === 'longest-gap' && totalLoad.ramp ? totalLoad.ramp.from : Infinity)
    const key = lowest < totalLoad.rate ? 'load.ramp.from' : rateName
    if (isMeasurable(lowest)) return []
    const maxRate = Math.min(maxTotalRate, maxAreaRate * totalLoad.from.length)
    const rate = minSufficientRate(isMeasurable, maxRate)
    const subject = isOfArea ? 'operations in an area' : 'writes'
    const minMs = ceilMs(minTargetAt(lowest))
    // Suggest a higher rate only if an allowed rate is sufficient.
    const help = rate === null ? '' : ` (or set ${key} >= ${rate}/s)`
    return [
      {
        path,
        message: `${formatExactMs(targetMs)} is too short to measure at ${key} ${lowest}/s, where ${subject} are ${formatMs(gapAt(lowest))} apart on average. Use at least ${formatExactMs(minMs)}${help}.`,
      },
    ]
  })
}

/** Binary search for the lowest sufficient integer rate; null if even `max` is insufficient. */
function minSufficientRate(suffices: (rate: number) => boolean, max: number): number | null {
  if (!suffices(max)) return null
  let [low, high] = [0, Math.ceil(max)]
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    if (suffices(middle)) high = middle
    else low = middle
  }
  return high
}

/**
 * Rejects a method that ends too soon. Measuring the RTO requires a full window of load after the last fault or action.
 */
function recoveryWindowProblems(runbook: Runbook): readonly Problem[] {
  if (runbook.objectives.rto === undefined) return []
  const leaves = allLeaves(runbook).filter((leaf) => !isInRecoveryPlan(leaf))
  const isScript = ({ step }: LeafStep) => (step.exec ?? step.http) && !step.exec?.['loses-host']
  const last = leaves.findLast((leaf) => disturbs(leaf) && !isScript(leaf))
  if (last === undefined) return []
  const rest = leaves.filter((leaf) => !precedes(leaf, last)).map(({ step }) => step)
  const restMs = watchedMs(rest)
  const neededMs = Math.max(policy.windowMs, ceilMs(policy.minWindowOperations * meanGaps(runbook).ofAreaMs))
  if (rest.some((step) => step.manual !== undefined) || restMs >= neededMs) return []
  return [
    {
      path: last.path,
      message: `the drill ends ${restMs === 0 ? 'right' : formatExactMs(restMs)} after this step, too soon to measure rto. Follow it with at least ${formatExactMs(neededMs)} of hold or wait-for steps (${policy.minWindowOperations} operations per area, ${formatExactMs(policy.windowMs)} minimum).`,
    },
  ]
}

/** Rejects a load in which reads or writes are so rare that all of them could fail without violating the hypothesis. */
function rareOperationProblems(runbook: Runbook): readonly Problem[] {
  const { load, objectives, 'steady-state-hypothesis': steady } = runbook
  if ((objectives.rto ?? objectives['app-recovery']) === undefined) return []
  const share = steady['success-rate']
  const [rare, some] = load.reads >= share ? ['write', 1 - load.reads] : ['read', load.reads]
  if (some === 0 || 1 - some < share) return []
  return [
    {
      path: ['load', 'reads'],
      message: `only ${percent(some)} % of operations are ${rare}s, so with success-rate >= ${percent(share)}%, rto is met even if every ${rare} fails. Use more than ${percent(1 - share)} % of ${rare}s, or none.`,
    },
  ]
}

/** Rejects a rate that is too low to send each of the workload's requests every 2 s from each client area. */
function rareRequestProblems({ load, topology: { requests = [] } }: Runbook): readonly Problem[] {
  const minRate = Math.ceil((requests.length * load.from.length) / 2)
  if (!isMix(requests) || load.rate >= minRate) return []
  const message = `each of the ${requests.length} requests must be sent at least every 2 s. Use at least ${minRate}/s, or fewer requests.`
  return [{ path: ['load', 'rate'], message }]
}

const percent = (share: number): number => Number((100 * share).toPrecision(3))

/** Rejects an `expect` whose hold step covers too few operations to be meaningful. */
function expectationProblems(runbook: Runbook, { from: areas }: Runbook['load'], rateName: string): readonly Problem[] {
  const { load } = runbook
  return allLeaves(runbook).flatMap((leaf, _, leaves) => {
    const { expect, hold = 0 } = leaf.step
    if (expect === undefined) return []
    const path = [...leaf.path, 'expect']
    if (expect.acked !== undefined && load.reads === 1) return [{ path: [...path, 'acked'], message: needsWrites }]
    if (expect.acked !== undefined && !leaves.some((other) => mayDisturb(other.step) && !precedes(leaf, other)))
      return [{ path, message: 'nothing stops writes before this hold. Add a fault or an action first.' }]
    const idle = expect.from?.find((area) => !areas.includes(area))
    if (idle !== undefined)
      return [{ path: [...path, 'from'], message: `${idle} generates no load. Choose from ${areas.join(', ')}.` }]
    const rate = load.rate * ((expect.from ?? areas).length / areas.length)
    const perSecond = expect.acked === undefined ? rate : rate * (1 - load.reads)
    const neededMs = ceilMs((1000 * policy.minWindowOperations) / perSecond)
    if (leaf.step.hold === undefined || hold >= neededMs) return []
    const subject = expect.acked === undefined ? 'operations' : 'writes'
    const message = `a hold of ${formatExactMs(hold)} is too short to cover ${policy.minWindowOperations} ${subject} at this ${rateName}. Hold for at least ${formatExactMs(neededMs)}.`
    return [{ path, message }]
  })
}

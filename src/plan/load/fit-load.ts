// Fits the load of a built-in runbook to the measured speed of an app. Pure.
import { describeStack } from '#extensions/registry.ts'
import { type AppSpeed, type Calibration, defaultFinalRate, finalRateOf } from '#schema/runbook/calibration.ts'
import { genericDefaults } from '#schema/runbook/generic-defaults.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { Path } from '#schema/runbook/runbook-steps.ts'
import { runbooksToRun } from '../runbook/cases.ts'
import { measurabilityProblems } from '../checks/measurability.ts'
import type { LimitContext } from '../runbook/objectives.ts'

/**
 * The app's capacity must be this many times the load's rate. Probe writes add half of the rate, and the remaining
 * capacity lets the app clear the backlog after an outage.
 */
const headroom = 4
/**
 * The app's capacity must be this many times the rate to which a light load rises after a heal. This is less than
 * `headroom`, because the backlog comes from the lower rate before the heal, and a light load has no probe writes.
 */
const headroomAfterHeal = 2
/** The final sample of any other load has probe writes, but no backlog to clear. */
const headroomOfSample = 3
/** At this rate, a sample without errors is complete within the shortest observation, even after a wait for steady. */
const maxSampleRate = 60
/**
 * A load that was fitted earlier is reused as long as the app still has this fraction of the required headroom. The
 * tolerance is needed because two measurements of an app's speed always differ.
 */
const keptHeadroom = 0.6
/** The rates to choose from. Coarse steps give most runs the same rate. */
const rates = [1, 2, 3, 5, 10, 20, 30, 40]
/** The latency limit, as a multiple of the mean latency. */
const p99Factor = 5

/**
 * Sets `adjustable` on a runbook with an HTTP workload. It names the load settings that the user has not stated, and
 * that may therefore be fitted to the app's speed.
 */
export function withAdjustableLoad(runbook: Runbook, context: LimitContext): Runbook {
  const { topology, load } = runbook
  const { isAvailabilityOnly, defaults } = describeStack(topology)
  const isBuiltIn = (...path: Path): boolean => context.originInRunbook(path).kind === 'built-in'
  const isOfApp = (isAvailabilityOnly || topology.writeHosts !== undefined) && !topology.hasNoContainers
  if (!isOfApp || load.ramp !== undefined || !isBuiltIn('load', 'rate')) return runbook
  const hasDefaultTimeout = isBuiltIn('load', 'timeout') && load.timeout === genericDefaults.timeout
  const hasDefaultLimit =
    isBuiltIn('steady-state-hypothesis', 'p99') && defaults.stated?.['steady-state-hypothesis']?.p99 === undefined
  return { ...runbook, adjustable: hasDefaultTimeout && hasDefaultLimit ? 'rate-and-latency' : 'rate' }
}

/** The highest rate to which the load may rise at the end, and the headroom that the app needs for that. */
function finalLoadOf(runbook: Runbook): Readonly<{ rate: number; headroom: number }> | undefined {
  const { traits, topology, load, calibration } = runbook
  if (traits?.hasLightLoad) return { rate: finalRateOf(runbook)!, headroom: headroomAfterHeal }
  // The measurement of the app's speed shows neither how many jobs its workers can do, nor its rate limit.
  const hasHiddenLimit = (topology.effect ?? topology.rateLimit ?? topology.possibleWorkers?.[0]) !== undefined
  const isFastEnough = (calibration?.builtInRate ?? load.rate) >= defaultFinalRate
  if (hasHiddenLimit || isFastEnough || runbook.adjustable === undefined || traits?.hasUnplannedSteps) return undefined
  return { rate: calibration?.finalRate ?? maxSampleRate, headroom: headroomOfSample }
}

/** The capacity at which an app gets the rates that the runbook states. */
export function sufficientCapacity(runbook: Runbook): number {
  const final = finalLoadOf(runbook)
  return Math.max(headroom * runbook.load.rate, final === undefined ? 0 : final.headroom * final.rate)
}

/** The capacity that an app needs in order to keep a load that was fitted earlier. */
export function minCapacity(fitted: Runbook): number {
  return keptHeadroom * sufficientCapacity(fitted)
}

export function canCarry(fitted: Runbook, { capacity, latencyMs }: AppSpeed): boolean {
  const isLimitFitted = fitted.adjustable === 'rate-and-latency'
  const meetsLimit = !isLimitFitted || keptHeadroom * p99Factor * latencyMs <= fitted['steady-state-hypothesis'].p99
  return capacity >= minCapacity(fitted) && meetsLimit
}

export function isSameLoad(left: Runbook, right: Runbook): boolean {
  const settingsOf = (caseRunbook: Runbook) =>
    [caseRunbook.load.rate, finalRateOf(caseRunbook), caseRunbook['steady-state-hypothesis'].p99].join()
  return settingsOf(left) === settingsOf(right)
}

function canMeasureAt(runbook: Runbook, rate: number): boolean {
  const load = { ...runbook.load, rate }
  const underLoad = runbooksToRun({ ...runbook, load }).filter((caseRunbook) => !caseRunbook.case?.isAtRest)
  return (
    rate >= load.from.length && underLoad.every((caseRunbook) => measurabilityProblems(caseRunbook, load).length === 0)
  )
}

/** Chooses a rate, but never one that is too low for the runbook's objectives. */
function chooseRate(runbook: Runbook, maxRate: number, builtInRate: number): number {
  const usable = [...rates.filter((rate) => rate < builtInRate && canMeasureAt(runbook, rate)), builtInRate]
  return usable.findLast((rate) => rate <= Math.ceil(maxRate)) ?? usable[0]!
}

/**
 * Chooses a smaller `load.sample` for a low rate, at which sending the default number of requests would take 30 s. The
 * minimum of 50 requests is still enough to use every connection of the app's pool.
 */
function chooseSample(rate: number): number | undefined {
  return rate > 1 && rate < 20 ? Math.max(50, 12 * rate) : undefined
}

export function fitLoad(stated: Runbook, { latencyMs, capacity }: AppSpeed): Runbook {
  const { adjustable, 'steady-state-hypothesis': hypothesis } = stated
  const rate = chooseRate(stated, capacity / headroom, stated.load.rate)
  const calibration: Calibration = { latencyMs, capacity, rate, builtInRate: stated.load.rate }
  const final = finalLoadOf(stated)
  if (final !== undefined)
    calibration.finalRate = Math.max(rate, chooseRate(stated, capacity / final.headroom, final.rate))
  // A light load is too low to measure anything, so its final rate decides on the sample and the limits.
  const isLight = stated.traits?.hasLightLoad === true
  if (rate === stated.load.rate && (!isLight || calibration.finalRate === final?.rate))
    return { ...stated, calibration }
  const load = {
    ...stated.load,
    rate,
    sample: stated.load.sample ?? chooseSample(isLight ? calibration.finalRate! : rate),
  }
  const p99Ms = 500 * Math.ceil((p99Factor * latencyMs) / 500)
  if (adjustable === 'rate' || p99Ms <= hypothesis.p99) return { ...stated, calibration, load }
  return {
    ...stated,
    calibration: { ...calibration, p99Ms },
    load: { ...load, timeout: load.timeout + p99Ms - hypothesis.p99 },
    'steady-state-hypothesis': { ...hypothesis, p99: p99Ms },
  }
}

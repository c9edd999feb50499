// Statistics for deciding whether a recurring event has really started or stopped. Examples are an error that recurs
// after a fault but not before it, and a call to a dependency that recurs before a fault but not after it.
import { policy } from '../../policy.ts'

export function gapsOf(timesMs: readonly number[]): readonly number[] {
  return timesMs.slice(1).map((atMs, index) => atMs - timesMs[index]!)
}

/** The longest gap between the times; zero if there is none. */
export function longestGapMs(timesMs: readonly number[]): number {
  return gapsOf(timesMs).reduce((longestMs, gapMs) => Math.max(longestMs, gapMs), 0)
}

/**
 * How long an event must be absent before its series counts as ended. This is the longest next gap that jitter and
 * exponential backoff could produce.
 */
export function silenceMs(timesMs: readonly number[]): number {
  const gapsMs = gapsOf(timesMs)
  const [longestMs = 0, secondMs = 0, thirdMs] = gapsMs.toSorted((left, right) => right - left)
  const stepFactor = policy.jitterFactor * policy.backoffFactor
  // A single long gap does not indicate a retry loop: it may only separate the start of an outage from its end.
  const isLoop = longestMs <= stepFactor * secondMs
  const isGrowing =
    isLoop &&
    thirdMs !== undefined &&
    Math.min(gapsMs.at(-1)!, gapsMs.at(-2)!) > thirdMs &&
    longestMs > policy.backoffFactor * gapsMs[0]!
  const nextMs = (isGrowing ? stepFactor : policy.jitterFactor) * longestMs
  const shortestMs = thirdMs === undefined ? policy.loneSilenceMs : policy.windowMs
  return Math.max(shortestMs, Math.min(nextMs, isLoop ? policy.maxSilenceMs : policy.slowLoopMs))
}

/**
 * Counts the rounds of a retry loop or a periodic job. Gaps much shorter than the longest lie within one round, and are
 * not counted.
 */
export function countRounds(timesMs: readonly number[]): number {
  const shortestMs = policy.minRoundRatio * longestGapMs(timesMs)
  return gapsOf(timesMs).filter((gapMs) => gapMs > shortestMs).length
}

/**
 * The multiple of the longest gap that a silence must last. Among random events, the next gap exceeds `factor` times
 * the longest of n gaps with the probability 1/(n + 1) * 2/(n + 2) * ... * factor/(n + factor). A timer, with or
 * without jitter, does so more rarely.
 */
function neededFactor(rounds: number): number {
  let factor = 0
  for (let chance = 1; chance > policy.symptomSignificance; chance *= factor / (rounds + factor)) factor += 1
  return factor
}

/**
 * How long a recurring event must be absent for the absence to be statistically significant; Infinity if the event did
 * not recur.
 * @param coveredFromMs the events before this time may be ignored if that removes the longest gap
 */
export function neededAbsenceMs(timesMs: readonly number[], coveredFromMs: number): number {
  const longestMs = longestGapMs(timesMs)
  if (longestMs === 0) return Infinity
  const neededMs = longestMs * neededFactor(Math.min(countRounds(timesMs), policy.maxRounds))
  const later = timesMs.slice(gapsOf(timesMs).lastIndexOf(longestMs) + 1)
  return later[0]! <= coveredFromMs ? Math.min(neededMs, neededAbsenceMs(later, coveredFromMs)) : neededMs
}

// The behavior of one request under a fault, and its recovery (contributing/resilience-map.md).
import type { Behavior } from '#schema/map.ts'
import { percentile } from '../incidents/service.ts'
import { type Column, hasFailed, hasTimedOut, latencyOf, type Sample, doubtAbout } from './samples.ts'

/** Ten samples miss a request that fails every third time in under 2 % of the cases. A slow load gets the minimum. */
export const sampleSize = { baseline: 3, min: 5, wanted: 10 }
/** Fewer failures may not happen in every run. */
export const certainFailures = 3
/** Enough to exhaust a pool of ten workers or connections, which is a common default. */
export const wantedTimeouts = 12
/** The added latency of a slow request. It lies between the common timeouts of 500 ms and 1 s. */
export const slowMs = { possibly: 450, nominal: 750, certainly: 950 }
/** Good samples in a row that show a recovery. */
const streaks = { unaffected: 3, affected: 5, relapsed: 20 }

/** The upper quartile of the latest samples, because a queue builds up, and only some requests may be slow. */
export function typicalLatencyOf(samples: readonly Sample[]): number | null {
  return percentile(samples.slice(-sampleSize.wanted).map(latencyOf), 0.75)
}

function classifyWith({ during, normalMs }: Column, minFailures: number, addedMs: number): Behavior {
  if (during.filter(hasTimedOut).length >= minFailures) return 'hangs'
  if (during.filter(hasFailed).length >= minFailures) return 'fails'
  const latencyMs = typicalLatencyOf(during.filter(({ result }) => result === 'ok')) ?? 0
  return latencyMs > normalMs + addedMs ? 'slow' : 'ok'
}

export const classify = (column: Column): Behavior => classifyWith(column, 1, slowMs.nominal)

/** The best behavior that another run of the same system could show. */
export const bestCaseOf = (column: Column): Behavior => classifyWith(column, certainFailures, slowMs.certainly)

/** The worst behavior that another run of the same system could show. */
export function worstCaseOf(column: Column, timeoutMs: number): Behavior {
  const isNearTimeout = (typicalLatencyOf(column.during) ?? 0) > 0.75 * timeoutMs
  return isNearTimeout ? 'hangs' : classifyWith(column, 1, slowMs.possibly)
}

export function isBad(sample: Sample, { normalMs }: Column): boolean {
  return hasFailed(sample) || latencyOf(sample) > normalMs + slowMs.nominal
}

/** The time from the heal to the first of enough good samples in a row that no failure follows; null if there is none. */
export function findRecoveryMs(column: Column, healMs: number): number | null {
  const { after } = column
  if (doubtAbout(after) !== undefined) return null
  const isGood = (sample: Sample): boolean => !isBad(sample, column)
  const lastFailure = after.findLastIndex(hasFailed)
  let length = [...column.during, ...after.slice(0, streaks.unaffected)].every(isGood)
    ? streaks.unaffected
    : streaks.affected
  if (after.slice(0, lastFailure + 1).some(isGood)) length = streaks.relapsed
  for (let first = lastFailure + 1; first + length <= after.length; first += 1)
    if (after.slice(first, first + length).every(isGood)) return first === 0 ? 0 : after[first]!.fromMs - healMs
  return null
}

/** Ignores failures at the start of the load that enough successes follow, such as those of stale connections. */
export function wasHealthy({ before }: Column): boolean {
  const latest = before.slice(-(sampleSize.wanted - certainFailures))
  return latest.length > 0 && latest.every(({ result }) => result === 'ok')
}

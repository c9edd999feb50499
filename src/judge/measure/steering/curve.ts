// Sums the clients' bounds into a recovery curve, and compares it with the prediction.
import type { Prediction, Recovery, SteeringTime } from '#schema/steering/results.ts'
import { policy } from '../../policy.ts'
import { percentile } from '../incidents/windows.ts'
import type { Bounds, Client } from './clients.ts'

type Summary = Omit<Recovery, 'population' | 'requests' | 'prediction'>

const tooFew = 'too few operations'

export const unknownTime = (reason: string): SteeringTime => ({ status: 'unknown', reason })

/** @param doubt the reason why the operations cannot be trusted, if any */
export function summarize(clients: readonly Client[], observedMs: number, doubt: string | null): Summary {
  const affected = clients.flatMap(({ bounds, weight }) => (bounds === null ? [] : { ...bounds, weight }))
  const weightBy = (bound: keyof Bounds, ms: number): number =>
    affected.reduce((sum, client) => sum + (client[bound] <= ms ? client.weight : 0), 0)
  const total = weightBy('lowMs', Infinity)
  const times = new Set([0, observedMs, ...affected.flatMap(({ lowMs, highMs }) => [lowMs, highMs])])
  const curve = [...times]
    .filter((ms) => ms < Infinity && total > 0 && doubt === null)
    .toSorted((left, right) => left - right)
    .map((ms) => ({ ms, low: (100 * weightBy('highMs', ms)) / total, high: (100 * weightBy('lowMs', ms)) / total }))
  const timeUntil = (percent: number): SteeringTime | null => {
    if (curve.length === 0) return doubt === null ? null : unknownTime(doubt)
    const [from, to] = [curve.find(({ high }) => high >= percent), curve.find(({ low }) => low >= percent)]
    if (from === undefined) return { status: 'not recovered' }
    return to === undefined ? unknownTime(tooFew) : { status: 'measured', lowMs: from.ms, highMs: to.ms }
  }
  return {
    affected: affected.length,
    unaffected: clients.length - affected.length,
    curve,
    p50: timeUntil(50),
    p90: timeUntil(90),
    all: timeUntil(100),
    resolutionMs: percentile(affected.map(({ lowMs, highMs }) => highMs - lowMs).filter(Number.isFinite), 0.5),
  }
}

/**
 * Compares a curve with cache entries that expire uniformly within `ttlMs` after the answers changed. The `groups` of
 * an area expire at even intervals, so the curve may deviate by one group. No group may outlive the TTL.
 */
export function predictUniform(
  { curve, resolutionMs }: Summary,
  changed: Bounds,
  ttlMs: number,
  groups: number,
): Prediction {
  const uniform = { fromMs: changed.highMs, toMs: changed.highMs + ttlMs }
  const expired = (ms: number): number => 100 * Math.min(1, Math.max(0, ms / Math.max(1, ttlMs)))
  const tolerance = 100 / groups
  let deviation = 0
  for (const [index, { ms, low, high }] of curve.entries()) {
    const due = expired((curve[index + 1]?.ms ?? ms) - changed.highMs - policy.ttlGranularityMs)
    if (due === 100 && high < 100) return { uniform, matches: false, reason: 'some clients took longer than the TTL' }
    deviation = Math.max(deviation, due - high, low - expired(ms - changed.lowMs + policy.ttlGranularityMs))
  }
  const isCoarse = resolutionMs === null || resolutionMs > Math.max(ttlMs / 2, policy.ttlGranularityMs)
  if (deviation <= tolerance && isCoarse) return { uniform, matches: null, reason: tooFew }
  const reason = `off by ${deviation.toFixed(0)} % of the clients`
  return { uniform, matches: deviation <= tolerance, reason }
}

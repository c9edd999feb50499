// Computes the error rate of the sample that follows the drill's last change.
import { healOf } from './causes.ts'
import { nanoseconds } from './files.ts'
import type { Drill } from './incidents.ts'
import { isExcluded } from './isolation.ts'
import { firstStretch } from './restored.ts'

interface ErrorRate {
  readonly operations: number
  readonly failed: number
  /** The 95 % interval, as ratios. */
  readonly low: number
  readonly high: number
}

function lastChange({ files: { record }, causes, load, isolations }: Drill): number {
  const origin = BigInt(record.originNs)
  const starts = record.faults
    .filter(({ background }) => !background)
    .map(({ firstNs }) => nanoseconds(firstNs, origin))
  const heals = [
    ...record.faults.filter(({ background }) => !background).map((fault) => healOf(fault, origin)),
    ...isolations.map(({ heal }) => heal),
  ]
  const changes = [...starts, ...heals, ...causes.map(({ t0 }) => t0)]
  if (record.evidence?.finalWait) changes.push(nanoseconds(record.evidence.finalWait.changedNs, origin))
  return Math.max(load.from, ...changes.filter((at) => at < load.to))
}

/** The Wilson interval: the roots p of n (failed / n - p)² = z² p (1 - p). */
export function wilsonInterval(failed: number, operations: number): Pick<ErrorRate, 'low' | 'high'> {
  const [a, b, c] = [operations + 1.96 ** 2, 2 * failed + 1.96 ** 2, failed ** 2 / operations]
  const root = Math.sqrt(b ** 2 - 4 * a * c)
  return { low: (b - root) / (2 * a), high: (b + root) / (2 * a) }
}

/** Returns null for an empty sample. */
export function errorRateOf(drill: Drill): ErrorRate | null {
  const { judged, isolations, thresholds, load } = drill
  const t0 = lastChange(drill)
  const served = [...judged].filter(
    ([name]) => !isolations.some(({ area, from, to }) => area === name && from < load.to && to >= load.to),
  )
  const candidates = served.flatMap(([, operations]) => {
    const since = t0 + (firstStretch(operations, { from: t0, to: load.to }, thresholds)?.from ?? Infinity)
    return operations.filter(({ intended }) => intended > since)
  })
  const { rate, ramp, sample: stated } = drill.files.record.runbook.load
  const perSecond = (Math.min(rate, ramp?.from ?? rate) * served.length) / judged.size
  const size = stated ?? Math.round(Math.min(7.9 / (1 - thresholds.successRate), 1000, 30 * perSecond))
  const sample = candidates
    .sort((left, right) => left.intended - right.intended)
    .slice(-size)
    .filter((op) => op.outcome === 'ok' || !isExcluded(op, isolations, [...judged.keys()]))
  if (sample.length === 0) return null
  const failed = sample.filter(({ outcome }) => outcome !== 'ok').length
  return { operations: sample.length, failed, ...wilsonInterval(failed, sample.length) }
}

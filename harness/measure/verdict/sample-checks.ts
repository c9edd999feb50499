// Checks of the sample of operations that follows the last recovery.
import type { Check } from '#protocol/journal.ts'
import { expectsFinalOutage } from '#protocol/runbook-steps.ts'
import { formatMs } from '#protocol/values.ts'
import { windowMs } from '../incidents/service.ts'
import { areasAbove, errorRateOf, formatErrorRate } from '../metrics/error-rate.ts'
import type { DrillMetrics } from '../uncertainty/uncertainty.ts'

/**
 * Judges the observed rate, not its interval, so that a drill without errors passes however small its sample is. An
 * area whose whole interval exceeds the limit is judged alone, because the other areas would dilute its errors.
 */
function checkErrorRate({ context: { thresholds, load }, sample: pooled, excuses }: DrillMetrics): readonly Check[] {
  const limit = 1 - thresholds.successRate
  const allowedOf = (count: number): number => Math.floor(Number((limit * count).toFixed(6)))
  const overall = errorRateOf(pooled)
  if (overall === null) return []
  const isWithin = overall.failed <= allowedOf(pooled.length)
  const outlier = isWithin ? areasAbove(pooled, limit).find(({ rate }) => rate.low > limit) : undefined
  const { rate, operations: sample } = outlier ?? { rate: overall, operations: pooled }
  const allowed = allowedOf(sample.length)
  const reason = `${outlier ? `${outlier.area}: ` : ''}${formatErrorRate(rate)}; at most ${allowed} may fail`
  const check = { name: 'error rate', kind: 'liveness' } as const
  if (rate.failed <= allowed) return [{ ...check, status: 'pass', reason }]
  const span = { fromMs: sample[0]!.intendedMs, toMs: load.toMs }
  const failures = sample.filter(({ outcome }) => outcome !== 'ok')
  const excuse =
    excuses.disturbedBy(span) ?? excuses.describeWanStall(span) ?? excuses.starvation.excuseFailures(failures, allowed)
  return [
    excuse === null
      ? { ...check, status: 'fail', reason }
      : { ...check, status: 'unknown', reason: `${reason}, ${excuse}` },
  ]
}

/** Sporadic slow operations are no outage, so the sample must meet the p99 limit. A single hiccup is noise. */
function checkSampleLatency({ context: { services, thresholds }, sample, excuses }: DrillMetrics): readonly Check[] {
  const sporadic = new Set([...services.values()].flatMap((area) => area.sporadic))
  const slow = sample.filter((operation) => operation.outcome === 'ok' && sporadic.has(operation))
  const allowed = Math.ceil(sample.length / 100)
  if (slow.length <= allowed || slow.at(-1)!.intendedMs - slow[0]!.intendedMs < windowMs) return []
  const excuse = excuses.starvation.excuseFailures(slow, allowed)
  const reason = `${slow.length} of ${sample.length} operations took longer than ${formatMs(thresholds.p99Ms)}, ${excuse ?? 'which is more than 1 %'}`
  return [{ name: 'latency after recovery', kind: 'liveness', status: excuse === null ? 'fail' : 'unknown', reason }]
}

export function sampleChecks(metrics: DrillMetrics): readonly Check[] {
  const { interruption, runbook } = metrics.context.record
  if (interruption !== null || expectsFinalOutage(runbook)) return []
  return [...checkErrorRate(metrics), ...checkSampleLatency(metrics)]
}

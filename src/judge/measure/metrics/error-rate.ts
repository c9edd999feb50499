// The error rate after recovery. The sample sizes at which it is evaluated are fixed in advance, because a sample that
// grew until it looked good would let any service pass.
import type { Journal } from '#schema/journal/journal.ts'
import type { Area } from '#schema/topology/sites.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { lowestRate, sampleSize } from '../load-sample.ts'
import type { ClientOperation } from '../history/operations.ts'
import type { AreaAvailability } from '../incidents/availability.ts'
import type { MeasurementContext } from '../incidents/context.ts'

/** The last `size` operations of the span, counting each area from its first return to service in it. */
export function takeSample(areas: readonly AreaAvailability[], span: Span, size: number): readonly ClientOperation[] {
  const served = areas.flatMap(({ series, sporadic }) => {
    const backMs = series.analyze(span.fromMs, span.toMs).stretches[0]?.fromMs ?? Infinity
    return [...series.operations, ...sporadic].filter(({ intendedMs }) => intendedMs > backMs && intendedMs < span.toMs)
  })
  return served.sort((left, right) => left.intendedMs - right.intendedMs).slice(-size)
}

/** The time that `areas` client areas need for a full sample, on average. */
export function sampleDurationMs(runbook: Runbook, areas: number): number {
  return (1000 * sampleSize(runbook, areas)) / lowestRate(runbook, areas)
}

/**
 * The time of the last fault, command or heal. If the drill had a final wait, its record gives the time at which that
 * change was complete, which is later than the change's start.
 */
function lastChangeMs({ record, load, causes, endsMs, isolations }: MeasurementContext): number {
  const changes = [...causes.map(({ lastMs }) => lastMs), ...endsMs, ...isolations.map(({ healMs }) => healMs)]
  const { finalWait } = record.evidence
  if (finalWait !== undefined) changes.push(sinceMs(record.originNs, finalWait.changedNs))
  return Math.max(load.fromMs, ...changes.filter((atMs) => atMs < load.toMs))
}

/** The sample after the last change, from the areas that are not isolated at the end. */
export function finalSample(context: MeasurementContext): readonly ClientOperation[] {
  const { record, load, isolations, availability, isCounted } = context
  const fromMs = lastChangeMs(context)
  const isolated = new Set(isolations.filter(({ toMs }) => toMs >= load.toMs).map(({ area }) => area))
  const areas = [...availability].flatMap(([area, series]) => (isolated.has(area) ? [] : series))
  const sample = takeSample(areas, { fromMs, toMs: load.toMs }, sampleSize(record.runbook, areas.length))
  // Omit the errors of an area that is still recovering from its isolation: they count towards `region-return`.
  return sample.filter((operation) => operation.outcome === 'ok' || isCounted(operation))
}

/** The error rate with its 95 % Wilson score interval (Wilson 1927). Null for an empty sample. */
export function errorRateOf(sample: readonly ClientOperation[]): Journal['errorRate'] {
  const operations = sample.length
  if (operations === 0) return null
  const failed = sample.filter(({ outcome }) => outcome !== 'ok').length
  const z = 1.96
  const margin = z * Math.sqrt(failed * (1 - failed / operations) + z ** 2 / 4)
  const bound = (offset: number): number => Math.max(0, (failed + z ** 2 / 2 + offset) / (operations + z ** 2))
  return { failed, operations, low: bound(-margin), high: bound(margin) }
}

interface AreaErrorRate {
  readonly area: Area
  readonly operations: readonly ClientOperation[]
  readonly rate: NonNullable<Journal['errorRate']>
}

/** The areas whose own observed rate exceeds `limit` (0 to 1). A single error is not a rate. */
export function areasAbove(sample: readonly ClientOperation[], limit: number): readonly AreaErrorRate[] {
  return [...Map.groupBy(sample, ({ area }) => area)]
    .map(([area, operations]) => ({ area, operations, rate: errorRateOf(operations)! }))
    .filter(({ rate }) => rate.failed > Math.max(1, limit * rate.operations))
}

/** Example: `3 of 700 operations failed after recovery (95 % interval: 0.15-1.25 %)`. */
export function formatErrorRate({ failed, operations, low, high }: NonNullable<Journal['errorRate']>): string {
  const interval = [low, high].map((ratio) => (100 * ratio).toFixed(2)).join('-')
  return `${failed} of ${operations} operations failed after recovery (95 % interval: ${interval} %)`
}

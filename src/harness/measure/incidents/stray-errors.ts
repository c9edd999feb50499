// Errors that are not alone extend the outage of an emulated failover, however long the app had served before them.
import { isWithin, type Span } from '#schema/nanoseconds.ts'
import { appRecoveryLimitMs } from '#schema/runbook.ts'
import { policy } from '#harness/policy.ts'
import type { MeasurementContext } from './context.ts'

const minServedMs = 2 * policy.windowMs

interface StrayErrors {
  /** From the start of the span until the end of the outage before these errors. */
  readonly recoveredInMs: number
  /** The failed or slow operations since then. */
  readonly bad: number
  readonly total: number
}

/**
 * Null unless the last errors came at one moment long after a timely recovery, and the success rate allows them.
 * Noise and a rarely used broken connection both look like that.
 */
export function findStrayErrors({ record, services, thresholds }: MeasurementContext, span: Span): StrayErrors | null {
  const areas = [...services.values()]
  const badMs = areas
    .flatMap(({ service }) => service.bad().map(({ intendedMs }) => intendedMs))
    .filter((atMs) => isWithin(atMs, span))
    .sort((left, right) => left - right)
  const lateMs = badMs.filter((atMs) => atMs > badMs.at(-1)! - policy.windowMs)
  const recoveredMs = badMs.at(-lateMs.length - 1) ?? span.fromMs
  if (lateMs[0] === undefined || lateMs[0] - recoveredMs < minServedMs) return null
  const recoveredInMs = recoveredMs - span.fromMs
  if (recoveredInMs > appRecoveryLimitMs(record.runbook.objectives)) return null

  const isLater = ({ intendedMs }: { intendedMs: number }): boolean =>
    intendedMs > recoveredMs && intendedMs < span.toMs
  const sporadic = areas.flatMap((area) => area.sporadic).filter(isLater).length
  const bad = sporadic + lateMs.length
  const total = sporadic + areas.flatMap(({ service }) => service.operations).filter(isLater).length
  return 1 - bad / total < thresholds.successRate ? null : { recoveredInMs, bad, total }
}

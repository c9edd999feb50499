// Decides whether an outage has certainly missed its objective, so that waiting for its end cannot change the verdict. Pure.
import type { Starvation } from '#harness/measure/uncertainty/starvation.ts'
import { type Runbook, regionReturnLimitMs } from '#schema/runbook.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Area } from '#schema/sites.ts'
import { formatMs } from '#schema/values.ts'
import { policy } from '#harness/policy.ts'
import { serviceSince, type SteadyStateInput } from './steadiness.ts'

/** Added to the limit and the clients' timeout. A near miss still gets its exact time. */
const marginMs = 10_000
/** A failover that comes within this time is measured whatever the limit, because its RPO and phases explain the miss. */
const minFailoverWaitMs = 60_000

/** The drill's last fault, command or heal. */
export interface LastChange {
  readonly atNs: bigint
  /** `rto` does not apply to a failback. */
  readonly isFailback: boolean
  readonly isFaultActive: boolean
  /** The areas that the last fault had cut off with their region, if it has ended. */
  readonly returningAreas: readonly Area[]
}

function limitOf({ objectives, load }: Runbook, change: LastChange, area: Area): number | undefined {
  const { returningAreas } = change
  const isReturning = returningAreas.includes(area) && load.from.some((other) => !returningAreas.includes(other))
  if (isReturning) return regionReturnLimitMs(objectives)
  return change.isFailback ? undefined : objectives.rto
}

/**
 * Returns a message for each area that has been down for too long since the change.
 * @param starvation with times relative to now. While it could excuse the miss, a longer wait may still decide it.
 */
export function describeMissedLimits(
  input: SteadyStateInput,
  change: LastChange,
  starvation: Pick<Starvation, 'excuse' | 'explains'>,
): readonly string[] {
  const { runbook, nowNs } = input
  // Later operations may still be pending.
  const decidedMs = -runbook.load.timeout
  return input.areas.flatMap((area) => {
    const limitMs = limitOf(runbook, change, area)
    if (limitMs === undefined) return []
    const fromMs = -Math.max(limitMs + marginMs - decidedMs, change.isFaultActive ? minFailoverWaitMs : 0)
    if (sinceMs(nowNs, change.atNs) > fromMs) return []
    const { service } = serviceSince(input, area, fromMs)
    const { isShort, stretches } = service.analyze(fromMs, decidedMs)
    if (isShort || stretches.length > 0 || service.lastBadMs(decidedMs - policy.windowMs, 0) === null) return []

    const excessMs = decidedMs - policy.windowMs - fromMs - limitMs
    const overdue = service.bad().filter(({ intendedMs }) => intendedMs >= fromMs + limitMs)
    // Both tests are twice as strict as the excuse itself.
    if (starvation.excuse({ fromMs, toMs: 0 }, excessMs / 2) !== null) return []
    if (overdue.filter((operation) => starvation.explains(operation)).length > overdue.length / 4) return []
    return `${area} has been down for at least ${formatMs(decidedMs - fromMs)}, and the limit is ${formatMs(limitMs)}`
  })
}

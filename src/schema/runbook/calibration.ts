// The load of a built-in runbook is fitted to a user's app.
import { z } from 'zod'
import { formatMs } from '../values.ts'
import type { DrillTraits } from './traits.ts'

export const appSpeed = z.object({
  /** The mean latency, with one request at a time from each client area. */
  latencyMs: z.number(),
  /**
   * The app's capacity in requests per second. It can be a lower bound, because the measurement stops once the capacity
   * is known to be sufficient.
   */
  capacity: z.number(),
})
export type AppSpeed = z.infer<typeof appSpeed>

export const calibration = appSpeed.extend({
  rate: z.number(),
  builtInRate: z.number(),
  /** The rate of the final sample, if the load rises for it. */
  finalRate: z.number().optional(),
  /** Set if the latency limit was raised, and the timeout with it. */
  p99Ms: z.number().optional(),
})
export type Calibration = z.infer<typeof calibration>

type Calibrated = Readonly<{ calibration?: Calibration | undefined }>

interface PlannedLoad extends Calibrated {
  readonly load: { readonly rate: number }
  readonly traits?: DrillTraits | undefined
}

/** In requests per second. It equals the rate of the `database-failover` runbook. */
export const defaultFinalRate = 40

/**
 * The rate of the final sample; undefined unless the load rises for it. A light load does so at the first heal or at the
 * end of a downtime, and any other after the last step.
 */
export function finalRateOf({ load, traits, calibration: own }: PlannedLoad): number | undefined {
  return own?.finalRate ?? (traits?.hasLightLoad ? Math.max(defaultFinalRate, load.rate) : undefined)
}

export function isRateLowered({ calibration: own }: Calibrated): boolean {
  return own !== undefined && own.rate < own.builtInRate
}

/** Null unless the rate was lowered. */
export function describeLoweredRate(drill: Calibrated): string | null {
  if (!isRateLowered(drill)) return null
  const { rate, builtInRate, capacity, p99Ms } = drill.calibration!
  const limit = p99Ms === undefined ? '' : `; the p99 limit is ${formatMs(p99Ms)}`
  const served = `${Number(capacity.toPrecision(2))}/s`
  const reason =
    rate < capacity
      ? `because the app can serve about ${served}, and needs spare capacity to catch up after an outage`
      : `which is the lowest that the drill can measure with, although the app served only about ${served}`
  return `${rate}/s instead of ${builtInRate}/s, ${reason} (override it with --rate)${limit}`
}

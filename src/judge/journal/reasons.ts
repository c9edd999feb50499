// Collects the reasons and lower bounds of unknown metrics, keyed by their path in the journal.
import type { StoreLoss } from '#schema/journal/journal.ts'
import type { MeasuredCount } from '#schema/journal/counts.ts'
import type { StoreLossMetrics } from '../measure/uncertainty/uncertainty.ts'
import type { Timing } from '../measure/timing.ts'

export class Reasons {
  readonly unknown: Record<string, string> = {}
  readonly unverified: Record<string, string> = {}
  readonly atLeast: Record<string, number> = {}

  timing(path: string, timing: Timing): number | null {
    if (timing.unknown !== null) this.unknown[path] = timing.unknown
    if (timing.unverified !== undefined) this.unverified[path] = timing.unverified
    return timing.ms
  }

  /** If writes never resumed, the time is unknown and the observed outage is its lower bound. */
  firstWrite(path: string, timing: Timing): number | null {
    if (timing.ongoingOutageMs !== null) {
      this.unknown[path] = 'no write was acked again before the load ended'
      this.atLeast[path] = timing.ongoingOutageMs
    }
    return this.timing(path, timing)
  }

  count(path: string, { count, atLeast, unknown }: MeasuredCount): number | null {
    if (count === null) {
      this.unknown[path] = unknown ?? 'not measured'
      if (atLeast > 0) this.atLeast[path] = atLeast
    }
    return count
  }

  store(path: string, { atLeast, unknown, ...loss }: StoreLossMetrics): StoreLoss {
    const { lostCount, windowMs } = loss
    this.count(`${path}.lostCount`, { count: lostCount, atLeast, unknown })
    if (lostCount !== null && windowMs === null)
      this.unknown[`${path}.windowMs`] = 'the loss cannot be attributed to a fault or an operator command'
    return loss
  }
}

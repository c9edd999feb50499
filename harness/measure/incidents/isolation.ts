// A client inside a failed region cannot be served by any failover, so its area is reported separately.
import type { Area } from '#protocol/sites.ts'
import type { History } from '../history/history.ts'
import type { ClientOperation } from '../history/operations.ts'
import type { Span } from '../span.ts'
import { faultSpans } from './causes.ts'
import { restoredTiming, type ServiceHistory } from './service.ts'

/** Lasts from a fault until the area has recovered after the heal. `toMs` is Infinity if it never did. */
export interface Isolation extends Span {
  readonly area: Area
  readonly healMs: number
  /** Null if the area had not recovered when the load ended. */
  readonly afterHealMs: number | null
}

export function isolationsOf(
  { record, load }: History,
  services: ReadonlyMap<Area, ServiceHistory>,
): readonly Isolation[] {
  return faultSpans(record, true).flatMap(({ fault, fromMs, toMs: healMs }) =>
    fault.isolatedAreas.map((area) => {
      const back = services.get(area)?.analyze(healMs, load.toMs, true).stretches[0]
      const afterHealMs = back === undefined ? null : restoredTiming(back, healMs).ms
      return { area, fromMs, toMs: back?.byMs ?? Number.POSITIVE_INFINITY, healMs, afterHealMs }
    }),
  )
}

/** Of several isolations that overlap the span, returns the one that was healed last. */
export function isolationIn(all: readonly Isolation[], area: Area, { fromMs, toMs }: Span): Isolation | null {
  const overlapping = all.filter((each) => each.area === area && each.fromMs < toMs && each.toMs > fromMs)
  return overlapping.sort((left, right) => left.healMs - right.healMs).at(-1) ?? null
}

/** Whether an operation's area was isolated while it ran, and some other loaded area was not. */
export function isExcluded(all: readonly Isolation[], areas: readonly Area[], operation: ClientOperation): boolean {
  const span = { fromMs: operation.intendedMs, toMs: operation.doneMs }
  const isIsolated = (area: Area): boolean => isolationIn(all, area, span) !== null
  return isIsolated(operation.area) && !areas.every(isIsolated)
}

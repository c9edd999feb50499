// A client inside a failed region cannot be served by any failover, so its area is reported separately.
import type { Area } from '#protocol/sites.ts'
import type { Span } from '#protocol/nanoseconds.ts'
import type { History } from '../history/history.ts'
import type { ClientOperation } from '../history/operations.ts'
import { faultSpans } from '../history/fault-spans.ts'
import type { AreaService } from './area-service.ts'
import { restoredTiming } from './service.ts'

/** Lasts from a fault until the area has recovered after the heal. `toMs` is Infinity if the load ended too soon. */
export interface Isolation extends Span {
  readonly area: Area
  readonly healMs: number
  /** Null if the area had not recovered when the load ended. */
  readonly afterHealMs: number | null
}

export function isolationsOf(
  { record, load }: History,
  services: ReadonlyMap<Area, AreaService>,
): readonly Isolation[] {
  return faultSpans(record, true).flatMap(({ fault, fromMs, toMs: healMs }) =>
    fault.isolatedAreas.map((area) => {
      const analysis = services.get(area)?.service.analyze(healMs, load.toMs)
      const back = analysis?.stretches[0]
      if (back) return { area, fromMs, toMs: back.byMs, healMs, afterHealMs: restoredTiming(back, healMs).ms }
      // An area that never recovers is down like any other, starting with the heal.
      return { area, fromMs, toMs: analysis?.isShort === false ? healMs : Infinity, healMs, afterHealMs: null }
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

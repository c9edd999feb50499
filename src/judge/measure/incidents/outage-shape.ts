// Tells a slowdown from an outage, and an outage from its relapses. Neither changes the time until service was stable.
import type { Incident } from '#schema/journal/journal.ts'
import { policy } from '../../policy.ts'
import { inFlightDuring } from '../history/in-flight.ts'
import { type ClientOperation, isBadOperation } from '../history/operations.ts'
import { lengthOf, type Timing } from '../timing.ts'
import type { MeasurementContext } from './context.ts'
import { countedAreas, type ObservedIncident } from './recovery.ts'

type Shape = Pick<Incident, 'wasOnlySlow' | 'periods'>
type Period = NonNullable<Shape['periods']>[number]

const isOk = ({ outcome }: ClientOperation): boolean => outcome === 'ok'

/** Divides the bad operations wherever others were served for longer than clients back off. */
function findPeriods(operations: readonly ClientOperation[], t0Ms: number, p99Ms: number): readonly Period[] {
  const periods: Period[] = []
  let servedFromMs: number | undefined
  for (const operation of operations) {
    const atMs = operation.intendedMs - t0Ms
    if (!isBadOperation(operation, p99Ms)) {
      servedFromMs ??= atMs
      continue
    }
    const isRelapse = servedFromMs !== undefined && atMs - servedFromMs > policy.maxOutagePauseMs
    if (periods.length === 0 || isRelapse) periods.push({ fromMs: atMs, toMs: atMs, failed: 0 })
    const period = periods.at(-1)!
    period.toMs = atMs
    if (!isOk(operation)) period.failed += 1
    servedFromMs = undefined
  }
  return periods
}

export function shapeOf(
  context: MeasurementContext,
  { cause: { t0Ms }, areas }: Pick<ObservedIncident, 'cause' | 'areas'>,
  restored: Timing,
): Shape {
  const span = { fromMs: t0Ms, toMs: t0Ms + lengthOf(restored) + 1 }
  const counted = [...areas].filter(([, area]) => countedAreas(areas).includes(area)).map(([name]) => name)
  const operations = counted
    .flatMap((area) => context.availability.get(area)!.series.within(span))
    .toSorted((left, right) => left.intendedMs - right.intendedMs)
  const periods = findPeriods(operations, t0Ms, context.thresholds.p99Ms)
  if (lengthOf(restored) === 0 || periods.length === 0) return {}
  // These include the operations that were never sent, and those that were in flight when the fault began.
  const others = [context.operations, context.probes].flatMap((all) => inFlightDuring(all, span))
  const shape: Shape = {}
  if ([...operations, ...others.filter(context.isCounted)].every(isOk)) shape.wasOnlySlow = true
  if (periods.length > 1) shape.periods = periods
  return shape
}

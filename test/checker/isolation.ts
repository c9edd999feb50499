// Finds the periods in which a client area is cut off together with its region, and the operations that they exclude.
import { healOf } from './causes.ts'
import { overlaps, type Span } from './collected.ts'
import { nanoseconds, type Op, type RecordFile } from './files.ts'
import { firstStretch, type Thresholds } from './restored.ts'

export interface Isolation extends Span {
  readonly area: string
  readonly heal: number
  /** Null if the area never recovered. */
  readonly afterHeal: number | null
}

export function isolationsOf(
  record: RecordFile,
  judged: ReadonlyMap<string, readonly Op[]>,
  thresholds: Thresholds,
  loadEnd: number,
): readonly Isolation[] {
  const origin = BigInt(record.originNs)
  return record.faults.flatMap((fault) =>
    (fault.isolatedAreas ?? []).map((area) => {
      const t0 = healOf(fault, origin)
      const stretch = firstStretch(judged.get(area) ?? [], { from: t0, to: loadEnd }, thresholds)
      const to = stretch === undefined ? Infinity : t0 + (stretch?.to ?? 0)
      const from = nanoseconds(fault.firstNs, origin)
      return { area, heal: t0, from, to, afterHeal: stretch?.at ?? null }
    }),
  )
}

export function isolationsIn(isolations: readonly Isolation[], area: string, span: Span): readonly Isolation[] {
  return isolations.filter((each) => each.area === area && overlaps(each, span))
}

export function isExcluded(op: Op, isolations: readonly Isolation[], areas: readonly string[]): boolean {
  const isCut = (area: string): boolean => isolationsIn(isolations, area, { from: op.intended, to: op.done }).length > 0
  return isCut(op.area) && !areas.every((area) => isCut(area))
}

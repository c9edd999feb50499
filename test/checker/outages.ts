// The causes of a watch, which are found in its operations.
import type { Cause } from './causes.ts'
import type { Ack, DrillFiles, Op } from './files.ts'
import { isFailedOrSlow, thresholdsOf } from './restored.ts'
import { judgedOperations } from './sporadic.ts'

const apart = 6e9

/** The first and last time of each group. */
function groups(unsorted: readonly number[]): readonly (readonly [number, number])[] {
  const times = unsorted.toSorted((left, right) => left - right)
  const firsts = times.filter((at, index) => at - (times[index - 1] ?? -Infinity) > apart)
  const lasts = times.filter((at, index) => (times[index + 1] ?? Infinity) - at > apart)
  return firsts.map((first, index) => [first, lasts[index]!])
}

export function watchCauses(
  files: DrillFiles,
  loadEnd: number,
  operations: readonly Op[],
  lost: readonly Ack[],
): readonly Cause[] {
  const thresholds = thresholdsOf(files.record)
  const bad = judgedOperations({ files, causes: [], thresholds }, operations).filter(
    (op) => !op.isSporadic && isFailedOrSlow(op, thresholds),
  )
  const outages = groups(bad.map(({ intended }) => intended)).filter(([first, last]) => first !== last)
  const losses = groups(lost.map(({ done }) => done))
    .filter(([first, last]) => !outages.some(([from, to]) => Math.max(from - last, first - to) <= apart))
    .map(([, last]) => [last, last] as const)
  return [...outages, ...losses]
    .filter(([t0]) => t0 < loadEnd)
    .sort(([left], [right]) => left - right)
    .map(([t0, end]) => {
      const t0Ns = String(BigInt(files.record.originNs) + BigInt(t0))
      return { cause: 'outage', t0Ns, t0, lastFault: t0, applied: t0, end, isolatedAreas: [] }
    })
}

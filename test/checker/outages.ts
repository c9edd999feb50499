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

/** The start of each streak of one node that follows a streak of another. A streak has 5 answers in a row over 1 s. */
function takeovers(operations: readonly Op[]): readonly number[] {
  const answers = operations.filter((op) => op.isWrite && op.outcome === 'ok' && op.node !== null)
  const firsts = [...answers.keys()].filter((index) => answers[index]!.node !== answers[index - 1]?.node)
  const streaks = firsts
    .map((first, turn) => ({ turn, ops: answers.slice(first, firsts[turn + 1]) }))
    .filter(({ ops }) => ops.length >= 5 && ops.at(-1)!.intended - ops[0]!.intended >= 1e9)
  return streaks.flatMap(({ turn, ops }, index) => {
    const before = streaks[index - 1]
    return before !== undefined && before.ops[0]!.node !== ops[0]!.node && turn - before.turn < 10
      ? ops[0]!.intended
      : []
  })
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
  const isNear = ([first, last]: readonly [number, number], others: typeof outages): boolean =>
    others.some(([from, to]) => Math.max(from - last, first - to) <= apart)
  const losses = groups(lost.map(({ done }) => done)).filter((loss) => !isNear(loss, outages))
  const changes = groups(takeovers(operations)).filter((change) => !isNear(change, [...outages, ...losses]))
  return [...outages, ...losses.map(([, last]) => [last, last] as const), ...changes]
    .filter(([t0]) => t0 < loadEnd)
    .sort(([left], [right]) => left - right)
    .map((span) => {
      const [t0, end] = span
      const t0Ns = String(BigInt(files.record.originNs) + BigInt(t0))
      return {
        cause: 'outage',
        t0Ns,
        t0,
        lastFault: t0,
        applied: t0,
        end,
        isolatedAreas: [],
        isTakeover: changes.includes(span),
      }
    })
}

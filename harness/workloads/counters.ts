// Checks the totals read by the `counter` workload. A replica may lag, but it applies increments in commit order, so a
// total that includes one increment must include all increments acknowledged before that one was sent.
import type { Check } from '#protocol/journal.ts'
import type { History } from '#harness/measure/history/history.ts'
import type { ClientOperation } from '#harness/measure/history/operations.ts'
import { firstAbove, firstAtOrAbove } from '#harness/measure/sorted.ts'
import { checkZeroCount, countOrLowerBound } from '#harness/runbook/objectives.ts'

/** Groups sorted times by counter name, which is the prefix of each increment's key. */
function timesOf<Add extends ClientOperation>(
  adds: readonly Add[],
  timeOf: (add: Add) => number,
): ReadonlyMap<string, readonly number[]> {
  const byCounter = Map.groupBy(adds, ({ key }) => key.slice(0, key.indexOf('/')))
  const sorted = (all: readonly Add[]): readonly number[] => all.map(timeOf).toSorted((one, other) => one - other)
  return new Map([...byCounter].map(([counter, all]) => [counter, sorted(all)]))
}

export function checkCounterTotals({ acks, missing, operations, load, durableFromEpoch }: History): Check {
  const lasting = acks.filter(({ epoch }) => durableFromEpoch !== null && (epoch ?? 0) >= durableFromEpoch)
  const ackedMs = timesOf(lasting, ({ doneMs }) => doneMs)
  const sentMsOf = new Map(lasting.map(({ id, sentMs }) => [id, sentMs]))
  const maybeDone = operations.filter(({ kind, outcome }) => kind === 'write' && outcome !== 'failed')
  const maybeDoneMs = timesOf(maybeDone, ({ sentMs }) => sentMs)

  const impossible = operations.filter(({ key, doneMs, id, kind, value: total }) => {
    // A later read may include increments sent after the load ended, which are not recorded.
    if (kind !== 'read' || typeof total !== 'number' || doneMs > load.toMs) return false
    const latestMs = sentMsOf.get(id ?? '')
    const min = latestMs === undefined ? 0 : firstAtOrAbove(ackedMs.get(key) ?? [], latestMs) + 1
    // Uncollected operations may have been increments, so there is no upper bound if any are missing.
    const max = missing === null ? firstAbove(maybeDoneMs.get(key) ?? [], doneMs) : Number.POSITIVE_INFINITY
    return total < min || total > max
  })
  return checkZeroCount(
    'counters add up',
    countOrLowerBound(missing, impossible.length),
    'reads that returned an impossible total',
  )
}

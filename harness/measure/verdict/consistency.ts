// The objectives and checks that depend on the workload.
import type { Consistency, Linearizability, ResultTable } from '#protocol/consistency.ts'
import type { Check, ObjectiveResult } from '#protocol/journal.ts'
import { formatMs } from '#protocol/values.ts'
import { checkZeroCount, countOrLowerBound } from '#protocol/counts.ts'
import { formatRangeMs } from './evaluate-objective.ts'
import type { History } from '../history/history.ts'

/** These fail a drill that has no objective for them. */
const corruptions = [
  'duplicated-writes',
  'resurrected-elements',
  'broken-totals',
  'unexpected-values',
  'diverged-keys',
  'lost-messages',
  'duplicated-messages',
] as const

export function formatTally({ count, reason }: Consistency['lostUpdates']): string {
  return reason === null ? String(count) : `${count === 0 ? 'unknown' : `at least ${count}`} (${reason})`
}

export function formatConvergence(range: Consistency['convergence']): string {
  if (range === null) return 'not measured: the method did not heal its faults'
  if (range.maxMs !== null) return formatRangeMs(range.minMs, range.maxMs)
  return `${range.minMs === 0 ? 'unknown' : `at least ${formatMs(range.minMs)}`} (${range.reason})`
}

export function formatLinearizability(result: Linearizability | undefined): string {
  return `${result?.isLinearizable ?? 'unknown'} (${result?.reason ?? 'the check did not run'})`
}

/** A check appears only if it finds rows, because not every driver can count rows, read values or list keys. */
function checkRows({ record, missing }: History): readonly Check[] {
  const { duplicated = [], altered = [], unexpected = [] } = record.finalReads.badRows ?? {}
  const check = (name: string, keys: readonly string[], text: string, doubt: string | null = null): Check[] => {
    const reason = `${keys.length} keys ${text}, such as ${keys[0]}${doubt === null ? '' : `, but ${doubt}`}`
    return keys.length === 0 ? [] : [{ name, kind: 'safety', status: doubt === null ? 'fail' : 'unknown', reason }]
  }
  return [
    ...check('no duplicate rows', duplicated, 'were written once and have several rows'),
    ...check('no wrong values', altered, 'have a value that was not written'),
    ...check('no unexpected rows', unexpected, 'exist that no client sent', missing ?? record.interruption),
  ]
}

function talliesOf({ consistency, queue }: History): Partial<Record<string, Consistency['lostUpdates']>> {
  return consistency?.counts ?? queue?.counts ?? {}
}

export function workloadChecks(history: History): readonly Check[] {
  const { consistency, record, missing, appliedRejections } = history
  const checks = corruptions.flatMap((kind) => {
    const tally = talliesOf(history)[kind]
    if (tally === undefined || record.runbook.objectives.anomalies?.[kind] !== undefined) return []
    return checkZeroCount(`no ${kind.replace('-', ' ')}`, countOrLowerBound(tally.reason, tally.count), kind)
  })
  if (consistency) return checks
  const applied = countOrLowerBound(missing, appliedRejections?.length ?? null)
  const rejections = checkZeroCount('no rejected write applied', applied, 'rejected writes that were applied')
  return [...checks, rejections, ...checkRows(history)]
}

export function queueTables({ queue }: History): readonly ResultTable[] {
  if (queue === undefined) return []
  const rows = [
    ['delivered', queue.delivered],
    ...Object.entries(queue.counts).map(([kind, tally]) => [kind, tally.reason ? formatTally(tally) : tally.count]),
    ['median delivery delay', formatConvergence(queue.medianDelay)],
    ['longest delivery delay', formatConvergence(queue.maxDelay)],
    ['time to drain', formatConvergence(queue.drainTime)],
  ]
  const note = 'final-reads.json lists every delivery. A repeated message is also reordered if it follows a later one.'
  return [{ title: 'Queue', note, isInSummary: true, columns: ['metric', 'measured'], rows }]
}

export function consistencyObjectives(history: History, staleReads: number): readonly ObjectiveResult[] {
  const { consistency, queue, record, missing } = history
  const { anomalies = {}, linearizable } = record.runbook.objectives
  const isFinished = record.interruption === null
  const results: ObjectiveResult[] = []
  const add = (name: string, target: string, measured: string, isMet: boolean, isMissed: boolean): unknown =>
    results.push({
      name,
      target,
      measured,
      status: isMet ? 'met' : isMissed ? 'missed' : 'unknown',
      incidents: [],
    })
  for (const [name, limit] of Object.entries(anomalies)) {
    // The `set` workload has only the objective `stale-reads`.
    const tally = talliesOf(history)[name] ?? consistency?.lostUpdates ?? { count: staleReads, reason: missing }
    const [{ count }, text, isExact] = [tally, formatTally(tally), tally.reason === null]
    if (typeof limit === 'number') add(name, `at most ${limit}`, text, isExact && count <= limit, count > limit)
    else add(name, `at least ${limit.atLeast}`, text, count >= limit.atLeast, isExact && isFinished)
  }
  if (linearizable !== undefined) {
    const [found, text] = [
      consistency?.linearizability?.isLinearizable,
      formatLinearizability(consistency?.linearizability),
    ]
    add('linearizable', String(linearizable), text, found === linearizable, found === false || (!!found && isFinished))
  }
  const ranges = [
    ['convergence', consistency?.convergence],
    ['delivery-delay', queue?.maxDelay],
    ['drain-time', queue?.drainTime],
  ] as const
  for (const [name, range = null] of ranges) {
    const limitMs = record.runbook.objectives[name]
    if (limitMs === undefined) continue
    const [isMet, isMissed] = [(range?.maxMs ?? Infinity) <= limitMs, (range?.minMs ?? 0) > limitMs]
    const hint = isMet || isMissed || range?.reason !== null ? '' : '; raise load.rate to narrow the range'
    add(name, `at most ${formatMs(limitMs)}`, formatConvergence(range) + hint, isMet, isMissed)
  }
  return results
}

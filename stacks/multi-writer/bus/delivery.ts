// Compares the effects of each consumer group with the changes of a drill. Pure.
import type { ResultTable } from '#protocol/consistency.ts'
import { countDeliveries, type Message } from '#protocol/delivery.ts'
import type { Check } from '#protocol/journal.ts'
import {
  covers,
  type EventId,
  type GroupName,
  groupNames,
  type GroupReport,
  type Offsets,
} from '#services/shared/multi-writer/delivery.ts'

/** The changes of a drill: for each origin, those after `from` up to and including `to`. */
type Span = Readonly<{ from: Offsets; to: Offsets }>

const columns = ['delivered', 'lost', 'duplicated', 'out of order'] as const
type Counts = Record<(typeof columns)[number], number>

const forbidden: Readonly<Record<GroupName, readonly (keyof Counts)[]>> = {
  'at-most-once': ['duplicated'],
  'at-least-once': ['lost'],
  deduplicating: ['lost', 'duplicated', 'out of order'],
}

export function countDelivery({ from, to }: Span, effects: readonly EventId[]): Counts {
  const changes = new Map<string, Message>()
  for (const [origin, last] of Object.entries(to))
    for (let seq = (from[origin] ?? 0) + 1; seq <= last; seq += 1)
      changes.set(`${origin} ${seq}`, { origin, sent: seq, acked: seq })
  const applied = effects.map(({ origin, seq }) => `${origin} ${seq}`)
  const { reordered, ...counts } = countDeliveries(changes, applied)
  return { ...counts, 'out of order': reordered }
}

function judgeGroup(group: GroupName, span: Span, { effects, finished }: GroupReport) {
  const result = (status: Check['status'], reason: string, counts: Partial<Counts>) => ({
    check: { name: `${group} delivery`, kind: 'safety', status, reason } satisfies Check,
    row: [group, ...columns.map((column) => counts[column] ?? 'unknown')],
  })
  if (effects === null) return result('unknown', 'the sink restarted and lost its record of effects', {})
  const { lost, ...proven } = countDelivery(span, effects)
  const isFinished = covers(finished, span.to)
  const counts: Partial<Counts> = isFinished ? { ...proven, lost } : proven
  const describe = (names: readonly (keyof Counts)[]): string =>
    names.map((name) => `${counts[name]} ${name}`).join(', ')
  const violated = forbidden[group].filter((name) => (counts[name] ?? 0) > 0)
  if (violated.length > 0) return result('fail', `the group violated its guarantee: ${describe(violated)}`, counts)
  if (isFinished) return result('pass', describe(columns), counts)
  return result('unknown', `the group has not caught up; ${lost} changes are undelivered`, {})
}

/** Returns one check and one table row per group. A proven violation fails even if the group has not caught up. */
export function judgeDelivery(
  span: Span,
  reports: Readonly<Record<GroupName, GroupReport>>,
): { checks: Check[]; tables: ResultTable[] } {
  const results = groupNames.map((group) => judgeGroup(group, span, reports[group]))
  const note =
    'Changes of this drill as applied by the sink. A repeated change is also out of order if it follows a later one.'
  const table = { title: 'Event delivery', note, columns: ['group', ...columns], rows: results.map(({ row }) => row) }
  return { checks: results.map(({ check }) => check), tables: [{ ...table, isInSummary: true }] }
}

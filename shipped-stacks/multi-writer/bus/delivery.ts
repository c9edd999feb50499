// Compares the effects of each consumer group with the changes of a drill. Pure.
import type { ResultTable } from '#schema/journal/consistency.ts'
import { countDeliveries, type Message } from '#schema/journal/delivery.ts'
import {
  covers,
  type EventId,
  type GroupName,
  groupNames,
  type GroupReport,
  type Offsets,
} from '#services/shared/multi-writer/delivery.ts'
import { deliveryCounts, type GroupDelivery } from '../evidence.ts'

/** The changes of a drill: for each origin, those after `from` up to and including `to`. */
type Span = Readonly<{ from: Offsets; to: Offsets }>

type Counts = NonNullable<GroupDelivery>['counts']

function countDelivery({ from, to }: Span, effects: readonly EventId[]): Counts {
  const changes = new Map<string, Message>()
  for (const [origin, last] of Object.entries(to))
    for (let seq = (from[origin] ?? 0) + 1; seq <= last; seq += 1)
      changes.set(`${origin} ${seq}`, { origin, sent: seq, acked: seq })
  const applied = effects.map(({ origin, seq }) => `${origin} ${seq}`)
  const { reordered, ...counts } = countDeliveries(changes, applied)
  return { ...counts, 'out of order': reordered }
}

export function compareDelivery(span: Span, reports: Readonly<Record<GroupName, GroupReport>>) {
  const entries = groupNames.map((group) => {
    const { effects, finished } = reports[group]
    return [group, effects && { counts: countDelivery(span, effects), hasCaughtUp: covers(finished, span.to) }]
  })
  return Object.fromEntries(entries) as Record<GroupName, GroupDelivery>
}

export function deliveryTable(deliveries: Readonly<Record<GroupName, GroupDelivery>>): ResultTable {
  const rows = groupNames.map((group) => {
    const delivery = deliveries[group]
    const isKnown = (count: string): boolean => delivery !== null && (delivery.hasCaughtUp || count !== 'lost')
    return [group, ...deliveryCounts.map((count) => (isKnown(count) ? delivery!.counts[count] : 'unknown'))]
  })
  const note =
    'Changes of this drill as applied by the sink. A repeated change is also out of order if it follows a later one.'
  return { title: 'Event delivery', note, columns: ['group', ...deliveryCounts], rows, isInSummary: true }
}

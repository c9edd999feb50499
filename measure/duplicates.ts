// Events that a region got more than once, and events that it applied more than once.
import { regionsWith } from '#protocol/layout.ts'
import type { Journal } from '#protocol/journal.ts'
import { type DerivedStore, eventStores, fedByEvents } from '#protocol/stores.ts'
import type { DrillRecord, Held } from './record/record.ts'

const appliers = fedByEvents.filter((store) => !eventStores.includes(store))

/**
 * Delivered twice is expected of an at-least-once bus; applied twice must be 0. Both are summed over the regions, and null where one was
 * not read.
 */
export function duplicates({
  finalReads,
  runbook,
}: Pick<DrillRecord, 'finalReads' | 'runbook'>): Journal['duplicates'] {
  const sumOver = (stores: readonly DerivedStore[], count: (held: Held) => number | null): number | null => {
    const counts = stores.flatMap((store) =>
      regionsWith(runbook.topology, store).map((region) => {
        const held = finalReads[store]?.get(region)
        return held === undefined ? null : count(held)
      }),
    )
    return counts.reduce((sum, each) => (sum === null || each === null ? null : sum + each), 0)
  }
  return {
    delivered: sumOver(eventStores, ({ eventIds }) =>
      eventIds === undefined ? null : eventIds.length - new Set(eventIds).size,
    ),
    appliedTwice: sumOver(appliers, ({ applied = null }) =>
      applied === null ? null : Math.max(0, applied.count - applied.distinct),
    ),
  }
}

// Counts events that were delivered to a region, or applied in it, more than once.
import { regionsWith } from '#protocol/layout.ts'
import type { Journal } from '#protocol/journal.ts'
import { type DerivedStore, eventStores, eventFedStores } from '#protocol/stores.ts'
import type { DrillRecord, StoreContents } from './record/record.ts'

const appliers = eventFedStores.filter((store) => !eventStores.includes(store))

/**
 * Duplicate delivery is normal for an at-least-once bus, but no event may be applied twice. Both counts are summed over
 * all regions, and are null if any region was not read.
 */
export function countDuplicateEvents({
  finalReads,
  runbook,
}: Pick<DrillRecord, 'finalReads' | 'runbook'>): Journal['duplicates'] {
  const sumOver = (stores: readonly DerivedStore[], count: (held: StoreContents) => number | null): number | null => {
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

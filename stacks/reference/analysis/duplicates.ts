// Counts events that were delivered to a region, or applied in it, more than once.
import type { Journal } from '#protocol/journal.ts'
import { regionsWith } from '#services/shared/reference/hosts.ts'
import { type DerivedStore, eventFedStores, eventStores } from '#services/shared/reference/stores.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { FinalReads, StoreContents } from '#protocol/final-reads.ts'

const appliers = eventFedStores.filter((store) => !eventStores.includes(store))

/**
 * Duplicate delivery is normal for an at-least-once bus, but no event may be applied twice. Both counts are summed over
 * all regions, and are null if any region was not read.
 */
export function countDuplicateEvents(topology: ReferenceTopology, { derived }: FinalReads): Journal['duplicates'] {
  const sumOver = (stores: readonly DerivedStore[], count: (held: StoreContents) => number | null): number | null => {
    const counts = stores.flatMap((store) =>
      regionsWith(topology, store).map((region) => {
        const held = derived[store]?.get(region)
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

// Prices the resource usage of regions. Usage is stored without prices, so a different price sheet can be applied later.
import { z } from 'zod'
import { regionName } from '#protocol/sites.ts'
import { sum } from '#harness/report/distribution.ts'
import type { PriceSheet } from './price-sheet.ts'

const amount = z.number().min(0)

/** Steady-state usage of one region under load. See docs/explanation/cost.md for how each value is measured. */
export const regionUsage = z.object({
  region: regionName,
  isHome: z.boolean(),
  processorSecondsPerHour: amount,
  memoryBytes: amount,
  toRegionsBytesPerHour: amount,
  toClientsBytesPerHour: amount,
  diskBytes: amount,
  objectBytes: amount,
  /** Dormant stores, whose disks cannot be measured and are excluded from `diskBytes`. */
  unaskedDisks: z.array(z.string()),
})
export type RegionUsage = z.infer<typeof regionUsage>

/** One twelfth of a year, the convention in cloud pricing. */
const hoursPerMonth = 730
const gib = 2 ** 30

/** Returns the total for these regions in the price sheet's currency. */
export function costPerMonth(regions: readonly RegionUsage[], { prices }: PriceSheet): number {
  const costs = regions.map((use) => {
    const perHour =
      (use.processorSecondsPerHour / 3600) * prices['processor-hour'] +
      (use.memoryBytes / gib) * prices['memory-gib-hour'] +
      (use.toRegionsBytesPerHour / gib) * prices['between-regions-gib'] +
      (use.toClientsBytesPerHour / gib) * prices['to-clients-gib']
    const stored =
      (use.diskBytes / gib) * prices['disk-gib-month'] + (use.objectBytes / gib) * prices['objects-gib-month']
    return perHour * hoursPerMonth + stored
  })
  return sum(costs)
}

/** Formats a cost, such as `12.30 USD`. */
export function formatMoney(cost: number | null, { currency }: PriceSheet): string {
  return cost === null ? 'unknown' : `${cost.toFixed(2)} ${currency}`
}

/** The price source and caveat that accompany every cost report. */
export function priceLines({ source, date }: PriceSheet): readonly string[] {
  return [
    `Prices as of ${date}: ${source}.`,
    'Cost reflects actual usage under the load of the drill. A cloud bills for reserved capacity, which costs more.',
  ]
}

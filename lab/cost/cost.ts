// What regions use, and what that comes to by a price sheet. Use is stored without prices, so that it can be priced again. Pure.
import { z } from 'zod'
import { regionName } from '#protocol/sites.ts'
import { sum } from '#report/distribution.ts'
import type { PriceSheet } from './price-sheet.ts'

const amount = z.number().min(0)

/** Of one region in steady state under load. docs/explanation/cost.md says how each is measured. */
export const regionUse = z.object({
  region: regionName,
  isHome: z.boolean(),
  processorSecondsPerHour: amount,
  memoryBytes: amount,
  toRegionsBytesPerHour: amount,
  toClientsBytesPerHour: amount,
  diskBytes: amount,
  objectBytes: amount,
  /** Stores that are dormant. Their disks can't be asked, and are not in `diskBytes`. */
  unaskedDisks: z.array(z.string()),
})
export type RegionUse = z.infer<typeof regionUse>

/** A twelfth of a year, as clouds count it. */
const hoursPerMonth = 730
const gib = 2 ** 30

/** Of these regions together, in the sheet's currency. */
export function costPerMonth(regions: readonly RegionUse[], { prices }: PriceSheet): number {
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

/** `12.30 USD` */
export function moneyText(cost: number | null, { currency }: PriceSheet): string {
  return cost === null ? 'unknown' : `${cost.toFixed(2)} ${currency}`
}

/** What belongs beside every cost. */
export function priceLines({ source, date }: PriceSheet): readonly string[] {
  return [
    `Prices of ${date}: ${source}.`,
    'Cost is what the regions used under the load of the drill. A cloud bills what you reserve, which is more.',
  ]
}

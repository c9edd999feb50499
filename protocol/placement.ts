// Which regions hold what: the `replicas` of data sets and the `stores` of a topology (docs/decisions/012). What is not named is in every
// region.
import { z } from 'zod'
import { type Region, regionName } from './sites.ts'
import { storeNames } from './stores.ts'

/** Regions, by the name of a data set or of a store. */
export type Placement<Name extends string = string> = Readonly<Partial<Record<Name, readonly Region[]>>>

const someRegions = z
  .array(regionName, { error: 'expected a list of regions' })
  .refine((regions) => new Set(regions).size === regions.length, 'expected each region once')
  .readonly()

/** That the names fit the rest of a topology: `runbook/placement-problems.ts`. */
export const replicasShape = z.record(z.string(), someRegions)
export const storesShape = z.partialRecord(z.enum(storeNames), someRegions)

/** `stock:b+c+d,users:a+b+c`, for environments; the same for the same placement, in whichever order it was stated. */
export function placementWord(placement: Placement = {}): string {
  return Object.entries(placement)
    .map(([name, regions = []]) => `${name}:${regions.toSorted().join('+')}`)
    .toSorted()
    .join(',')
}

/** From `placementWord` to what the shapes above take. */
export const placementInWord = z.string().transform((word): unknown => {
  const pairs = word === '' ? [] : word.split(',').map((pair) => pair.split(':', 2))
  return Object.fromEntries(pairs.map(([name, regions]) => [name, regions === '' ? [] : regions?.split('+')]))
})

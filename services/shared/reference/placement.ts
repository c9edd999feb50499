// The topology settings `replicas` and `stores`, which restrict a data set or a store to certain regions
// (contributing/protocol.md#data-sets). The default is all regions.
import { z } from 'zod'
import { type Region, regionName } from '#schema/topology/sites.ts'
import { storeNames } from './stores.ts'

/** Regions, by the name of a data set or of a store. */
export type Placement<Name extends string = string> = Readonly<Partial<Record<Name, readonly Region[]>>>

const someRegions = z
  .array(regionName, { error: 'expected a list of regions' })
  .refine((regions) => new Set(regions).size === regions.length, 'expected each region once')
  .readonly()

/** shipped-stacks/reference/validation/placement-problems.ts checks the names against the rest of the topology. */
export const replicasSchema = z.record(z.string(), someRegions)
export const storesSchema = z.partialRecord(z.enum(storeNames), someRegions)

/** Encodes a placement in a canonical form for comparison, such as `stock:b+c+d,users:a+b+c`. */
export function encodePlacement(placement: Placement = {}): string {
  return Object.entries(placement)
    .map(([name, regions = []]) => `${name}:${regions.toSorted().join('+')}`)
    .toSorted()
    .join(',')
}

// Whether `replicas` and `stores` fit the rest of a topology (docs/decisions/012).
import { firstDataSet } from '#protocol/data-set.ts'
import { isRegion } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { storeNames, stores } from '#protocol/stores.ts'
import type { Topology } from '#protocol/topology.ts'
import type { Problem } from './problems.ts'

type Placed = Pick<Topology, 'regions' | 'areas' | 'witness' | 'more-data-sets' | 'replicas' | 'stores'>

function unknownRegions(topology: Placed, key: 'replicas' | 'stores'): readonly Problem[] {
  const expected = `expected one of ${topology.regions.join(', ')}`
  return Object.entries(topology[key] ?? {}).flatMap(([name, regions]) =>
    regions.flatMap((region, index) =>
      isRegion(topology, region) ? [] : [{ path: [key, name, index], expected, found: JSON.stringify(region) }],
    ),
  )
}

function replicaProblems(topology: Placed, name: string, replicas: readonly Region[]): readonly Problem[] {
  const path = ['replicas', name]
  const home = new Map(Object.entries(topology['more-data-sets'])).get(name)
  if (home === undefined) {
    const why = name === firstDataSet ? `: every region holds ${firstDataSet}` : ''
    return [{ path, expected: `expected a name from more-data-sets${why}`, found: JSON.stringify(name), atKey: true }]
  }
  const found = `[${replicas.join(', ')}]`
  if (!replicas.includes(home)) return [{ path, expected: `expected its home, ${home}, among its replicas`, found }]
  if (replicas.length >= (topology.witness === null ? 3 : 2)) return []
  const expected =
    'expected three replicas, or two in a world with a witness: with fewer, one fault can stop all writes'
  return [{ path, expected, found }]
}

function missingStores(topology: Placed): readonly Problem[] {
  return storeNames.flatMap((store) => {
    const { label, neededFor } = stores[store]
    const without = topology.regions.filter((region) => topology.stores?.[store]?.includes(region) === false)
    if (neededFor === null || without.length === 0) return []
    const expected = `expected ${label} in every region: each may become primary, and every workload needs it there for ${neededFor}`
    return [{ path: ['stores', store], expected, found: `none in ${without.join(', ')}` }]
  })
}

/** Paths are from the topology on. The sites and the homes must be right. */
export function placementProblems(topology: Placed): readonly Problem[] {
  const unknown = [...unknownRegions(topology, 'replicas'), ...unknownRegions(topology, 'stores')]
  if (unknown.length > 0) return unknown
  const replicas = Object.entries(topology.replicas ?? {})
  return [...replicas.flatMap((each) => replicaProblems(topology, ...each)), ...missingStores(topology)]
}

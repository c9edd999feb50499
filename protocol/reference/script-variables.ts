// Settings for the entry scripts of etcd, unbound and HAProxy, whose images cannot parse FIREDRILL_TOPOLOGY.
import { nearestRegion, roundTripMs } from '../layout.ts'
import type { Region, Site } from '../sites.ts'
import { dataSetsOf } from './data-set.ts'
import type { ReferenceTopology } from './topology.ts'

export function scriptVariables(topology: ReferenceTopology, site: Site): Readonly<Record<string, string>> {
  const distance = (region: Region): number =>
    region === nearestRegion(topology, site) ? 0 : roundTripMs(topology, site, region)
  const backends = dataSetsOf(topology).map(({ name, home, replicas }) => {
    const nearestFirst = replicas.toSorted((left, right) => distance(left) - distance(right))
    return `${name}:${home}:${nearestFirst.join(',')}`
  })
  return {
    FIREDRILL_REGIONS: topology.regions.join(','),
    FIREDRILL_WITNESS: topology.witness ?? '',
    FIREDRILL_BACKENDS: backends.join(' '),
  }
}

// Settings for the entry scripts of etcd, unbound and HAProxy, whose images cannot parse FIREDRILL_TOPOLOGY.
import { nearestFirst } from '../layout.ts'
import type { Site } from '../sites.ts'
import { dataSetsOf } from './data-set.ts'
import type { ReferenceTopology } from './topology.ts'

export function scriptVariables(topology: ReferenceTopology, site: Site): Readonly<Record<string, string>> {
  const backends = dataSetsOf(topology).map(
    ({ name, home, replicas }) => `${name}:${home}:${nearestFirst(topology, site, replicas).join(',')}`,
  )
  return {
    FIREDRILL_REGIONS: topology.regions.join(','),
    FIREDRILL_WITNESS: topology.witness ?? '',
    FIREDRILL_BACKENDS: backends.join(' '),
  }
}

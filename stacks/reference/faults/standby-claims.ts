// The provisioner's claims on the containers of regions at standby size.
import { claimOn, type ClaimOwners } from '#protocol/claims.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Region } from '#protocol/sites.ts'
import { cpuLimitedTargets, dormantTargets, memoryLimitedTargets } from '../control/sizes.ts'

/** These claims stop a heal from starting dormant containers. */
export function provisionerClaims(topology: ReferenceTopology, standbys: readonly Region[]): ClaimOwners {
  const claims = [
    ...dormantTargets(topology, standbys).map(claimOn('dead')),
    ...cpuLimitedTargets(topology, standbys).map(claimOn('cpu')),
    ...memoryLimitedTargets(topology, standbys).map(claimOn('memory')),
  ]
  return new Map(claims.map((claim) => [claim, 'the provisioner']))
}

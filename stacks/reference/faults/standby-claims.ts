// The provisioner's claims on the containers of regions at standby size.
import { type Claim, claimOn, type ClaimOwners } from '#chaos/claims.ts'
import { claimsOf, excludes, parseClaim } from '#chaos/conflicts.ts'
import { parseOrDefault, servicesOf } from '#chaos/proof/targets.ts'
import { targetName } from '#protocol/service.ts'
import { parseFaultTarget } from '#protocol/fault-target.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Region } from '#protocol/sites.ts'
import { cpuLimitedTargets, dormantTargets, memoryLimitedTargets } from '../control/sizes.ts'

function standbyClaims(topology: ReferenceTopology, standbys: readonly Region[]): readonly Claim[] {
  return [
    ...dormantTargets(topology, standbys).map(claimOn('dead')),
    ...cpuLimitedTargets(topology, standbys).map(claimOn('cpu')),
    ...memoryLimitedTargets(topology, standbys).map(claimOn('memory')),
  ]
}

/** These claims stop a heal from starting dormant containers. */
export function provisionerClaims(topology: ReferenceTopology, standbys: readonly Region[]): ClaimOwners {
  return new Map(standbyClaims(topology, standbys).map((claim) => [claim, 'the provisioner']))
}

/** Explains why a fault conflicts with regions at standby size, such as `app.b is dormant in pilot-light`; otherwise null. */
export function standbyConflict(
  topology: ReferenceTopology,
  standbys: readonly Region[],
  wanted: Pick<FaultSpec, 'kind' | 'target'>,
): string | null {
  const isOfServices = parseFaultTarget(wanted.target).form === 'services'
  const named = isOfServices ? parseOrDefault(() => servicesOf(topology, wanted.target), []).map(targetName) : []
  const own = claimsOf(topology, wanted).map(parseClaim)
  const claim = standbyClaims(topology, standbys)
    .map(parseClaim)
    .find((each) => (each.verb === 'dead' && named.includes(each.resource)) || own.some((one) => excludes(each, one)))
  if (claim === undefined) return null
  return `${claim.resource} ${claim.verb === 'dead' ? 'is dormant' : 'is sized by the provisioner'} in ${topology.pattern}`
}

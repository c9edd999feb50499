// Claims of faults on resources. A heal skips resources that another fault claims, so that it does not undo that fault too.
import { type Target, targetName } from '../topology/service.ts'

/** Claim types that several faults may have on one container at the same time. All other types are exclusive. */
export type SharedClaimType = 'paused' | 'dead'
export type ClaimType = SharedClaimType | 'cpu' | 'memory' | 'clock' | 'disk' | 'dns' | 'blind' | 'broken' | 'member'

/** A claim type and a resource, such as `paused:db3.c`. */
export type Claim = `${ClaimType}:${string}`

/** Maps each claim to the ID of the fault that owns it. */
export type ClaimOwners = ReadonlyMap<string, string>

export const noClaims: ClaimOwners = new Map()

export function claimOn(type: ClaimType) {
  return (target: Target): Claim => `${type}:${targetName(target)}`
}

/** Returns the targets that have no claim of this type. */
export function unclaimedTargets<Each extends Target>(
  targets: readonly Each[],
  type: SharedClaimType,
  claimOwners: ClaimOwners,
): readonly Each[] {
  return targets.filter((target) => !claimOwners.has(claimOn(type)(target)))
}

/** Returns a message suffix such as `; db3.c claimed by drill.big`, or an empty string if no target is claimed. */
export function describeClaims(targets: readonly Target[], type: SharedClaimType, claimOwners: ClaimOwners): string {
  const byFault = Map.groupBy(
    targets.filter((target) => claimOwners.has(claimOn(type)(target))),
    (target) => claimOwners.get(claimOn(type)(target)),
  )
  return [...byFault].map(([id, claimed]) => `; ${claimed.map(targetName).join(', ')} claimed by ${id}`).join('')
}

// Detects conflicting claims. A fault is refused unless it can be healed independently of all active faults.
import type { Topology } from '#schema/topology/topology.ts'
import type { FaultSpec } from '#schema/faults/faults.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import type { Claim, ClaimOwners, ClaimType, SharedClaimType } from '#schema/faults/claims.ts'
import { parseOrDefault } from '#schema/faults/fault-target.ts'
import { targetName } from '#schema/topology/service.ts'
import { faultOf } from './library.ts'
import { servicesOf } from './proof/targets.ts'

const shared: readonly string[] = ['paused', 'dead'] satisfies readonly SharedClaimType[]

/** Verb phrases for conflict messages. */
const claimPhrases: Readonly<Record<ClaimType, string>> = {
  paused: 'pauses',
  dead: 'kills',
  cpu: 'sets the CPU limit of',
  memory: 'sets the memory of',
  clock: 'sets the clock of',
  disk: 'damages the disk of',
  dns: 'breaks the responses of',
  blind: 'breaks the health checks of',
  broken: 'breaks the',
  member: 'destroys the disk of a member of',
}

interface ParsedClaim {
  readonly verb: ClaimType
  readonly resource: string
}

export function parseClaim(claim: string): ParsedClaim {
  const at = claim.indexOf(':')
  return { verb: claim.slice(0, at) as ClaimType, resource: claim.slice(at + 1) }
}

/**
 * Whether two claims conflict. Different run states (paused, dead) do. So does either of them with a damaged disk,
 * because stopping a service thaws its disks, and a cut disk prevents its start. Any other claim type conflicts only
 * with itself.
 */
function excludes(one: ParsedClaim, other: ParsedClaim): boolean {
  if (one.resource !== other.resource) return false
  if (one.verb === other.verb) return !shared.includes(one.verb)
  return [one, other].every(({ verb }) => shared.includes(verb) || verb === 'disk')
}

export type Claimant = Pick<FaultSpec, 'kind' | 'target' | 'id'>

/** Returns no claims if the fault's kind or target is unknown. */
export function claimsOf(
  topology: Topology,
  { kind, target }: { readonly kind: string; readonly target: string },
): readonly Claim[] {
  return parseOrDefault(() => faultOf(topology, kind).claims?.(topology, target) ?? [], [])
}

const described = ({ kind, target, id }: Claimant): string => `${kind} of ${target} (${id})`

/** Explains why two faults cannot be active at the same time. Returns null if they can. */
export function conflictBetween(topology: Topology, one: Claimant, other: Claimant): string | null {
  const claimOwners = claimsOf(topology, one).map(parseClaim)
  for (const wanted of claimsOf(topology, other).map(parseClaim)) {
    const claim = claimOwners.find((owned) => excludes(owned, wanted))
    if (claim === undefined) continue
    const [does, would] = [claimPhrases[claim.verb], claimPhrases[wanted.verb]]
    const conflict =
      does === would
        ? `both ${does.replace(/^(\w+)s\b/, '$1')} ${claim.resource}`
        : `one ${does} ${claim.resource}, the other ${would} it`
    return `${described(one)} and ${described(other)} conflict: ${conflict}. Heal one before injecting the other`
  }
  return null
}

/** Explains why a fault conflicts with the stack's own claims, or names a container that the stack keeps stopped. */
export function conflictWithStack(
  topology: Topology,
  stackClaims: ClaimOwners,
  fault: { readonly kind: string; readonly target: string },
): string | null {
  const named = parseOrDefault(() => servicesOf(topology, fault.target), []).map(targetName)
  const wanted = claimsOf(topology, fault).map(parseClaim)
  for (const [text, owner] of stackClaims) {
    const claim = parseClaim(text)
    const isExcluded = wanted.some((other) => excludes(claim, other))
    if (claim.verb === 'dead' && (isExcluded || named.includes(claim.resource)))
      return `${claim.resource} is dormant until ${owner} starts it`
    if (isExcluded) return `${owner} ${claimPhrases[claim.verb]} ${claim.resource}`
  }
  return null
}

/** Returns the first conflict with a ledger entry, or null. A heal in progress conflicts too, since it could undo the new fault. */
export function findConflict(topology: Topology, entries: readonly LedgerEntry[], wanted: Claimant): string | null {
  for (const entry of entries) {
    const conflict = conflictBetween(topology, entry, wanted)
    if (conflict !== null) return conflict
    const own = claimsOf(topology, wanted)
    const both = entry.healing === true ? claimsOf(topology, entry).find((claim) => own.includes(claim)) : undefined
    if (both !== undefined)
      return `${entry.kind} of ${entry.target} (${entry.id}) is being healed and still claims ${parseClaim(both).resource}. Wait until it is healed`
  }
  return null
}

/** Returns the claims of all faults except `id`. Faults being healed are excluded, or concurrent heals would defer to each other. */
export function claimsOfOtherFaults(
  topology: Topology,
  entries: readonly LedgerEntry[],
  id: string | null,
): ClaimOwners {
  const others = entries.filter((entry) => entry.id !== id && entry.healing !== true)
  return new Map(others.flatMap((other) => claimsOf(topology, other).map((claim) => [claim, other.id] as const)))
}

// Detects conflicting claims. A fault is refused unless it can be healed independently of all active faults.
import { parseFaultTarget } from '#protocol/fault-target.ts'
import type { FaultKind, FaultSpec } from '#protocol/faults.ts'
import type { Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import type { LedgerEntry } from '#protocol/wan.ts'
import { dormantTargets, memoryLimitedTargets, cpuLimitedTargets } from '#world/view/sizes.ts'
import { type ClaimOwners, type Claim, claimOn, type SharedClaimType, type ClaimType } from './claims.ts'
import { handlerOf } from './library.ts'
import { formatTargetName, servicesOf, parseOrDefault } from './proof/targets.ts'

const shared: readonly string[] = ['paused', 'dead', 'hung'] satisfies readonly SharedClaimType[]

/** Verb phrases for conflict messages. */
const claimPhrases: Readonly<Record<ClaimType, string>> = {
  paused: 'pauses',
  dead: 'kills',
  hung: 'hangs',
  cpu: 'sets the CPU limit of',
  memory: 'sets the memory of',
  clock: 'sets the clock of',
  disk: 'damages the disk of',
  dns: 'breaks the responses of',
  broken: 'breaks the',
  member: 'destroys the disk of a member of',
}

interface ParsedClaim {
  readonly verb: ClaimType
  readonly resource: string
}

function parse(claim: Claim): ParsedClaim {
  const at = claim.indexOf(':')
  return { verb: claim.slice(0, at) as ClaimType, resource: claim.slice(at + 1) }
}

/** Different run states (paused, dead, hung) conflict. Any other claim type conflicts only with itself. */
function excludes(one: ParsedClaim, other: ParsedClaim): boolean {
  if (one.resource !== other.resource) return false
  const bothStates = shared.includes(one.verb) && shared.includes(other.verb)
  return bothStates ? one.verb !== other.verb : one.verb === other.verb
}

export type Claimant = Pick<FaultSpec, 'kind' | 'target' | 'id'>

/** Returns no claims if the fault's kind or target is unknown. */
export function claimsOf(
  layout: Layout,
  { kind, target }: { readonly kind: string; readonly target: string },
): readonly Claim[] {
  return parseOrDefault(() => handlerOf(kind).claims(layout, target), [])
}

const described = ({ kind, target, id }: Claimant): string => `${kind} of ${target} (${id})`

/** Explains why two faults cannot be active at the same time. Returns null if they can. */
export function conflictBetween(layout: Layout, one: Claimant, other: Claimant): string | null {
  const claimOwners = claimsOf(layout, one).map(parse)
  for (const wanted of claimsOf(layout, other).map(parse)) {
    const claim = claimOwners.find((each) => excludes(each, wanted))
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

/** Returns the first conflict with a ledger entry, or null. A heal in progress conflicts too, since it could undo the new fault. */
export function findConflict(layout: Layout, entries: readonly LedgerEntry[], wanted: Claimant): string | null {
  for (const entry of entries) {
    const conflict = conflictBetween(layout, { ...entry, kind: entry.kind as FaultKind }, wanted)
    if (conflict !== null) return conflict
    const own = claimsOf(layout, wanted)
    const both = entry.healing === true ? claimsOf(layout, entry).find((each) => own.includes(each)) : undefined
    if (both !== undefined)
      return `${entry.kind} of ${entry.target} (${entry.id}) is being healed and still claims ${parse(both).resource}. Wait until it is healed`
  }
  return null
}

/** Returns the claims of all faults except `id`. Faults being healed are excluded, or concurrent heals would defer to each other. */
export function claimsOfOtherFaults(layout: Layout, entries: readonly LedgerEntry[], id: string | null): ClaimOwners {
  const others = entries.filter((each) => each.id !== id && each.healing !== true)
  return new Map(others.flatMap((each) => claimsOf(layout, each).map((claim) => [claim, each.id] as const)))
}

function standbyClaims(topology: Topology, standbys: readonly Region[]): readonly Claim[] {
  return [
    ...dormantTargets(topology, standbys).map(claimOn('dead')),
    ...cpuLimitedTargets(topology, standbys).map(claimOn('cpu')),
    ...memoryLimitedTargets(topology, standbys).map(claimOn('memory')),
  ]
}

/** The provisioner's claims on regions at standby size. They stop a heal from starting dormant containers. */
export function provisionerClaims(topology: Topology, standbys: readonly Region[]): ClaimOwners {
  return new Map(standbyClaims(topology, standbys).map((claim) => [claim, 'the provisioner']))
}

/** Explains why a fault conflicts with regions at standby size, such as `app.b is dormant in pilot-light`; otherwise null. */
export function standbyConflict(
  topology: Topology,
  standbys: readonly Region[],
  wanted: Pick<FaultSpec, 'kind' | 'target'>,
): string | null {
  const isOfServices = parseFaultTarget(wanted.target).form === 'services'
  const named = isOfServices ? parseOrDefault(() => servicesOf(topology, wanted.target), []).map(formatTargetName) : []
  const own = claimsOf(topology, wanted).map(parse)
  const claim = standbyClaims(topology, standbys)
    .map(parse)
    .find((each) => (each.verb === 'dead' && named.includes(each.resource)) || own.some((one) => excludes(each, one)))
  if (claim === undefined) return null
  return `${claim.resource} ${claim.verb === 'dead' ? 'is dormant' : 'is sized by the provisioner'} in ${topology.pattern}`
}

// Inspects and adjusts generated faults.
import { claimsOf, parseClaim } from '#chaos/conflicts.ts'
import { isMomentary } from '#chaos/fault.ts'
import { nominalTarget, TargetUnresolved } from '#plan/runbook/role-targets.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { faultOf, touchedBy } from '#chaos/library.ts'
import type { GeneratedFault } from '#schema/runbook/fuzz.ts'

/**
 * Returns the containers that a fault kills, pauses or crashes a process in. A schedule allows one such fault per container
 * at a time, so that each fault can be verified separately.
 */
export function claimedContainers(topology: Topology, spec: GeneratedFault['spec']): ReadonlySet<string> {
  const handler = faultOf(topology, spec.kind)
  if (isMomentary(handler)) return new Set(touchedBy(topology, parseFault({ id: 'generated', ...spec })))
  return new Set(claimsOf(topology, spec).map((claim) => parseClaim(claim).resource))
}

const roles = ['primary', 'a standby', 'region of primary', 'region of a standby', 'region second-standby']

/** Replaces a target with the role that it has while the primary is in the home region, if it has one. */
export function withRoleTarget(topology: Topology, spec: GeneratedFault['spec']): GeneratedFault['spec'] {
  // The role could move to a member that does not allow a skew.
  if (spec.kind === 'clock-skew') return spec
  const role = roles.find((target) => {
    try {
      return nominalTarget(topology, { kind: spec.kind, target }).target === spec.target
    } catch (error) {
      if (error instanceof TargetUnresolved) return false
      throw error
    }
  })
  return { ...spec, target: role ?? spec.target }
}

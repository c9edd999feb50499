// Validates the `failover_role` label, which states the designed role of each container, network and volume. Pure.
// See docs/reference/failover-roles.md for the values.
import type { Topology } from '#protocol/topology.ts'
import { deploymentOf, listServices } from './deployment.ts'

export const failoverRoles = [
  'primary',
  'standby',
  'arbiter',
  'quorum-member',
  'steering',
  'replica',
  'service',
  'job',
  'client',
  'wan',
] as const
export type FailoverRole = (typeof failoverRoles)[number]

export const roleLabel = 'failover_role'

export interface Resource {
  readonly kind: 'service' | 'network' | 'volume'
  /** Name in docker-compose.yml, e.g. `client-na`, `site-a` or `secrets`. */
  readonly name: string
  /** Labels `firedrill.service` and `firedrill.site`. */
  readonly service: string | null
  readonly site: string | null
  /** Label `failover_role`. */
  readonly role: string | null
}

export interface LocatedResource extends Resource {
  /** `docker-compose.yml:117:20` or `container firedrill-default_wan_1` */
  readonly where: string
}

/** `moved` is informational: the label is correct, but the primary has since moved. The other verdicts are errors. */
export interface RoleFinding {
  readonly verdict: 'missing' | 'unknown' | 'contradicting' | 'moved'
  readonly expected: string
  readonly seen: string
  readonly remedy: string
}

export interface DesignedRole {
  readonly role: string
  readonly why: string
}

/** Returns null for a resource that may have any role. */
function expectedRole(resource: Resource, topology: Topology): DesignedRole | null {
  const { kind, name, service, site } = resource
  const ofWan = { service: ['wan'], network: ['oob'], volume: ['wan', 'secrets'] }[kind]
  if (topology.swarm && kind !== 'service') ofWan.push(kind === 'network' ? 'transit' : 'hosts')
  if (ofWan.includes(service ?? name)) return { role: 'wan', why: 'part of wan' }
  const listed = listServices(topology).find((each) =>
    service === null ? `${each.service}-${each.site}` === name : each.service === service && each.site === site,
  )
  const own = listed === undefined ? null : { role: listed.role, why: `part of ${listed.service}` }
  return deploymentOf(topology).designedRole?.(resource, topology) ?? own
}

function isFailoverRole(value: string): value is FailoverRole {
  return (failoverRoles as readonly string[]).includes(value)
}

/** Returns null if the label is correct. */
export function checkRoleLabel(resource: Resource, topology: Topology): RoleFinding | null {
  const expected = expectedRole(resource, topology)
  const wanted = expected === null ? `one of ${failoverRoles.join(', ')}` : `${expected.role} (${expected.why})`
  const remedy = `set label ${roleLabel}${expected === null ? '' : `: ${expected.role}`}`
  if (resource.role === null || resource.role === '')
    return { verdict: 'missing', expected: wanted, seen: 'none', remedy }
  const actual = JSON.stringify(resource.role)
  if (!isFailoverRole(resource.role)) return { verdict: 'unknown', expected: wanted, seen: actual, remedy }
  if (expected === null || expected.role === resource.role) return null
  return { verdict: 'contradicting', expected: wanted, seen: actual, remedy }
}

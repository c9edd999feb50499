// Validates the `failover_role` label, which states the designed role of each container, network and volume. Pure.
// See docs/reference/failover-roles.md for the values.
import type { AgentStatus } from '#protocol/agent.ts'
import type { EpochRecord } from '#protocol/epoch.ts'
import { isArea, isRegion, isSite, type Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { ServiceName } from './running-world.ts'

export const failoverRoles = ['primary', 'standby', 'arbiter', 'quorum-member', 'steering', 'client', 'wan'] as const
export type FailoverRole = (typeof failoverRoles)[number]

export const roleLabel = 'failover_role'

export interface Resource {
  readonly kind: 'service' | 'network' | 'volume'
  /** Name in docker-compose.yml, e.g. `postgres-a`, `site-a` or `secrets`. */
  readonly name: string
  /** Labels `firedrill.service` and `firedrill.site`. */
  readonly service: string | null
  readonly site: string | null
  /** Label `failover_role`. */
  readonly role: string | null
}

/** `moved` is informational: the label is correct, but the primary has since moved. The other verdicts are errors. */
export interface RoleFinding {
  readonly verdict: 'missing' | 'unknown' | 'contradicting' | 'moved'
  readonly expected: string
  readonly seen: string
  readonly remedy: string
}

/** The parts of a topology that determine the roles. */
export type RoleLayout = Layout & { readonly home: Region }

/** Role of each service and shared resource. `of-region` means the role of its region: primary or standby. */
const rolesOfParts: Readonly<Record<ServiceName | 'secrets' | 'oob', FailoverRole | 'of-region'>> = {
  app: 'of-region',
  gate: 'of-region',
  postgres: 'of-region',
  redis: 'of-region',
  kafka: 'of-region',
  bridge: 'of-region',
  objects: 'of-region',
  controller: 'arbiter',
  etcd: 'quorum-member',
  dns: 'steering',
  resolver: 'steering',
  glb: 'steering',
  client: 'client',
  wan: 'wan',
  // The WAN generates the secrets and is the only member of the out-of-band network.
  secrets: 'wan',
  oob: 'wan',
}
const ownRoles: ReadonlyMap<string, FailoverRole | 'of-region'> = new Map(Object.entries(rolesOfParts))

export function configuredRole(site: string, home: Region): 'primary' | 'standby' {
  return site === home ? 'primary' : 'standby'
}

/** Which service and site a resource belongs to: by its labels, else by its name. */
function identityOf(layout: Layout, resource: Resource): { readonly service: string; readonly site: string } {
  const { kind, name } = resource
  if (kind === 'network' && name !== 'oob')
    return { service: 'site', site: resource.site ?? name.replace(/^site-/, '') }
  const dash = name.lastIndexOf('-')
  const named = dash > 0 && isSite(layout, name.slice(dash + 1))
  return {
    service: resource.service ?? (named ? name.slice(0, dash) : name),
    site: resource.site ?? (named ? name.slice(dash + 1) : ''),
  }
}

/** Returns a resource's designed role and the reason, or null if it is not part of a standard world. */
export function expectedRole(resource: Resource, design: RoleLayout): { role: FailoverRole; why: string } | null {
  const { home } = design
  const { service, site } = identityOf(design, resource)
  const isSiteNetwork = service === 'site'
  if (isSiteNetwork && isArea(design, site)) return { role: 'client', why: `network of client area ${site}` }
  if (isSiteNetwork && site === design.witness) return { role: 'quorum-member', why: `network of witness ${site}` }
  const own = ownRoles.get(service)
  if (isRegion(design, site) && (isSiteNetwork || own === 'of-region')) {
    const role = configuredRole(site, home)
    const subject = isSiteNetwork ? 'network' : service
    return { role, why: `${subject} of region ${site}, ${site === home ? 'which is home' : `home is ${home}`}` }
  }
  return own === undefined || own === 'of-region' ? null : { role: own, why: `part of ${service}` }
}

function isFailoverRole(value: string): value is FailoverRole {
  return (failoverRoles as readonly string[]).includes(value)
}

/** Returns null if the label is correct. */
export function checkRoleLabel(resource: Resource, design: RoleLayout): RoleFinding | null {
  const expected = expectedRole(resource, design)
  const wanted = expected === null ? `one of ${failoverRoles.join(', ')}` : `${expected.role} (${expected.why})`
  const remedy = `set label ${roleLabel}${expected === null ? '' : `: ${expected.role}`}`
  if (resource.role === null || resource.role === '')
    return { verdict: 'missing', expected: wanted, seen: 'none', remedy }
  const actual = JSON.stringify(resource.role)
  if (!isFailoverRole(resource.role)) return { verdict: 'unknown', expected: wanted, seen: actual, remedy }
  if (expected === null || expected.role === resource.role) return null
  return { verdict: 'contradicting', expected: wanted, seen: actual, remedy }
}

/** Observed state of one data set in a running world. */
export interface DataSetView {
  readonly world: string
  readonly design: RoleLayout
  /** The latest epoch record known to any controller, or null if none responded. */
  readonly record: EpochRecord | null
  /** Latest status of each region's agent. Absent without a recent heartbeat. */
  readonly agents: Readonly<Partial<Record<Region, Pick<AgentStatus, 'state'>>>>
}

/** Compares a Postgres container's label with its actual role. Returns null while a failover is in progress. */
export function checkActualRole(resource: Resource, view: DataSetView): RoleFinding | null {
  const { world, record, agents, design } = view
  const { home } = design
  const { site, role } = resource
  if (resource.service !== 'postgres' || site === null || !isRegion(design, site)) return null
  if (record === null || record.state !== 'active' || record.primary === null) return null
  const actual = record.primary === site ? 'primary' : 'standby'
  const state = agents[site]?.state
  if ((state === 'primary' || state === 'standby') && state !== actual)
    return {
      verdict: 'contradicting',
      expected: `${actual} (epoch ${record.epoch} names region ${record.primary})`,
      seen: `its agent reports ${state}`,
      remedy: `retry in a few seconds; if the problem persists, see: ./firedrill status --world ${world}`,
    }
  if (record.primary === home || role !== configuredRole(site, home) || role === actual) return null
  return {
    verdict: 'moved',
    expected: `${role} by design (home is ${home})`,
    seen: `${actual} since epoch ${record.epoch}`,
    remedy: `move the primary back: ./firedrill failback --world ${world}`,
  }
}

/** Returns each agent's most recent status across all controllers, ignoring any older than `withinMs`. */
export function latestAgents(
  statuses: readonly {
    readonly agents: readonly {
      readonly region: Region
      readonly receivedMsAgo: number | null
      readonly status: AgentStatus | null
    }[]
  }[],
  withinMs: number,
): Readonly<Record<Region, AgentStatus>> {
  const received = statuses
    .flatMap((status) => status.agents)
    .flatMap(({ region, receivedMsAgo, status }) =>
      receivedMsAgo !== null && receivedMsAgo <= withinMs && status !== null ? [{ region, receivedMsAgo, status }] : [],
    )
    .toSorted((left, right) => left.receivedMsAgo - right.receivedMsAgo)
  // With duplicate keys the last entry wins, so put the most recent last.
  return Object.fromEntries(received.toReversed().map(({ region, status }) => [region, status]))
}

// Label `failover_role`: the designed role of each container, network and volume of a world, and what contradicts it. Pure.
// docs/reference/failover-roles.md says what the values mean.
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
  /** As docker-compose.yml names it: `postgres-a`, `site-a`, `secrets`. */
  readonly name: string
  /** Labels `firedrill.service` and `firedrill.site`. */
  readonly service: string | null
  readonly site: string | null
  /** Label `failover_role`. */
  readonly role: string | null
}

/** `missing`, `unknown`, `contradicting` are faults; `moved` is only told: an epoch has moved the role, the label states the design. */
export interface RoleFinding {
  readonly verdict: 'missing' | 'unknown' | 'contradicting' | 'moved'
  readonly expected: string
  readonly seen: string
  readonly remedy: string
}

/** What of a topology designs the roles. */
export type Design = Layout & { readonly home: Region }

/** What each service, and whatever else belongs to no region, is for; `of-region`: what its region is for the data set. */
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
  // The WAN makes the secrets, and is alone on the out-of-band network.
  secrets: 'wan',
  oob: 'wan',
}
const ownRoles: ReadonlyMap<string, FailoverRole | 'of-region'> = new Map(Object.entries(rolesOfParts))

/** The designed role of a region. */
export function designedRole(site: string, home: Region): 'primary' | 'standby' {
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

/** The role that a resource of a standard world is designed for, and why; null for what is no part of one. */
export function expectedRole(resource: Resource, design: Design): { role: FailoverRole; why: string } | null {
  const { home } = design
  const { service, site } = identityOf(design, resource)
  const isSiteNetwork = service === 'site'
  if (isSiteNetwork && isArea(design, site)) return { role: 'client', why: `network of client area ${site}` }
  if (isSiteNetwork && site === design.witness) return { role: 'quorum-member', why: `network of witness ${site}` }
  const own = ownRoles.get(service)
  if (isRegion(design, site) && (isSiteNetwork || own === 'of-region')) {
    const role = designedRole(site, home)
    const what = isSiteNetwork ? 'network' : service
    return { role, why: `${what} of region ${site}, ${site === home ? 'which is home' : `home is ${home}`}` }
  }
  return own === undefined || own === 'of-region' ? null : { role: own, why: `part of ${service}` }
}

function isFailoverRole(value: string): value is FailoverRole {
  return (failoverRoles as readonly string[]).includes(value)
}

/** What is wrong with one label; null if nothing is. */
export function judgeRole(resource: Resource, design: Design): RoleFinding | null {
  const expected = expectedRole(resource, design)
  const wanted = expected === null ? `one of ${failoverRoles.join(', ')}` : `${expected.role} (${expected.why})`
  const remedy = `set label ${roleLabel}${expected === null ? '' : `: ${expected.role}`}`
  if (resource.role === null || resource.role === '')
    return { verdict: 'missing', expected: wanted, seen: 'none', remedy }
  const seen = JSON.stringify(resource.role)
  if (!isFailoverRole(resource.role)) return { verdict: 'unknown', expected: wanted, seen, remedy }
  if (expected === null || expected.role === resource.role) return null
  return { verdict: 'contradicting', expected: wanted, seen, remedy }
}

/** What is known of the data set of a running world. */
export interface DataSetView {
  readonly world: string
  readonly design: Design
  /** The highest epoch record that any controller knows; null: none could be asked. */
  readonly record: EpochRecord | null
  /** What the agent of each region said last; absent without a recent heartbeat. */
  readonly agents: Readonly<Partial<Record<Region, Pick<AgentStatus, 'state'>>>>
}

/**
 * The labels of the Postgres containers against what their agents say. While an epoch is claimed the role is under way, and
 * nothing can be said.
 */
export function judgeHeldRole(resource: Resource, view: DataSetView): RoleFinding | null {
  const { world, record, agents, design } = view
  const { home } = design
  const { site, role } = resource
  if (resource.service !== 'postgres' || site === null || !isRegion(design, site)) return null
  if (record === null || record.state !== 'active' || record.primary === null) return null
  const holds = record.primary === site ? 'primary' : 'standby'
  const state = agents[site]?.state
  if ((state === 'primary' || state === 'standby') && state !== holds)
    return {
      verdict: 'contradicting',
      expected: `${holds} (epoch ${record.epoch} names region ${record.primary})`,
      seen: `its agent says ${state}`,
      remedy: `look again in a few seconds; if it stays, see: ./firedrill status --world ${world}`,
    }
  if (record.primary === home || role !== designedRole(site, home) || role === holds) return null
  return {
    verdict: 'moved',
    expected: `${role} by design (home is ${home})`,
    seen: `${holds} since epoch ${record.epoch}`,
    remedy: `move it home: ./firedrill failback --world ${world}`,
  }
}

/** The agents of all regions, each as the controller with its latest heartbeat tells it, none that is older than `withinMs`. */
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
  // Of several with one name the last is kept.
  return Object.fromEntries(received.toReversed().map(({ region, status }) => [region, status]))
}

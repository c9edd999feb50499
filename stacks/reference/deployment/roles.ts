// The designed and the actual roles of the reference stack's resources. Pure.
import { isRegion, isRemoteArea, isSite, type Layout } from '#protocol/layout.ts'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import type { EpochRecord } from '#services/shared/reference/epoch.ts'
import type { Region } from '#protocol/sites.ts'
import type { DesignedRole, Resource, RoleFinding } from '#world/failover-roles.ts'
import { configuredRole, type Host, hosts } from './services.ts'
import type { Controllers } from './status.ts'

type RoleLayout = Layout & { readonly home: Region }

/** The role of a site's network. */
export function siteRole(design: RoleLayout, site: string): string {
  if (isRemoteArea(design, site)) return 'client'
  return site === design.witness ? 'quorum-member' : configuredRole(site, design.home)
}

/** Identifies the resource by its labels, or else by its name. Returns null if it is not part of the stack. */
export function designedRole(resource: Resource, design: RoleLayout): DesignedRole | null {
  const [first = '', ...rest] = resource.name.split('-')
  const [service, site] = [resource.service ?? first, resource.site ?? rest.join('-')]
  if (!isSite(design, site)) return null
  const home = site === design.home ? 'which is home' : `home is ${design.home}`
  const place = isRegion(design, site) ? `region ${site}, ${home}` : `site ${site}`
  if (resource.kind === 'network') return { role: siteRole(design, site), why: `network of ${place}` }
  if (!Object.hasOwn(hosts, service)) return null
  const { role } = hosts[service as Host]
  return role ? { role, why: `part of ${service}` } : { role: siteRole(design, site), why: `${service} of ${place}` }
}

/** Observed state of one data set in a running world. */
export interface ObservedRoles {
  readonly world: string
  readonly design: RoleLayout
  /** The latest epoch record known to any controller, or null if none responded. */
  readonly record: EpochRecord | null
  /** Latest status of each region's agent. Absent without a recent heartbeat. */
  readonly agents: Readonly<Partial<Record<Region, Pick<AgentStatus, 'state'>>>>
}

/** Agents send at least five heartbeats per second, so an older status is stale. */
const agentsWithinMs = 2000

export function observedRoles(world: string, { topology, controllers }: Controllers): ObservedRoles {
  const statuses = controllers.flatMap((each) => each.status ?? [])
  const records = statuses.flatMap((each) => each.epoch ?? []).toSorted((left, right) => right.epoch - left.epoch)
  return { world, design: topology, record: records[0] ?? null, agents: latestAgents(statuses, agentsWithinMs) }
}

/** Compares a Postgres container's label with its actual role. Returns null while a failover is in progress. */
export function checkActualRole(resource: Resource, view: ObservedRoles): RoleFinding | null {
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

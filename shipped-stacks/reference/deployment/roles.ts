// The designed and the actual roles of the reference stack's resources. Pure.
import { isRemoteArea, type Layout } from '#schema/topology/layout.ts'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import type { Region } from '#schema/topology/sites.ts'
import { configuredRole } from './services.ts'

export type RoleLayout = Layout & { readonly home: Region }

/** The role of a site's network. */
export function siteRole(design: RoleLayout, site: string): string {
  if (isRemoteArea(design, site)) return 'client'
  return site === design.witness ? 'quorum-member' : configuredRole(site, design.home)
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

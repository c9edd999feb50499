// Conversions of the settings that both shipped stacks have.
import type { Links } from '#schema/topology/links.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { steeringOf } from '#schema/steering/settings.ts'

/** Converts links to their YAML form. The inverse of `linksInText`. */
export function linksText(links: Links = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(links).map(([link, ms]) => [link, `${ms}ms`]))
}

/** How long a client that obeys the TTL may keep using a region's address, in ms; 0 without DNS steering. */
export function cacheLifetimeMs(topology: Pick<Topology, 'steering'>): number {
  const settings = steeringOf(topology)
  return settings?.mode === 'dns' ? settings.ttl : 0
}

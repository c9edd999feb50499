// How load clients and the resolver agent query an area's unbound instances.
import { Resolver } from 'node:dns/promises'
import { ports } from '#schema/topology/sites.ts'
import { type Population, populationNames } from '#schema/steering/settings.ts'
import type { SteeringConfig } from '#util/config.ts'

export type Answer = Readonly<{ addresses: readonly string[]; ttlMs: number }>

/** The populations that exist, each with its percentage. */
export function populationsOf({ settings }: SteeringConfig): readonly (readonly [Population, number])[] {
  return populationNames
    .map((name) => [name, settings.populations[name] ?? 0] as const)
    .filter(([, percent]) => percent > 0)
}

const ownInstances: Partial<Record<Population, number>> = { 'min-ttl': 5301, 'serve-stale': 5302 }
export const resolverPort = (population: Population): number => ownInstances[population] ?? ports.dns

/**
 * @param server `address:port`
 * @throws Error whose message is a code, such as ENODATA, ESERVFAIL or ETIMEOUT
 */
export async function query(server: string, name: string): Promise<Answer> {
  // Use a new resolver for each query. A reused c-ares channel can cache answers, and shortens its timeout to match the
  // latency of earlier cache hits.
  const resolver = new Resolver({ timeout: 1000, tries: 3 })
  resolver.setServers([server])
  const records = await resolver.resolve4(name, { ttl: true }).catch((error: NodeJS.ErrnoException) => {
    throw new Error(error.code, { cause: error })
  })
  return { addresses: records.map(({ address }) => address), ttlMs: 1000 * Math.min(...records.map(({ ttl }) => ttl)) }
}

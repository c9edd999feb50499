// The parts of a stack to which a built-in case applies, and the names of the resulting cases.
import { type Discovery, type Ends, formatDependency, isOfWorker, usesOf } from '#schema/journal/map.ts'
import { maxCaseNameLength } from '#schema/runbook/runbook.ts'
import { targetName } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { listServices } from '#world/registry.ts'

/** The subject of a case: the service that its fault affects, either for all callers or for a single caller. */
export interface Subject {
  /** The service's name, as it appears in the name of the case and as `--service` selects it. */
  readonly service: string
  /** The subject's containers as the target of a fault, such as `worker-1.local,worker-2.local`. */
  readonly target: string
  /** If only one caller is affected, that caller's containers, in the same format as `target`. */
  readonly callers?: string | undefined
  /** Limits a link fault to this port, so that calls from the service back to its caller are not affected. */
  readonly port?: number | undefined
  readonly isOptional?: boolean
  readonly isInMap?: boolean
  /** For a host outside the stack, which has no containers: the options of `third-party-hang` that select it. */
  readonly thirdParty?: { readonly host: string } | { readonly except: readonly string[] } | undefined
}

/** The dependencies, with the required ones first, and otherwise in the topology's order. */
export function dependencies(topology: Topology): readonly Subject[] {
  const subjects = (topology.dependencies ?? []).map(({ service, isOptional }) => {
    // With its site, a service cannot be mistaken for a region or a role of the same name.
    const target = targetName(listServices(topology).find((candidate) => candidate.service === service)!)
    return { service, target, isOptional }
  })
  return subjects.toSorted((left, right) => Number(left.isOptional) - Number(right.isOptional))
}

export function requiredDependencies(topology: Topology): readonly Subject[] {
  return dependencies(topology).filter(({ isOptional }) => !isOptional)
}

/**
 * Returns one subject for each service that may be a background worker. Numbered replicas, such as `worker-1` and
 * `worker-2`, form one subject. `run` later drops the services that turn out not to be workers.
 */
export function possibleWorkers(topology: Topology): readonly Subject[] {
  const services = listServices(topology).filter(({ service }) => topology.possibleWorkers?.includes(service))
  return [...Map.groupBy(services, ({ service }) => service.replace(/[-_]?\d+$/, ''))].map(([name, replicas]) => ({
    service: replicas.length === 1 ? replicas[0]!.service : name,
    target: replicas.map(targetName).join(),
  }))
}

/** The services that a map's `crash` case kills: the declared dependencies, and the workers that requests trigger. */
export function crashingServices({ requests }: Discovery, topology: Topology): readonly Ends[] {
  const workers = requests.flatMap(({ uses }) => uses.filter(isOfWorker).map(({ caller }) => caller))
  const names = new Set([...dependencies(topology).map(({ service }) => service), ...workers])
  return [...names].map((callee) => ({ caller: null, callee }))
}

/** Lists each distinct pair of caller and callee. The pairs that the most requests use come first. */
export function edges(discovery: Discovery): readonly Ends[] {
  const pairs = new Map(discovery.edges.map((edge) => [formatDependency(edge), edge]))
  return [...pairs.keys()]
    .toSorted()
    .map((key) => ({ caller: pairs.get(key)!.caller, callee: pairs.get(key)!.callee }))
    .toSorted((left, right) => usesOf(discovery, right).length - usesOf(discovery, left).length)
}

export function thirdParties(discovery: Discovery): readonly Ends[] {
  return discovery.thirdParties?.map(({ caller, callee }) => ({ caller, callee })) ?? []
}

export function replicatedServices({ services }: Discovery): readonly Ends[] {
  return services.flatMap(({ name, replicas }) => (replicas.length > 1 ? { caller: null, callee: name } : []))
}

/**
 * Returns a case name such as `app-db-reset`, with a number if the name is taken. For example, the connections
 * `a -> b-c` and `a-b -> c` would otherwise get the same name.
 */
export function uniqueCaseName(services: readonly string[], kind: string, taken: readonly { name: string }[]): string {
  const words = services
    .join(' ')
    .toLowerCase()
    .match(/[a-z0-9]+/g) ?? ['service']
  for (let count = 1; ; count += 1) {
    const suffix = count === 1 ? `-${kind}` : `-${count}-${kind}`
    const name = words.join('-').slice(0, maxCaseNameLength - suffix.length) + suffix
    if (!taken.some((other) => other.name === name)) return name
  }
}

// Finds the services that are in use, and so the faults that have tested something.
import { isWithin, sinceMs } from '#schema/nanoseconds.ts'
import { loadClients } from '#schema/record/traffic.ts'
import { memoize } from '#util/memoize.ts'
import { callersIn, DependencyMap, edgesOf, intervalMs } from './dependencies.ts'
import { disturbanceOf, type ServiceRecord } from './symptom.ts'

/**
 * The services that neither the load nor a scheduler used. Null if that is unknown, because some traffic was not
 * counted.
 */
export const findUnexercised = memoize((record: ServiceRecord): readonly string[] | null => {
  const { services, traffic = [] } = record.evidence
  if (services === undefined || traffic.some(({ endsMs }) => endsMs.length === 0)) return null
  const { observed } = services
  const disturbed = disturbanceOf(record)
  const map = new DependencyMap(services.services, traffic)
  const baseline = { ...observed, toMs: disturbed?.fromMs ?? observed.toMs }
  const spans = [baseline]
  // Also examine the whole drill and the time after the faults, because a standby may get its first request only after
  // a failover. The latter is needed because the outage lowers the average traffic of the whole drill.
  if (disturbed !== null) spans.push(observed, { ...observed, fromMs: disturbed.toMs })
  const updates = record.evidence.paths?.updates.filter(({ outcome }) => outcome === 'ok') ?? []
  const updatesMs = updates.map(({ sentNs }) => sinceMs(record.originNs, sentNs))
  const exercised = spans.flatMap((span) => {
    const operations = (record.runbook.load.rate * (span.toMs - span.fromMs)) / 1000
    // The traffic of the last updates may not have been counted yet.
    const counted = updatesMs.filter((atMs) => isWithin(atMs, { ...span, toMs: span.toMs - 2 * intervalMs }))
    return map.exercised(span, operations, baseline, counted)
  })
  // A store that holds the load's keys is in use, whatever its traffic suggests.
  exercised.push(...(record.finalReads.tables?.before.map(({ store }) => store) ?? []))
  const isCounted = (name: string): boolean => traffic.some(({ caller }) => caller === name)
  const endsOutside = map.edges.some(
    ({ caller, callee, protocol }) => caller === loadClients && protocol === 'tcp' && !isCounted(callee),
  )
  if (endsOutside && !services.services.every(({ name }) => isCounted(name))) return null
  return services.services
    .map(({ name }) => name)
    .filter((name) => isCounted(name) && !map.peersOf(name).some((peer) => exercised.includes(peer)))
})

/**
 * Like `findUnexercised`, but omits the standby of each service, because a request that exercises a standby exercises
 * the original service too.
 */
export function findUnexercisedOriginals(record: ServiceRecord): readonly string[] | undefined {
  const { standbyServices = {} } = record.runbook.topology
  return findUnexercised(record)?.filter((name) => !Object.values(standbyServices).includes(name))
}

/**
 * Whether this service itself is in use. Traffic from the service to a server that it replicates does not count.
 * Null if that is unknown.
 */
export function isExercised(record: ServiceRecord, name: string): boolean | null {
  const idle = findUnexercised(withoutReplicationOf(record)(name))
  return idle && !idle.includes(name)
}

/** Keeps its results, so that `findUnexercised` finds them in its cache. */
const withoutReplicationOf = memoize((record: ServiceRecord) => {
  const byName = new Map<string, ServiceRecord>()
  return (name: string): ServiceRecord => {
    if (!byName.has(name)) byName.set(name, withoutReplicationBy(record, name))
    return byName.get(name)!
  }
})

function withoutReplicationBy(record: ServiceRecord, name: string): ServiceRecord {
  const { services, traffic = [] } = record.evidence
  const productOf = (service: string) => services?.services.find((candidate) => candidate.name === service)?.product
  const product = productOf(name)
  const isReplication = (caller: string, callee: string): boolean =>
    caller === name && product !== undefined && productOf(callee) === product
  const withoutReplication = traffic.map((observed) => ({
    ...observed,
    flows: observed.flows.filter(({ callee }) => !isReplication(observed.caller, callee)),
  }))
  return { ...record, evidence: { ...record.evidence, traffic: withoutReplication } }
}

/** The entries of `accept.dependencies` that cover all traffic to a service. */
function dependenciesOn({ evidence }: ServiceRecord, name: string): readonly string[] {
  return callersIn(edgesOf(evidence), name).map((caller) => `${caller} -> ${name}`)
}

/**
 * Explains why nothing shows that these services are in use, and how to change that. Null if the topology
 * accepts that for all of their callers.
 */
export function describeUnused(record: ServiceRecord, names: readonly string[]): string | null {
  if (findUnexercised(record) === null) return `the traffic to ${names.join(', ')} could not be counted`
  const dependencies = names.flatMap((name) => dependenciesOn(record, name))
  const problem = `no request or recurring job used ${names.join(', ')}; add a request that does`
  if (dependencies.length === 0) return `${problem}, or choose another target`
  const open = dependencies.filter((entry) => !record.runbook.topology.accept?.dependencies.includes(entry))
  if (open.length === 0) return null
  return `${problem}, hold until a job has run twice, or list "${open.join('", "')}" under accept.dependencies`
}

/** The services through which the load reaches a store. */
export function findUsersOf(record: ServiceRecord, store: string): readonly string[] {
  const idle = findUnexercised(record) ?? [store]
  if (idle.includes(store)) return []
  return callersIn(edgesOf(record.evidence), store).filter((name) => !idle.includes(name))
}

/** The workers that the load or their own schedule kept busy. */
export function findBusyWorkers(record: ServiceRecord): readonly string[] {
  const { evidence } = record
  const idle = findUnexercised(record)
  if (idle === null) return []
  const { workers } = new DependencyMap(evidence.services!.services, evidence.traffic ?? [])
  return workers.filter((name) => !idle.includes(name))
}

/**
 * The unexercised services that are not standbys. A standby is a backend with the same program, caller and port as a
 * busy one. The replicas of a busy service count as exercised.
 */
export function findUnused(record: ServiceRecord): readonly string[] | null {
  const idle = findUnexercised(record)
  if (idle === null) return null
  const { services } = record.evidence.services!
  const edges = edgesOf(record.evidence)
  const programOf = (name: string): string => services.find((service) => service.name === name)?.copyOf ?? name
  const busy = edges.filter(({ callee }) => !idle.includes(callee))
  const isSpareBackend = (name: string): boolean =>
    edges.some(
      ({ caller, callee, port }) =>
        callee === name &&
        caller !== loadClients &&
        busy.some(
          (other) => other.caller === caller && other.port === port && programOf(other.callee) === programOf(name),
        ),
    )
  return services
    .filter(({ name, product }) => idle.includes(name) && (product !== undefined || !isSpareBackend(name)))
    .map(({ name }) => name)
}

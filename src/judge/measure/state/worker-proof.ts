// The two proofs that a worker's successor does its work: the workload's `effect`, and a step with `verifies`.
import { callersIn, DependencyMap, edgesOf } from '#judge/measure/services/dependencies.ts'
import { isBetween, sinceMs, type Span } from '#schema/nanoseconds.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { commandStep, commandStepKind } from '#schema/record/timeline.ts'
import { loadClients } from '#schema/record/traffic.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { allLeaves, type LeafStep } from '#schema/runbook/runbook-steps.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { DrillRecord } from '../record.ts'

/** Whether a service that no request reaches is a worker even without any calls, as a nightly job is. */
export function isIdleWorker(name: string, { edges }: DependencyMap, { possibleWorkers = [] }: Topology): boolean {
  return possibleWorkers.includes(name) && callersIn(edges, name).length === 0
}

/** The workers that could produce the effect, because they call a service that may hand out the app's jobs. */
export function findProducers(
  map: DependencyMap,
  workers: readonly ObservedService[],
  calleesOf: (worker: ObservedService) => readonly string[],
): readonly string[] {
  const { reachable, edges } = map
  const mayHaveJobs = (name: string): boolean =>
    map.isStore(name) || reachable.includes(name) || callersIn(edges, name).some((caller) => reachable.includes(caller))
  return workers.filter((worker) => calleesOf(worker).some(mayHaveJobs)).map(({ name }) => name)
}

/** The producers other than these services and their replicas. */
export function rivalsOf(own: readonly string[], producers: readonly string[], map: DependencyMap): readonly string[] {
  const peers = own.flatMap((name) => map.peersOf(name))
  return producers.filter((name) => !peers.includes(name))
}

export function findVerifyingSteps(runbook: Runbook, names: readonly string[]): readonly LeafStep[] {
  return allLeaves(runbook).filter(({ step: { verifies } }) => verifies !== undefined && names.includes(verifies))
}

/**
 * Whether a step succeeded while the successors did the work. A recovery plan runs before that period, and
 * `verifiesProblems` ensures that its step follows those which put the successors to work.
 */
export function hasSucceededIn(replaced: Span, leaf: LeafStep, { steps, events, originNs }: DrillRecord): boolean {
  if (leaf.path[0] === 'failover')
    return events
      .filter(({ kind, atNs }) => kind === commandStepKind && sinceMs(originNs, atNs) <= replaced.fromMs)
      .map(({ detail }) => commandStep.parse(detail))
      .some(({ at, failed }) => at === leaf.at && failed === undefined)
  const step = steps.find(({ at }) => at === leaf.at)
  if (step === undefined || step.failed !== null || step.skipped !== undefined) return false
  return [step.fromNs, step.toNs].every((ns) => isBetween(sinceMs(originNs, ns), replaced.fromMs, replaced.toMs))
}

/** The observed services, and any others that the topology or the traffic names. */
function servicesIn({ evidence, runbook }: DrillRecord): readonly ObservedService[] {
  const observed = evidence.services?.services ?? []
  const connected = edgesOf(evidence).flatMap(({ caller, callee }) => [caller, callee])
  const names = new Set([...(runbook.topology.possibleWorkers ?? []), ...connected])
  const others = names.difference(new Set([loadClients, ...observed.map(({ name }) => name)]))
  return [...observed, ...[...others].map((name) => ({ name, sinceMs: null, log: null }))]
}

/**
 * The workers with a standby for which the drill states no proof, by their names in `accept.parts`. It needs no load.
 * Without one, any call may be a recurring one, so it can name a worker that the effect verifies under load.
 */
export function findUnprovenWorkers(record: DrillRecord): readonly string[] {
  const { runbook, evidence } = record
  const { standbyServices = {}, effect } = runbook.topology
  const map = new DependencyMap(servicesIn(record), evidence.traffic ?? [])
  const calleesOf = ({ name }: ObservedService): readonly string[] =>
    map.edges.filter(({ caller, callee }) => caller === name && callee !== loadClients).map(({ callee }) => callee)
  const workers = map.unreachable
    .filter(({ name }) => Object.hasOwn(standbyServices, name))
    .filter((service) => calleesOf(service).length > 0 || isIdleWorker(service.name, map, runbook.topology))
  const producers = map.edges.length === 0 ? workers.map(({ name }) => name) : findProducers(map, workers, calleesOf)
  const items = evidence.appState?.comparisons.flatMap((comparison) => comparison.items) ?? []
  const unproven = workers.flatMap(({ name }) => {
    const service = items.find(({ holder }) => holder === name)?.service ?? name
    const hasStep = findVerifyingSteps(runbook, [service, name, standbyServices[name]!]).length > 0
    const isOnlyProducer = producers.includes(name) && rivalsOf([name], producers, map).length === 0
    return hasStep || (effect !== undefined && isOnlyProducer) ? [] : service
  })
  return [...new Set(unproven)]
}

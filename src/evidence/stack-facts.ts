// Adds facts about the stack and the faults to a record, so that measuring needs nothing but the record.
import { isBlackout, regionsAffectedBy, resolveTargets } from '#chaos/affected-regions.ts'
import { describeStack, loadTargetOf, monitoredServicesOf, stackOf } from '#extensions/registry.ts'
import { availableNsOf, type FaultRecord } from '#schema/journal/journal.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { StackFacts } from '#schema/record/stack-facts.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { listServices } from '#world/registry.ts'
import { faultOf, supportsFault } from '#chaos/library.ts'
import type { DataSetRecord } from '#judge/measure/record.ts'
import type { Service } from '#schema/topology/service.ts'
import { capacityBySite } from '#schema/topology/capacity.ts'
import { parseOrDefault } from '#schema/faults/fault-target.ts'
import type { DataSet } from '#schema/topology/data-set.ts'
import { needsIdleStart } from '#plan/runbook/store-cases.ts'

/** Each part of the stack that no drill tests, and how to include it. */
function describeNotCovered(topology: Topology, services: readonly Service[]): readonly string[] {
  const bypassed = services.filter(({ isBypassed }) => isBypassed).map(({ service }) => service)
  const own = stackOf(topology).notCovered?.(topology, services) ?? []
  if (bypassed.length === 0) return own
  const message = `The workload bypasses ${bypassed.join(', ')}, so its recovery was not tested. Send the workload through it.`
  return [message, ...own]
}

/**
 * Lists the services, except for pods and disk containers, which would repeat the facts of the services they belong to.
 */
export function servicesOf(topology: Topology): readonly Service[] {
  return listServices(topology).filter(({ kind }) => kind !== 'pod' && kind !== 'disks')
}

/** @param deployed the topology in normal operation, if `topology` has only the stores that survived a drill */
export function stackFactsOf(topology: Topology, deployed = topology): StackFacts {
  const { label, summary, stores, hasPrimary, hasEpochs, isAvailabilityOnly } = describeStack(topology)
  const { writeHosts, effect, unbuiltImages, setupGaps } = topology
  const services = servicesOf(topology)
  const notCovered = describeNotCovered(topology, services)
  const capacity = capacityBySite(deployed, servicesOf(deployed))
  const facts: StackFacts = { label, summary, stores, hasPrimary, hasEpochs, notCovered }
  if (loadTargetOf(topology) === 'database') facts.hasOwnClient = true
  if (writeHosts !== undefined) facts.writeHosts = writeHosts
  if (monitoredServicesOf(topology).length > 0) facts.hasMonitoredServices = true
  if (effect !== undefined) facts.effect = effect
  if (unbuiltImages !== undefined) facts.unbuiltImages = unbuiltImages
  if (setupGaps !== undefined) facts.setupGaps = setupGaps
  if (isAvailabilityOnly) facts.isAvailabilityOnly = true
  if (services.some(({ readsKeys }) => readsKeys === 'singly')) facts.isReadIndirectly = true
  return capacity === undefined ? facts : { ...facts, capacity }
}

function affectedRegionsOf(topology: Topology, fault: FaultRecord): readonly Region[] {
  // An external fault can have an unknown kind or target. It then explains no failover.
  return [...new Set(parseOrDefault(() => regionsAffectedBy(topology, fault), []))]
}

/** A background fault for the first data set is a foreground fault for a later one whose home region it affects. */
export function faultsOfDataSet(
  faults: readonly FaultRecord[],
  { topology }: DataSet,
  index: number,
): readonly FaultRecord[] {
  const affectsHome = (fault: FaultRecord): boolean => affectedRegionsOf(topology, fault).includes(topology.home)
  return faults.map((fault) =>
    index > 0 && fault.background && affectsHome(fault) ? { ...fault, background: false } : fault,
  )
}

/** Adds the fault's traits, targets and regions. */
export function withFaultFacts(topology: Topology, fault: FaultRecord): FaultRecord {
  const traits = supportsFault(topology, fault.kind) ? faultOf(topology, fault.kind).traits : undefined
  const described = {
    ...fault,
    ...traits,
    ...parseOrDefault(() => resolveTargets(topology, fault), { targets: [] }),
    affectedRegions: affectedRegionsOf(topology, fault),
    availableNs: availableNsOf(fault),
  }
  return parseOrDefault(() => isBlackout(topology, fault), false) ? { ...described, isBlackout: true } : described
}

export function withStackFacts<Own extends Omit<DataSetRecord, 'stack'>>(
  record: Own,
  deployed?: Topology,
): Own & DataSetRecord {
  const { topology } = record.runbook
  const faults = record.faults.map((fault) => withFaultFacts(topology, fault))
  const stack = stackFactsOf(topology, deployed)
  // A service that starts later has no traffic to measure before the first fault.
  const programs = monitoredServicesOf(topology).filter(
    ({ role, product, isDormant }) => role !== 'replica' && !product && !isDormant,
  )
  if (programs.length > 1 || needsIdleStart(record.runbook)) stack.isJudgedByTraffic = true
  return { ...record, faults, stack }
}

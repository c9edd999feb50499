// Adds to a record everything that measuring would otherwise have to ask the stack and the faults for.
import { regionsAffectedBy } from '#chaos/affected-regions.ts'
import { describeStack } from '#harness/registry.ts'
import type { FaultRecord } from '#protocol/journal.ts'
import { isRegion } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { StackFacts } from '#protocol/stack-facts.ts'
import type { Topology } from '#protocol/topology.ts'
import { listServices } from '#world/registry.ts'
import { faultOf, supportsFault } from '#chaos/library.ts'
import type { DataSetRecord } from '#harness/measure/record.ts'

export function stackFactsOf(topology: Topology): StackFacts {
  const { label, summary, stores, hasPrimary, hasEpochs, notCovered = [], capacity } = describeStack(topology)
  const hostRegions: Record<string, Region> = {}
  const throttled = new Set<string>()
  for (const { kind, service, site, hostname, isThrottled } of listServices(topology)) {
    if (kind === 'stack' && site !== null && isRegion(topology, site)) hostRegions[hostname] = site
    if (isThrottled) throttled.add(service)
  }
  const throttledServices = [...throttled]
  const facts = { label, summary, stores, hasPrimary, hasEpochs, notCovered, hostRegions, throttledServices }
  return capacity === undefined ? facts : { ...facts, capacity }
}

function affectedRegionsOf(topology: Topology, fault: FaultRecord): readonly Region[] {
  try {
    return [...new Set(regionsAffectedBy(topology, fault))]
  } catch (error) {
    // An external fault can have an unknown kind or target. It then explains no failover.
    if (error instanceof RangeError) return []
    throw error
  }
}

function withFaultFacts(topology: Topology, fault: FaultRecord): FaultRecord {
  const described = { ...fault, affectedRegions: affectedRegionsOf(topology, fault) }
  if (supportsFault(topology, fault.kind) && faultOf(topology, fault.kind).deletesData) described.deletesData = true
  return described
}

export function withStackFacts<Own extends Omit<DataSetRecord, 'stack'>>(record: Own): Own & DataSetRecord {
  const { topology } = record.runbook
  const faults = record.faults.map((fault) => withFaultFacts(topology, fault))
  return { ...record, faults, stack: stackFactsOf(topology) }
}

// The managed stores that a runbook fails over.
import type { Runbook } from '#schema/runbook/runbook.ts'
import { emulatedFailovers } from '#schema/runbook/runbook-steps.ts'
import type { Topology } from '#schema/topology/topology.ts'

/** @param target of a `database-failover`. A role means the main database. */
export function findStore(topology: Topology, target: string) {
  const { dependencies = [] } = topology
  return dependencies.find(({ service }) => service === target.split('.')[0]) ?? dependencies[0]
}

/** The stores that the runbook fails over, in order. */
function storesIn(runbook: Runbook) {
  return emulatedFailovers(runbook).flatMap(({ fault }) => findStore(runbook.topology, fault!.target) ?? [])
}

/** Only its traffic shows whether the workload reaches an optional or a further store. */
export function needsIdleStart(runbook: Runbook): boolean {
  const stores = runbook.hasOpenMethod ? (runbook.topology.dependencies ?? []) : storesIn(runbook)
  return stores.some((store) => store.isOptional || store !== findStore(runbook.topology, 'primary'))
}

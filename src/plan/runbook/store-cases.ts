// Repeats the cases with `for-each` for the managed stores of an app.
import { type FileStep, maxCaseNameLength, type Runbook, type RunbookFile } from '#schema/runbook/runbook.ts'
import { emulatedFailovers } from '#schema/runbook/runbook-steps.ts'
import type { Topology } from '#schema/topology/topology.ts'

export interface ExpandedCase {
  readonly name: string
  /** The position in the file. */
  readonly index: number
  readonly method: readonly FileStep[]
}

/** @param target of a `database-failover`. A role means the main database. */
export function findStore(topology: Topology, target: string) {
  const { dependencies = [] } = topology
  return dependencies.find(({ service }) => service === target.split('.')[0]) ?? dependencies[0]
}

/** The stores that the runbook fails over, in order. */
export function storesIn(runbook: Runbook) {
  return emulatedFailovers(runbook).flatMap(({ fault }) => findStore(runbook.topology, fault!.target) ?? [])
}

/** Only its traffic shows whether the workload reaches an optional or a further store. */
export function needsIdleStart(runbook: Runbook): boolean {
  const stores = runbook.hasOpenMethod ? (runbook.topology.dependencies ?? []) : storesIn(runbook)
  return stores.some((store) => store.isOptional || store !== findStore(runbook.topology, 'primary'))
}

function retarget(steps: readonly FileStep[], target: string): void {
  for (const { fault, parallel = [], repeat } of steps) {
    if (fault?.kind === 'database-failover') fault.target = target
    retarget([...parallel.flat(), ...(repeat?.steps ?? [])], target)
  }
}

/** The cases of the main database come first and keep their names. Those of another store are named like `cache-reset`. */
export function expandCases({ cases = [] }: RunbookFile, topology: Topology): readonly ExpandedCase[] {
  const [main, ...others] = topology.dependencies ?? []
  const kindOf = (store: typeof main) => (store?.isOptional ? 'optional-store' : 'required-store')
  const stated = cases.map(({ 'for-each': kind = null, ...own }, index) => ({ ...own, kind, index }))
  const expanded: ExpandedCase[] = stated.filter(({ kind }) => kind === null || kind === kindOf(main))
  for (const store of others)
    for (const own of stated.filter(({ kind }) => kind === kindOf(store))) {
      const prefix = store.service.toLowerCase().replaceAll(/[^a-z0-9]/g, '-')
      const method = structuredClone(own.method)
      retarget(method, store.service)
      expanded.push({ name: `${prefix}-${own.name}`.slice(0, maxCaseNameLength), index: own.index, method })
    }
  return expanded
}

/** The baseline, the recovery, the final watch and the checks of a case that passes, as measured on two cores. */
const typicalOverheadMs = 22_000

/** Such as `7 cases on db, then cache: about 4 min, or more if some fail`. Null unless several cases fail over stores. */
export function describeStoreCases(cases: readonly Runbook[]): string | null {
  const stores = new Set(cases.flatMap(storesIn).map(({ service }) => service))
  if (stores.size === 0 || cases.length === 1) return null
  let totalMs = cases.length * typicalOverheadMs
  for (const { fault, hold = 0, until } of cases.flatMap(({ method }) => method))
    totalMs += Number(fault?.['downtime'] ?? 0) + (until === undefined ? hold : 0)
  return `${cases.length} cases on ${[...stores].join(', then ')}: about ${Math.round(totalMs / 60_000)} min, or more if some fail`
}

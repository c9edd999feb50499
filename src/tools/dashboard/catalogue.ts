// Lists the runbooks for the dashboard, with their parameters and their differences from this world's topology.
import type { Topology } from '#schema/topology.ts'
import { type LoadedRunbook, loadRunbooks, namedRunbooks } from '#harness/runbook/validate.ts'
import { topologyDifferences } from '#schema/topology-difference.ts'
import { allLeaves } from '#schema/runbook-steps.ts'
import type { RunbookEntry, RunbookParameter } from './model/catalogue.ts'

export async function runbookCatalogue(topology: Topology): Promise<readonly RunbookEntry[]> {
  const names = [...(await namedRunbooks(topology.file)).keys()]
  const entries = await Promise.all(names.toSorted().map((name) => entryOf(name, topology)))
  return entries.filter((each) => each !== null)
}

/** Returns null if the runbook is invalid for this world's stack or sites. */
async function entryOf(name: string, world: Topology): Promise<RunbookEntry | null> {
  const [loaded] = (await loadRunbooks([name], { world, set: [], canApprove: true })).valid
  if (loaded?.runbook.topology.stack !== world.stack) return null
  return {
    name,
    title: loaded.runbook.title,
    steps: loaded.runbook.method.length,
    asksForApproval: requiresApproval(loaded),
    parameters: parametersOf(loaded),
    otherTopology: describeTopologyMismatch(loaded, world),
  }
}

/** Whether the runbook has a step that waits for a person's approval. */
export function requiresApproval({ runbook }: LoadedRunbook): boolean {
  return allLeaves(runbook).some(({ step }) => step.manual !== undefined && step.skipped === undefined)
}

function parametersOf({ runbook }: LoadedRunbook): readonly RunbookParameter[] {
  return Object.entries(runbook.parameters).map(([name, each]) => {
    if (typeof each !== 'object') return { name, initial: String(each), description: '', choices: [] }
    return {
      name,
      initial: String(each.default),
      description: each.description ?? '',
      choices: each['one-of']?.map(String) ?? [],
    }
  })
}

export function describeTopologyMismatch({ runbook }: LoadedRunbook, topology: Topology): readonly string[] {
  return topologyDifferences(runbook.topology, topology).map(
    ({ name, actual, wanted }) => `${name} is ${actual}, it needs ${wanted}`,
  )
}

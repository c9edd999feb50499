// Lists the built-in runbooks for the dashboard, with their parameters and their differences from this world's topology.
import type { Topology } from '#protocol/topology.ts'
import {
  loadRunbook,
  type LoadedRunbook,
  RunbookInvalid,
  shippedRunbooks,
  inheritedTopology,
  type ValidateOptions,
} from '#harness/runbook/validate.ts'
import { topologyDifferences } from '#protocol/topology-difference.ts'
import type { RunbookEntry, RunbookParameter } from './model/catalogue.ts'

export async function runbookCatalogue(topology: Topology): Promise<readonly RunbookEntry[]> {
  const names = await shippedRunbooks()
  const entries = await Promise.all(names.toSorted().map((name) => entryOf(name, topology)))
  return entries.filter((each) => each !== null)
}

/** Omits runbooks that are invalid for this world's stack or sites. */
function ignoreInvalid(error: unknown): null {
  if (error instanceof RunbookInvalid) return null
  throw error
}

async function entryOf(name: string, world: Topology): Promise<RunbookEntry | null> {
  const topology = await inheritedTopology(name, world)
  const loaded = await loadRunbook(name, { topology, set: [], canApprove: true }).catch(ignoreInvalid)
  if (loaded?.runbook.topology.stack !== world.stack) return null
  return {
    name,
    title: loaded.runbook.title,
    steps: loaded.runbook.method.length,
    asksForApproval: await requiresApproval(name, { topology, set: [] }),
    parameters: parametersOf(loaded),
    otherTopology: describeTopologyMismatch(loaded, world),
  }
}

/** Whether the runbook has a step that waits for a person's approval. */
export async function requiresApproval(name: string, options: Omit<ValidateOptions, 'canApprove'>): Promise<boolean> {
  return (await loadRunbook(name, { ...options, canApprove: false }).catch(ignoreInvalid)) === null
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

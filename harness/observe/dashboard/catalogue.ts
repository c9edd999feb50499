// Lists the built-in runbooks for the dashboard, with their parameters and their differences from this world's topology.
import { readFile } from 'node:fs/promises'
import { parse } from 'yaml'
import { z } from 'zod'
import type { Topology } from '#protocol/topology.ts'
import {
  loadRunbook,
  type LoadedRunbook,
  RunbookInvalid,
  shippedRunbooks,
  inheritedTopology,
  type ValidateOptions,
} from '#harness/runbook/validate.ts'
import { topologyDifferences } from '#world/topology-difference.ts'
import type { RunbookEntry, RunbookParameter } from './model/catalogue.ts'

const parameterValue = z.union([z.string(), z.number(), z.boolean()])
/** Parses only the fields that the dashboard shows. `loadRunbook` does the full validation. */
const declared = z.object({
  parameters: z
    .record(
      z.string(),
      z.union([
        parameterValue,
        z.object({
          default: parameterValue,
          description: z.string().default(''),
          'one-of': z.array(parameterValue).default([]),
        }),
      ]),
    )
    .default({}),
})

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
    parameters: await parametersOf(loaded.file),
    otherTopology: describeTopologyMismatch(loaded, world),
  }
}

/** Whether the runbook has a step that waits for a person's approval. */
export async function requiresApproval(name: string, options: Omit<ValidateOptions, 'canApprove'>): Promise<boolean> {
  try {
    await loadRunbook(name, { ...options, canApprove: false })
    return false
  } catch (error) {
    if (error instanceof RunbookInvalid) return true
    throw error
  }
}

async function parametersOf(file: string): Promise<readonly RunbookParameter[]> {
  const { parameters } = declared.parse(parse(await readFile(file, 'utf8')))
  return Object.entries(parameters).map(([name, each]) => {
    if (typeof each !== 'object') return { name, initial: String(each), description: '', choices: [] }
    return {
      name,
      initial: String(each.default),
      description: each.description,
      choices: each['one-of'].map(String),
    }
  })
}

export function describeTopologyMismatch({ runbook }: LoadedRunbook, topology: Topology): readonly string[] {
  return topologyDifferences(runbook.topology, topology).map(
    ({ name, actual, wanted }) => `${name} is ${actual}, it needs ${wanted}`,
  )
}

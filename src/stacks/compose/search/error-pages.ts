// Finds the error pages that a drill has counted as successes, and gives their requests a condition that rejects them.
import {
  formatCondition,
  type ResponseChange,
  type ResponseSamples,
  sampleReply,
  withConditions,
} from '#schema/load/responses.ts'
import { type DriverSettings, workloadReply } from '#schema/load/driver.ts'
import { areasOf } from '#schema/topology/layout.ts'
import { describeChange, findResponseChanges, readSourceFile, type SourceFile } from '#stacks/plugin.ts'
import { messageOf } from '#util/errors.ts'
import { mapStrings } from '#util/json-strings.ts'
import type { ComposeWorld } from '../health.ts'
import { displayPath } from '../source-file.ts'
import { hasHttpWorkload } from '../topology.ts'
import { addToTopology } from './edit-topology.ts'

/** This timeout is long, because a client may have to look up a few keys. */
const timeoutMs = 60_000

/**
 * The conditions that could not be saved in the topology file, by that file's path. They are kept in memory, because
 * the workload is installed again whenever the world is restored.
 */
const unsaved = new Map<string, readonly ResponseChange[]>()

export function withUnsavedConditions(driver: DriverSettings, file: string): DriverSettings {
  return withConditions(driver, unsaved.get(file) ?? [])
}

interface StatedRequest {
  readonly contains?: unknown
  readonly ok?: unknown
  readonly lacks?: string | readonly string[]
}

const pathOf = ({ request }: ResponseChange): readonly string[] =>
  request === 'check' ? ['workload', request] : ['workload', 'requests', request]

/** @throws Error if the file cannot be changed */
export async function saveCondition(file: SourceFile, change: ResponseChange): Promise<void> {
  const path = pathOf(change)
  let value = file.data
  for (const key of path) value = (value as Record<string, unknown> | undefined)?.[key]
  const stated = [value].flat()[change.step] as StatedRequest | undefined
  if (stated === undefined || (stated.contains ?? stated.ok) !== undefined)
    throw new Error(`${displayPath(file.path)} was edited during the drill`)
  const found = change.condition!
  const condition = 'lacks' in found ? { lacks: [...new Set([stated.lacks ?? [], found.lacks].flat())] } : found
  await addToTopology(file, {
    parent: Array.isArray(value) ? [...path, change.step] : path,
    yaml: `${formatCondition(condition)} # firedrill saw an error page with status ${change.status}.`,
  })
}

async function describeSaving({ topology }: ComposeWorld, change: ResponseChange): Promise<string> {
  try {
    await saveCondition(await readSourceFile(topology.file, topology.overrides), change)
    return `added ${formatCondition(change.condition!)} to ${displayPath(topology.file)}`
  } catch (error) {
    unsaved.set(topology.file, [...(unsaved.get(topology.file) ?? []), change])
    return `only this command will reject that response; ${messageOf(error)}`
  }
}

export async function learnFromResponses(
  world: ComposeWorld,
  faultNs: bigint,
  say: (text: string) => void,
): Promise<readonly ResponseSamples[]> {
  if (!hasHttpWorkload(world.topology)) return []
  const clients = areasOf(world.topology).map((area) => `client.${area}`)
  const call = { method: 'POST', timeoutMs } as const
  const sample = { ...call, path: '/responses/sample', body: { faultNs: `${faultNs}` }, reply: sampleReply }
  const replies = await Promise.all(clients.map((client) => world.gateway.control(client, sample)))
  const samples = replies
    .flatMap((reply) => reply.samples)
    .map(({ request, ...texts }) => ({ request, ...mapStrings(texts, (text) => world.redact(text)) }))

  const learned = findResponseChanges(samples, world.topology).filter(({ isLearned }) => isLearned)
  if (learned.length === 0) return samples
  const adopt = { ...call, path: '/responses/adopt', body: { changes: learned }, reply: workloadReply }
  await Promise.all(clients.map((client) => world.gateway.control(client, adopt)))
  for (const change of learned)
    say(`the request "${change.request}" ${describeChange(change)}; ${await describeSaving(world, change)}`)
  return samples
}

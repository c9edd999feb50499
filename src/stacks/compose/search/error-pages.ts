// Finds the error pages that a drill has counted as successes, and gives their requests a condition that rejects them.
import {
  formatCondition,
  isLearned,
  type ResponseChange,
  responseChanges,
  withConditions,
} from '#schema/load/responses.ts'
import { isNamedRequest } from '#schema/load/http-template.ts'
import { type DriverSettings, workloadReply } from '#schema/load/driver.ts'
import { areasOf } from '#schema/topology/layout.ts'
import { describeChange, readSourceFile, type SourceFile } from '#stacks/plugin.ts'
import { messageOf } from '#util/errors.ts'
import type { ComposeWorld } from '../health.ts'
import { displayPath } from '../source-file.ts'
import { hasHttpWorkload } from '../topology.ts'
import { addToTopology } from './edit-topology.ts'

/** This timeout is long, because a client may have to look up a few keys. */
const timeoutMs = 60_000
const worstFirst = ['error-page', 'accepted-error-page', 'degraded']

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
  isNamedRequest(request) && request !== 'check' ? ['workload', 'requests', request] : ['workload', request]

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

/** Returns at most one change for each request. */
export async function learnFromResponses(
  world: ComposeWorld,
  faultNs: bigint,
  say: (text: string) => void,
): Promise<readonly ResponseChange[]> {
  if (!hasHttpWorkload(world.topology)) return []
  const clients = areasOf(world.topology).map((area) => `client.${area}`)
  const call = { method: 'POST', timeoutMs } as const
  const compare = { ...call, path: '/responses/compare', body: { faultNs: `${faultNs}` }, reply: responseChanges }
  const replies = await Promise.all(clients.map((client) => world.gateway.control(client, compare)))
  const all = replies
    .flatMap((reply) => reply.changes)
    .map((change) => ({ ...change, text: world.redact(change.text), missing: world.redact(change.missing) }))
    .toSorted((left, right) => worstFirst.indexOf(left.kind) - worstFirst.indexOf(right.kind))
  const changes = [...Map.groupBy(all, ({ request }) => request).values()].map(([worst]) => worst!)

  const learned = changes.filter(isLearned)
  if (learned.length === 0) return changes
  const adopt = { ...call, path: '/responses/adopt', body: { changes: learned }, reply: workloadReply }
  await Promise.all(clients.map((client) => world.gateway.control(client, adopt)))
  for (const change of learned)
    say(`the request "${change.request}" ${describeChange(change)}; ${await describeSaving(world, change)}`)
  return changes
}

// Waits until the consumers of the `queue` workload have drained the backlog, and reads what they processed.
import { isAcked } from '#judge/measure/history/operations.ts'
import { deliveries, type FinalDeliveries } from '#schema/journal/delivery.ts'
import type { Operation } from '#schema/load/operation.ts'
import { messageOf } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { WorldClock } from '#observe/world-clock.ts'

const call = { method: 'POST', path: '/deliveries', body: {}, reply: deliveries, timeoutMs: 60_000 } as const
const intervalMs = 1000
/**
 * The wait ends after this many consecutive polls without a new delivery. It takes more polls if an acked message is
 * still missing, because a consumer may have taken it off the queue and still be processing it.
 */
const quietPolls = { complete: 2, incomplete: 10 }

interface Source {
  readonly world: RunningWorld
  readonly clock: WorldClock
  readonly client: string
  readonly signal: AbortSignal
}

/** @throws Interrupted */
export async function readFinalDeliveries(
  { world, clock, client, signal }: Source,
  operations: readonly Operation[],
  withinMs: number,
): Promise<FinalDeliveries> {
  const acked = new Set(operations.flatMap((operation) => (isAcked(operation) ? operation.key : [])))
  const written = new Set(operations.map(({ key }) => key))
  const result: FinalDeliveries = { entries: [], end: 0, polls: [], doubt: null }
  let quiet = 0
  const poll = async (): Promise<readonly string[]> => {
    const sent = await clock.now()
    const reply = await world.gateway.control(client, call).catch(messageOf)
    if (typeof reply === 'string') return [`the deliveries could not be read: ${world.redact(reply)}`]
    const { entries, end, backlog } = reply
    result.polls.push({ sentNs: `${sent.atNs}`, doneNs: `${(await clock.now()).atNs}`, end })
    const own = entries.filter(([, key]) => written.has(key))
    quiet = backlog === 0 && own.length === result.entries.length ? quiet + 1 : 0
    Object.assign(result, { entries: own, end })
    if (backlog > 0) return [`the backlog has not drained: ${backlog} messages remain`]
    const state = acked.isSubsetOf(new Set(own.map(([, key]) => key))) ? 'complete' : 'incomplete'
    return quiet < quietPolls[state] ? ['the consumers may still be processing messages'] : []
  }
  const [doubt = null] = await waitUntil(poll, withinMs, signal, undefined, intervalMs)
  return { ...result, doubt }
}

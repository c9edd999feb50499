// Sends each failed write that has left only a part of its data once more, as a user would.
import { ackedWrites, type ClientOperation, isAcked, toClientOperation } from '#judge/measure/history/operations.ts'
import { nameOfPlace } from '#judge/measure/workloads/account.ts'
import { checkTables, type TableSource } from '#judge/measure/workloads/table-rows.ts'
import { policy } from '#judge/policy.ts'
import type { DataSetLoad } from '#observe/requests/data-set-load.ts'
import { searchTables } from '#observe/requests/search-tables.ts'
import { countEffects } from '#observe/writes/effect-monitor.ts'
import { Items } from '#observe/writes/items.ts'
import type { FinalStateContext } from '#extensions/stack.ts'
import { isMainFault } from '#schema/journal/journal.ts'
import type { WrittenKey } from '#schema/load/driver.ts'
import type { ReadPath, RetriedWrite } from '#schema/load/read-paths.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatCount } from '#schema/values.ts'
import { keyPrefixOf } from '#util/keys.ts'
import { throwIfInterrupted, waitUntil } from '#util/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'

/** An outage can leave thousands of such writes. The first ones show whether the app can complete them. */
const maxRetries = 200
const intervalMs = 1000

type Context = TableSource &
  Pick<FinalStateContext, 'progress' | 'signal'> & { readonly world: RunningWorld; readonly region: string }

/** By key, the names of the places that lack the write. A complete write has no entry. */
type Lacks = ReadonlyMap<string, readonly string[]>

interface Reader {
  readonly items: Items
  readonly paths: readonly ReadPath[]
}

/**
 * Looks up writes at every place that has the newest acknowledged write. Other rules judge a place that is behind.
 * @param known the previous result, which stays valid for a place that is behind or cannot be read
 */
async function findLacks(
  load: DataSetLoad,
  context: Context,
  { items, paths }: Reader,
  writes: readonly ClientOperation[],
  known: Lacks = new Map(),
): Promise<Lacks> {
  const acks = ackedWritesOf(load, context)
  const gaps = checkTables(context, acks, writes)!.partialUnacked.flatMap((group) =>
    group.writes.flatMap(({ key }) => [...group.absentFrom, ...group.incompleteIn].map((place) => ({ key, place }))),
  )
  const keys = [acks.at(-1)!, ...writes].map(({ key, id }): WrittenKey => ({ key, id }))
  function addGaps(place: string, [isBehind = true, ...others]: readonly boolean[]): void {
    const lacking = writes.filter(({ key }, index) => (isBehind ? known.get(key)?.includes(place) : others[index]))
    // The first place that lacks a write explains the later ones.
    const missing = lacking.filter(({ key }) => gaps.every((gap) => gap.key !== key))
    gaps.push(...missing.map(({ key }) => ({ key, place })))
  }
  const { effect } = context.world.topology
  // A lookup by ID cannot find the effect of a write that got none. Errors are ignored here, because the lookups of the
  // acknowledged writes report a place that cannot be read.
  if (effect !== undefined && (effect.isListed || keys[0]!.id === null)) {
    const counts = await countEffects(context.world, keys).catch(() => [])
    addGaps(
      'the effect',
      counts.map((count) => count === 0),
    )
  }
  for (const path of paths) {
    const reply = await items.read(path, keys).catch(() => [])
    const results = Array.isArray(reply) ? reply : []
    addGaps(
      nameOfPlace({ kind: 'path', name: path.name }),
      results.map((result) => result === 'absent' || result === 'failing'),
    )
  }
  const byKey = Map.groupBy(gaps, ({ key }) => key)
  return new Map([...byKey].map(([key, own]) => [key, own.map(({ place }) => place)]))
}

function ackedWritesOf({ operations }: DataSetLoad, { originNs }: Context) {
  return ackedWrites(operations.map((operation) => toClientOperation(operation, originNs)))
}

/** The failed writes that a table has. Within an RPO, the writes from before the fault may be incomplete by design. */
function findBegun(load: DataSetLoad, context: Context): readonly ClientOperation[] {
  const { originNs, faults } = context
  const lossy = load.runbook.objectives.rpo ? faults.findLast(isMainFault) : undefined
  const fromMs = lossy === undefined ? -Infinity : sinceMs(originNs, lossy.lastNs)
  const failed = load.operations
    .filter(({ kind, outcome }) => kind === 'write' && outcome !== 'ok')
    .map((operation) => toClientOperation(operation, originNs))
    .filter(({ sentMs }) => sentMs > fromMs)
  return checkTables(context, ackedWritesOf(load, context), failed)!.begun
}

/**
 * Retries the incomplete writes, and waits until they are complete. Call it after all other reads, so that no retry
 * counts as a duplicate.
 * @throws Interrupted
 */
export async function retryPartialWrites(load: DataSetLoad, context: Context): Promise<readonly RetriedWrite[]> {
  const { world, drill, region, signal, finalReads, faults } = context
  const items = new Items(world, load.runbook, () => faults)
  const begun = finalReads.tables!.problem === undefined ? findBegun(load, context) : []
  if (begun.length === 0 || !load.operations.some(isAcked)) return []
  const reader = { items, paths: await items.listPaths().catch(() => []) }
  const lacked = new Map<string, readonly string[]>()
  for (let from = 0; from < begun.length && lacked.size < maxRetries; from += maxRetries) {
    const batch = begun.slice(from, from + maxRetries)
    for (const [key, places] of await findLacks(load, context, reader, batch)) lacked.set(key, places)
  }
  const partial = begun.filter(({ key }) => lacked.has(key)).slice(0, maxRetries)
  if (partial.length === 0) return []

  return context.progress.step(`Retry ${formatCount(partial.length, 'incomplete write')}`, async (note) => {
    const replies = await Array.fromAsync(partial, ({ key, value }) => {
      throwIfInterrupted(signal)
      return items.write({ key, id: null, value })
    })
    const retried = partial.map((write, index) => ({ ...write, id: replies[index]!.id }))
    let lacks: Lacks = lacked
    const poll = async (): Promise<readonly string[]> => {
      const reply = await searchTables(world, { prefixes: [keyPrefixOf(drill)], region, isPoll: true })
      if (typeof reply === 'string') return [reply]
      const tables = { ...finalReads.tables!, after: reply.tables }
      lacks = await findLacks(load, { ...context, finalReads: { ...finalReads, tables } }, reader, retried, lacks)
      return lacks.size === 0 ? [] : [`waiting for ${formatCount(lacks.size, 'write')} to be completed`]
    }
    const withinMs = Math.max(policy.maxRedeliveryMs, world.topology.effect?.withinMs ?? 0)
    await waitUntil(poll, withinMs, signal, note, intervalMs)
    return partial.map(({ key }, index) => {
      const { id: _id, ...reply } = replies[index]!
      return {
        ...reply,
        key,
        lacked: lacked.get(key)!,
        lacks: lacks.get(key) ?? [],
        isSplit: world.topology.hasSplitWrite,
      }
    })
  })
}

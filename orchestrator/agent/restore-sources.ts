// Chooses the object store and backup for a restore, and falls back to others.
import { comparePositions } from '#services/shared/reference/epoch.ts'
import type { RecoveryPlan } from '#services/shared/reference/recovery.ts'
import { messageOf } from '#util/errors.ts'
import { refusalReason } from '#services/shared/reference/refusal.ts'
import { BackupUnusable, type PlannedRestore, type RestoreStore } from './restore.ts'

export interface RestoreSources {
  /** The first one is preferred. */
  readonly stores: readonly RestoreStore[]
  /** Returns why a plan must not be used, or null. */
  readonly validate: (plan: RecoveryPlan) => string | null
  readonly execute: (attempt: PlannedRestore) => Promise<void>
  readonly onFailure: (attempt: PlannedRestore, reason: string) => void
  readonly signal: AbortSignal
}

const compareReach = (left: PlannedRestore, right: PlannedRestore): number =>
  comparePositions(left.plan.point, right.plan.point)

/**
 * Starts with the preferred store, so that an unreachable region delays no failover, and starts again if another store
 * has meanwhile offered a later point. No fallback ends earlier than the first attempt would have.
 * @throws Error with the reason of each store; the reason of `signal`
 */
export async function restoreFromBestSource(sources: RestoreSources): Promise<PlannedRestore> {
  const { stores, signal } = sources
  const failures = new Map<RestoreStore, string>()
  const offers = new Map<RestoreStore, PlannedRestore & { readonly exclude: readonly string[] }>()
  const fail = (store: RestoreStore, reason: string): void => {
    offers.delete(store)
    if (!failures.has(store)) failures.set(store, reason)
  }
  const requestPlan = async (store: RestoreStore, exclude: readonly string[]): Promise<void> => {
    try {
      const plan = await store.plan(exclude)
      const problem = sources.validate(plan)
      if (problem === null) offers.set(store, { store, plan, exclude })
      else fail(store, problem)
    } catch (error) {
      fail(store, refusalReason(error))
    }
  }
  const ranked = () => stores.flatMap((store) => offers.get(store) ?? []).sort((x, y) => compareReach(y, x))
  const requests = stores.map((store) => requestPlan(store, []))
  await requests[0]
  let first = ranked().find(({ store }) => store === stores[0])
  if (first === undefined) await Promise.all(requests)
  for (let attempt = ranked()[0]; attempt !== undefined; attempt = ranked()[0]) {
    const { store, plan, exclude } = attempt
    first ??= attempt
    if (compareReach(attempt, first) < 0) break
    try {
      await sources.execute(attempt)
      if (compareReach(ranked()[0] ?? attempt, attempt) === 0) return attempt
    } catch (error) {
      signal.throwIfAborted()
      sources.onFailure(attempt, messageOf(error))
      fail(store, `backup ${plan.backup.label}: ${messageOf(error)}`)
      if (error instanceof BackupUnusable) await requestPlan(store, [...exclude, plan.backup.label])
      const [next] = ranked()
      if (next === undefined || compareReach(next, first) < 0) await Promise.all(requests)
    }
  }
  const byReason = Map.groupBy(
    stores.filter((store) => failures.has(store)),
    (store) => failures.get(store),
  )
  const reasons = [...byReason].map(([reason, group]) => `${group.map(({ host }) => host).join(', ')}: ${reason}`)
  throw new Error(reasons.join('; '))
}

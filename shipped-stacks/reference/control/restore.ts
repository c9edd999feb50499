// Restores rows, or a whole data set that has lost its disks. See docs/learn/restore.md.
import {
  pendingRestore,
  type PendingRestore,
  restoredQueryReply,
  type RestoredQueryReply,
  type RestoredQueryRequest,
  rowRestoreReply,
  type RowRestoreReply,
  type RowRestoreRequest,
} from '#services/shared/reference/point-in-time.ts'
import type { Region } from '#schema/topology/sites.ts'
import { CallRefused, EnvironmentError, messageOf } from '#util/errors.ts'
import { isCold } from '#services/shared/reference/patterns/patterns.ts'
import { comparePositions } from '#services/shared/reference/epoch.ts'
import type { RecoveryPlan, RecoveryTarget } from '#services/shared/reference/recovery.ts'
import { refusalReason } from '#services/shared/reference/refusal.ts'
import { firedrill } from '#stacks/plugin.ts'
import { callAgent, primaryOf, runSql } from './backups.ts'
import type { DataSetView } from './data-set-view.ts'
import { readDisks, survives, windowEnds } from './disk-loss.ts'
import { failover } from './moves.ts'
import { queryAgent } from './view-world.ts'
import { describePoint, readRecoveryWindows, requestPlan } from './recovery-windows.ts'

/** Inserts the rows that existed at the target and that the primary lacks. Idempotent. @throws EnvironmentError */
export async function restoreRows(view: DataSetView, body: RowRestoreRequest): Promise<RowRestoreReply> {
  const primary = await primaryOf(view)
  try {
    return await callAgent(view, primary, { method: 'POST', path: '/point-in-time/rows', body, reply: rowRestoreReply })
  } catch (error) {
    const { cause } = error as Error
    if (cause instanceof CallRefused && cause.status === 409) throw error
    throw new EnvironmentError(
      `lost contact with postgres.${primary} (${messageOf(cause)}); either all rows were restored or none, so repeat the restore`,
      { cause: error },
    )
  }
}

/** Queries a temporary restore of the data, and leaves the primary unchanged. @throws EnvironmentError */
export async function queryRestored(view: DataSetView, body: RestoredQueryRequest): Promise<RestoredQueryReply> {
  const call = { method: 'POST', path: '/point-in-time/query', body, reply: restoredQueryReply } as const
  return callAgent(view, await primaryOf(view), call)
}

/** Omits agents that do not respond. */
export async function pendingRestores(
  view: DataSetView,
): Promise<readonly (NonNullable<PendingRestore> & { readonly region: Region })[]> {
  if (!view.topology.backups) return []
  const call = { method: 'GET', path: '/point-in-time', reply: pendingRestore, timeoutMs: 1000 } as const
  const replies = view.topology.regions.map(async (region) => {
    const pending = await view.control(`postgres.${region}`, call).catch(() => null)
    return pending === null ? [] : [{ region, ...pending }]
  })
  return (await Promise.all(replies)).flat()
}

export async function needsFullRestore(view: DataSetView): Promise<boolean> {
  return (await readDisks(view)).needsRecovery
}

/** Asks the store that reaches furthest, because another one may know only an abandoned history. */
async function planRestore(view: DataSetView, target: RecoveryTarget): Promise<RecoveryPlan> {
  const [end] = windowEnds(await readRecoveryWindows(view))
  if (end === undefined)
    throw new Error(`no responding store has a usable backup; see: ${firedrill} backup list --world ${view.world.name}`)
  return requestPlan(view, end.region, target)
}

/**
 * Restores one node up to `target` and promotes it in a new epoch, accepting the loss of all later writes.
 * @returns a summary for the operator
 * @throws EnvironmentError if the target is out of reach (nothing has changed) or the restore fails (it can be repeated)
 */
export async function restoreDataSet(view: DataSetView, target: RecoveryTarget): Promise<string> {
  const { name } = view.dataSet
  const refuse = (reason: string): never => {
    throw new EnvironmentError(`cannot restore data set ${name}: ${reason}`)
  }
  const { point } = await planRestore(view, target).catch((error: unknown) => refuse(refusalReason(error)))
  const disks = await readDisks(view)
  for (const region of disks.unreachable)
    refuse(
      `postgres.${region} may have newer data but is not responding; run ${firedrill} fault heal --world ${view.world.name}`,
    )
  if (target.kind !== 'latest' && (survives(disks, point) || isCold(view.topology.pattern)))
    refuse(
      'a node has or is restoring newer data. Restore without --before, then repeat this command to get earlier rows',
    )
  const restore = target.kind === 'latest' ? undefined : target
  const reply = await failover(view, { to: null, acceptDataLoss: true, restore })
  const primary = reply.primary ?? (await primaryOf(view))
  const rows = await runSql(view, primary, 'SELECT count(*) FROM orders')
  // A surviving disk or a fallback to another store can change the outcome.
  const { history } = await queryAgent(view, primary, 5000)
  const reached = { epoch: history.at(-2)?.epoch ?? 0, lsn: history.at(-1)?.startLsn ?? '0/0', commitMs: null }
  const isShort = comparePositions(reached, point) < 0
  const actual =
    isShort || survives(disks, point) ? `${describePoint(reached)}, ${isShort ? 'before' : 'at or beyond'} ` : ''
  return `restored data set ${name} to ${actual}${describePoint(point)}: ${rows} orders. Region ${primary} is primary in epoch ${reply.epoch}; any later writes are lost`
}

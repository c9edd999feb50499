// Point-in-time restores, which the primary's agent executes. See docs/how-to/restore.md.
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
import type { Region } from '#protocol/sites.ts'
import { CallRefused } from '#runtime/call-refused.ts'
import { messageOf } from '#runtime/message-of.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { callAgent, primaryOf } from './backups.ts'
import type { DataSetView } from './data-set-view.ts'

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

/** Queries the data as of the target, as one store has it. Does not change the primary. @throws EnvironmentError */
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
  const replies = view.dataSet.replicas.map(async (region) => {
    const pending = await view.control(`postgres.${region}`, call).catch(() => null)
    return pending === null ? [] : [{ region, ...pending }]
  })
  return (await Promise.all(replies)).flat()
}

// Restores a whole data set from backups when lost disks have left it without a primary.
import { isCold } from '#services/shared/reference/patterns/patterns.ts'
import { comparePositions } from '#services/shared/reference/epoch.ts'
import type { RecoveryPlan, RecoveryTarget } from '#services/shared/reference/recovery.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { refusalReason } from '#services/shared/reference/refusal.ts'
import { primaryOf, runSql } from './backups.ts'
import type { DataSetView } from './data-set-view.ts'
import { readDisks, survives, windowEnds } from './disk-loss.ts'
import { failover } from './moves.ts'
import { queryAgent } from './query-status.ts'
import { describePoint, readRecoveryWindows, requestPlan } from './recovery-windows.ts'

export async function needsFullRestore(view: DataSetView): Promise<boolean> {
  return (await readDisks(view)).needsRecovery
}

/** Asks the store that reaches furthest, because another one may know only an abandoned history. */
async function planRestore(view: DataSetView, target: RecoveryTarget): Promise<RecoveryPlan> {
  const [end] = windowEnds(await readRecoveryWindows(view))
  if (end === undefined)
    throw new Error(`no responding store has a usable backup; see: ./firedrill backup list --world ${view.world.name}`)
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
      `postgres.${region} may have newer data but is not responding; run ./firedrill fault heal --world ${view.world.name}`,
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

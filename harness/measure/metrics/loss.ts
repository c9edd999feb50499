// Measures RPO: acknowledged writes that are missing after the drill. Writes with an unknown outcome never count as lost.
import type { Journal, StoreLoss } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import type { StackDescription } from '#harness/stack.ts'
import { identityOf, type AckedWrite } from '../history/operations.ts'
import type { Cause } from '../incidents/causes.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import { attributeLoss, type LossByCause } from '../incidents/lost-writes.ts'

export interface LossReport {
  /** The store's name. */
  readonly name: string
  /** Names the parts of the store that were not read; null if it was read completely. */
  readonly unread: string | null
  /** The count is null if the store is `unread` or no write was acked. */
  readonly loss: StoreLoss
  readonly listed: Journal['lost'][string]
  /** By incident ID. */
  readonly byIncident: ReadonlyMap<string, StoreLoss>
}

/**
 * Returns the RPO window: from the oldest lost ack to the newest one or to the fault that stopped writes, whichever is
 * later. `t0Ms` alone is not enough, because it may belong to a manual failover long after that fault.
 */
function windowOf(
  lost: readonly AckedWrite[],
  t0Ms: number,
  causes: readonly Cause[],
  survivingWrites: readonly AckedWrite[],
): number {
  const times = lost.map(({ doneMs }) => doneMs)
  const oldestMs = times.reduce((min, each) => Math.min(min, each), Number.POSITIVE_INFINITY)
  const newestMs = times.reduce((max, each) => Math.max(max, each), Number.NEGATIVE_INFINITY)
  const firstMs = causes.find((each) => each.t0Ms >= oldestMs)?.t0Ms ?? t0Ms
  const writesContinued = survivingWrites.some(({ doneMs }) => doneMs > newestMs && doneMs <= firstMs)
  return Math.max(newestMs, writesContinued ? t0Ms : Math.min(firstMs, t0Ms)) - oldestMs
}

function summarize(
  { acks, causes }: MeasurementContext,
  groups: LossByCause | null,
): Pick<LossReport, 'loss' | 'byIncident'> {
  const byIncident = new Map<string, StoreLoss>()
  // Without acknowledged writes, a loss of zero would be meaningless.
  if (groups === null || acks.length === 0) return { loss: { lostCount: null, windowMs: null }, byIncident }
  const lost = new Set([...groups.values()].flat())
  const surviving = acks.filter((each) => !lost.has(each))
  for (const [cause, writes] of groups)
    if (cause !== null)
      byIncident.set(cause.id, { lostCount: writes.length, windowMs: windowOf(writes, cause.t0Ms, causes, surviving) })
  const windows = [...byIncident.values()].map((each) => each.windowMs ?? 0)
  return { loss: { lostCount: lost.size, windowMs: groups.has(null) ? null : Math.max(0, ...windows) }, byIncident }
}

type Store = StackDescription['stores'][number]

function primaryLoss(context: MeasurementContext, { name, label }: Store): LossReport {
  const { lost, lossDoubt, lostByCause, record } = context
  return {
    name,
    unread: lost === null && lossDoubt === undefined ? `${label} of the primary was not read` : null,
    listed: (lost ?? []).map((each) => ({ id: identityOf(each, record.finalReads), region: null })),
    ...summarize(context, lost === null ? null : lostByCause),
  }
}

/** A write counts once, however many regions lack it. An unread region could still supply the missing writes. */
function derivedLoss(context: MeasurementContext, { name, label }: Store, regions: readonly Region[]): LossReport {
  const { acks, causes, record } = context
  const contents = record.finalReads.derived[name]
  const unread = regions.filter((region) => contents?.has(region) !== true).join(', ')
  if (unread !== '')
    return { name, unread: `${label} of ${unread} was not read`, listed: [], ...summarize(context, null) }
  const idOf = ({ id, key }: AckedWrite): string => id ?? key
  const listed = [...(contents ?? [])].flatMap(([region, { writeIds }]) =>
    acks.filter((ack) => !writeIds.has(idOf(ack))).map((ack) => ({ id: idOf(ack), region })),
  )
  const ids = new Set(listed.map(({ id }) => id))
  const lost = acks.filter((ack) => ids.has(idOf(ack)))
  return { name, unread: null, listed, ...summarize(context, attributeLoss(context, causes, lost)) }
}

/** One report for each store, starting with the source of truth. */
export function measureLoss(context: MeasurementContext): readonly LossReport[] {
  const { topology } = context.record.runbook
  return context.stack.stores.map((store, index) => {
    if (index === 0) return primaryLoss(context, store)
    const regions = context.analysis?.regionsWith(topology, store.name) ?? topology.regions
    return derivedLoss(context, store, regions)
  })
}

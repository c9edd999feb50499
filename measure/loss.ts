// What was acknowledged and is gone. Unknown writes are never asked for, so they can't count as lost.
import type { StoreLoss } from '#protocol/journal.ts'
import { regionsWith } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, ofStores, storeLabels, type StoreName, storeNames } from '#protocol/stores.ts'
import type { Cause } from './causes.ts'
import type { AckedWrite } from './history.ts'
import type { DrillRecord } from './record/record.ts'

export const notMeasured: StoreLoss = { lostCount: null, windowMs: null }

/** A store that is in no region has no figure, and that is nothing unknown. */
export function lossByStore(
  { runbook }: Pick<DrillRecord, 'runbook'>,
  lossOf: (store: StoreName) => StoreLoss,
): Record<StoreName, StoreLoss> {
  return ofStores(storeNames, (store) =>
    regionsWith(runbook.topology, store).length === 0 ? notMeasured : lossOf(store),
  )
}

/** Why what a store holds is not known of every region; null: it is. */
export function unreadWords(
  { finalReads, runbook }: Pick<DrillRecord, 'finalReads' | 'runbook'>,
  store: DerivedStore,
): string | null {
  const unread = regionsWith(runbook.topology, store).filter((region) => finalReads[store]?.has(region) !== true)
  return unread.length === 0 ? null : `${storeLabels[store]} of ${unread.join(', ')} was not read`
}

/** The first ack of each epoch, in order of epochs. */
function firstAcks(acks: readonly AckedWrite[]): readonly { readonly epoch: number; readonly doneMs: number }[] {
  const first = new Map<number, number>()
  for (const { epoch, doneMs } of acks) first.set(epoch, Math.min(doneMs, first.get(epoch) ?? Number.POSITIVE_INFINITY))
  return [...first].map(([epoch, doneMs]) => ({ epoch, doneMs })).toSorted((left, right) => left.epoch - right.epoch)
}

/** For each lost write the ack of the last one that went with it: of those up to the next write that was kept. */
function lastLostMs(lost: ReadonlySet<AckedWrite>, acks: readonly AckedWrite[]): ReadonlyMap<AckedWrite, number> {
  const lastMs = new Map<AckedWrite, number>()
  let currentMs: number | null = null
  for (const ack of acks.toReversed()) {
    currentMs = lost.has(ack) ? (currentMs ?? ack.doneMs) : null
    if (currentMs !== null) lastMs.set(ack, currentMs)
  }
  return lastMs
}

/**
 * The fault or order by which a write's epoch was replaced.
 * @param untilMs the ack of the last write that went with it: what took them all came no earlier
 */
function incidentOfLoss(
  lost: AckedWrite,
  untilMs: number,
  causes: readonly Cause[],
  acks: readonly { readonly epoch: number; readonly doneMs: number }[],
): Cause | null {
  const replacedMs = acks
    .filter(({ epoch }) => epoch > lost.epoch)
    .reduce((earliest, { doneMs }) => Math.min(earliest, doneMs), Number.POSITIVE_INFINITY)
  const replacing =
    replacedMs === Number.POSITIVE_INFINITY
      ? causes.find(({ t0Ms }) => t0Ms >= untilMs)
      : causes.findLast(({ t0Ms }) => t0Ms <= replacedMs)
  return replacing ?? causes.findLast(({ t0Ms }) => t0Ms < untilMs) ?? null
}

export interface LossReport {
  readonly loss: StoreLoss
  readonly lostIds: readonly string[]
  /** Both by the id of the incident's cause. */
  readonly byIncident: ReadonlyMap<string, StoreLoss>
  readonly writes: ReadonlyMap<string, readonly AckedWrite[]>
}

export const nothingKnown: LossReport = { loss: notMeasured, lostIds: [], byIncident: new Map(), writes: new Map() }

/**
 * From the ack of the oldest lost write to that of the newest (an old primary may go on acking), or to the fault or order that struck then.
 * The incident's own t0 may be that of an order that came long after it.
 */
function windowOf(
  lost: readonly AckedWrite[],
  t0Ms: number,
  causes: readonly Cause[],
  kept: readonly AckedWrite[],
): number {
  const times = lost.map(({ doneMs }) => doneMs)
  const oldestMs = times.reduce((least, each) => Math.min(least, each), Number.POSITIVE_INFINITY)
  const newestMs = times.reduce((most, each) => Math.max(most, each), Number.NEGATIVE_INFINITY)
  const firstMs = causes.find((each) => each.t0Ms >= oldestMs)?.t0Ms ?? t0Ms
  const wentOn = kept.some(({ doneMs }) => doneMs > newestMs && doneMs <= firstMs)
  return Math.max(newestMs, wentOn ? t0Ms : Math.min(firstMs, t0Ms)) - oldestMs
}

function reportOf(lost: readonly AckedWrite[], acks: readonly AckedWrite[], causes: readonly Cause[]): LossReport {
  const first = firstAcks(acks)
  const gone = new Set(lost)
  const kept = acks.filter((each) => !gone.has(each))
  const lastMs = lastLostMs(gone, acks)
  const groups = Map.groupBy(lost, (each) => incidentOfLoss(each, lastMs.get(each) ?? each.doneMs, causes, first))
  const byIncident = new Map(
    [...groups].flatMap(([cause, writes]) =>
      cause === null
        ? []
        : [[cause.id, { lostCount: writes.length, windowMs: windowOf(writes, cause.t0Ms, causes, kept) }] as const],
    ),
  )
  const windows = [...byIncident.values()].map(({ windowMs }) => windowMs ?? 0)
  const windowMs = groups.has(null) ? null : windows.reduce((most, each) => Math.max(most, each), 0)
  return {
    loss: { lostCount: lost.length, windowMs },
    lostIds: lost.map(({ writeId }) => writeId),
    byIncident,
    writes: new Map([...groups].flatMap(([cause, writes]) => (cause === null ? [] : [[cause.id, writes] as const]))),
  }
}

/** @param present ids of all writes in the final primary; null: not read */
export function postgresLoss(
  acks: readonly AckedWrite[],
  present: ReadonlySet<string> | null,
  causes: readonly Cause[],
): LossReport {
  // Without a single ack there was nothing to lose, which is no finding.
  if (present === null || acks.length === 0) return nothingKnown
  return reportOf(
    acks.filter((ack) => !present.has(ack.writeId)),
    acks,
    causes,
  )
}

export interface RegionalLossReport extends LossReport {
  readonly missing: readonly { readonly region: Region; readonly orderId: string }[]
}

/**
 * Kafka, Redis: an acked write counts once, whichever regions miss it. Nothing is known where a region was not read: what the others lack
 * may still come from there.
 * @param regions those that have the store
 * @param present ids by region; null: not read
 */
export function regionalLoss(
  regions: readonly Region[],
  acks: readonly AckedWrite[],
  present: ReadonlyMap<Region, ReadonlySet<string>> | null,
  causes: readonly Cause[],
): RegionalLossReport {
  const isWhole = regions.every((region) => present?.has(region))
  if (present === null || !isWhole || acks.length === 0) return { ...nothingKnown, missing: [] }
  const missing = [...present].flatMap(([region, ids]) =>
    acks.filter((ack) => !ids.has(ack.writeId)).map((ack) => ({ region, orderId: ack.writeId })),
  )
  const lostIds = new Set(missing.map((each) => each.orderId))
  return {
    ...reportOf(
      acks.filter((ack) => lostIds.has(ack.writeId)),
      acks,
      causes,
    ),
    missing,
  }
}

/** Keys of writes that were refused as definitely not done and yet are in the final table: the service lied. */
export function refusedButPresent(
  operations: readonly { readonly kind: string; readonly outcome: string; readonly key: string }[],
  presentKeys: ReadonlySet<string>,
): readonly string[] {
  return operations
    .filter((each) => each.kind === 'write' && each.outcome === 'failed' && presentKeys.has(each.key))
    .map((each) => each.key)
}

/** Ids that acks of several writes name: at most one of them can be in the store. */
export function sharedWriteIds(acks: readonly AckedWrite[]): readonly string[] {
  const keyOf = new Map<string, string>()
  const shared = new Set<string>()
  for (const { writeId, key } of acks) {
    const known = keyOf.get(writeId)
    if (known !== undefined && known !== key) shared.add(writeId)
    keyOf.set(writeId, known ?? key)
  }
  return [...shared]
}

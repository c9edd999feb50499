// Measures RPO: acknowledged writes that are missing after the drill. Writes with an unknown outcome never count as lost.
import type { StoreLoss } from '#protocol/journal.ts'
import { regionsWith } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, mapStores, storeLabels, type StoreName, storeNames } from '#protocol/stores.ts'
import type { Cause } from './causes.ts'
import type { AckedWrite } from './history.ts'
import type { DrillRecord } from './record/record.ts'

export const unmeasuredLoss: StoreLoss = { lostCount: null, windowMs: null }

/** Skips stores that the topology does not include, so that they are not reported as unknown. */
export function lossByStore(
  { runbook }: Pick<DrillRecord, 'runbook'>,
  lossOf: (store: StoreName) => StoreLoss,
): Record<StoreName, StoreLoss> {
  return mapStores(storeNames, (store) =>
    regionsWith(runbook.topology, store).length === 0 ? unmeasuredLoss : lossOf(store),
  )
}

/** Names the regions in which `store` was not read; null if it was read everywhere. */
export function describeUnreadRegions(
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

/** Maps each lost write to the ack time of the last write in its run of consecutive lost writes. */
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
 * Finds the fault or operator command that ended a lost write's epoch.
 * @param untilMs ack time of the last write in the same run of lost writes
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
  /** This map and `writes` are keyed by incident ID. */
  readonly byIncident: ReadonlyMap<string, StoreLoss>
  readonly writes: ReadonlyMap<string, readonly AckedWrite[]>
}

export const unknownLoss: LossReport = { loss: unmeasuredLoss, lostIds: [], byIncident: new Map(), writes: new Map() }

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

function reportOf(lost: readonly AckedWrite[], acks: readonly AckedWrite[], causes: readonly Cause[]): LossReport {
  const first = firstAcks(acks)
  const gone = new Set(lost)
  const survivingWrites = acks.filter((each) => !gone.has(each))
  const lastMs = lastLostMs(gone, acks)
  const groups = Map.groupBy(lost, (each) => incidentOfLoss(each, lastMs.get(each) ?? each.doneMs, causes, first))
  const byIncident = new Map(
    [...groups].flatMap(([cause, writes]) =>
      cause === null
        ? []
        : [
            [
              cause.id,
              { lostCount: writes.length, windowMs: windowOf(writes, cause.t0Ms, causes, survivingWrites) },
            ] as const,
          ],
    ),
  )
  const windows = [...byIncident.values()].map(({ windowMs }) => windowMs ?? 0)
  const windowMs = groups.has(null) ? null : windows.reduce((max, each) => Math.max(max, each), 0)
  return {
    loss: { lostCount: lost.length, windowMs },
    lostIds: lost.map(({ writeId }) => writeId),
    byIncident,
    writes: new Map([...groups].flatMap(([cause, writes]) => (cause === null ? [] : [[cause.id, writes] as const]))),
  }
}

/** @param present ids of all writes in the final primary; null if it was not read */
export function postgresLoss(
  acks: readonly AckedWrite[],
  present: ReadonlySet<string> | null,
  causes: readonly Cause[],
): LossReport {
  // Without acknowledged writes, a loss of zero would be meaningless.
  if (present === null || acks.length === 0) return unknownLoss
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
 * Measures loss in a per-region store such as Kafka or Redis. A write counts once, however many regions lack it. The
 * result is unknown if any region was not read, because missing writes could still replicate from there.
 * @param regions the regions that host the store
 * @param present write IDs by region; null if the store was not read
 */
export function regionalLoss(
  regions: readonly Region[],
  acks: readonly AckedWrite[],
  present: ReadonlyMap<Region, ReadonlySet<string>> | null,
  causes: readonly Cause[],
): RegionalLossReport {
  const hasAllRegions = regions.every((region) => present?.has(region))
  if (present === null || !hasAllRegions || acks.length === 0) return { ...unknownLoss, missing: [] }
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

/** Keys of writes that the service reported as definitely failed, but that are in the final table. */
export function findStoredRefusedWrites(
  operations: readonly { readonly kind: string; readonly outcome: string; readonly key: string }[],
  presentKeys: ReadonlySet<string>,
): readonly string[] {
  return operations
    .filter((each) => each.kind === 'write' && each.outcome === 'failed' && presentKeys.has(each.key))
    .map((each) => each.key)
}

/** IDs that were returned for more than one write. The store can contain at most one write per ID. */
export function duplicateWriteIds(acks: readonly AckedWrite[]): readonly string[] {
  const keyOf = new Map<string, string>()
  const shared = new Set<string>()
  for (const { writeId, key } of acks) {
    const known = keyOf.get(writeId)
    if (known !== undefined && known !== key) shared.add(writeId)
    keyOf.set(writeId, known ?? key)
  }
  return [...shared]
}

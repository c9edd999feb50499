// Measures RPO: acknowledged writes that are missing after the drill. Writes with an unknown outcome never count as lost.
import type { Journal, LossWindow, StoreLoss } from '#schema/journal/journal.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { Store } from '#schema/record/stack-facts.ts'
import { type AckedWrite, ackedWrites, type ClientOperation, identityOf } from '../history/operations.ts'
import { type MeasurementContext, writesOf } from '../incidents/context.ts'
import { attributeLoss, causeOfPart, type LossByCause } from '../incidents/lost-writes.ts'
import type { DrillRecord } from '../record.ts'
import { lossOf, nameOfPlace } from '../workloads/account.ts'
import { copyAgeMsOf } from '../workloads/files.ts'
import { lossWindows } from './loss-windows.ts'
import { findLastBefore, firstAfter } from '../sorted.ts'

export interface LossReport {
  /** The store's name. */
  readonly name: string
  /** Names the parts of the store that were not read; null if it was read completely. */
  readonly unread: string | null
  /** The count is null if the store is `unread` or no write was acked. */
  readonly loss: StoreLoss
  readonly listed: Journal['lost'][string]
  /** The loss of each incident, by its ID. */
  readonly byIncident: ReadonlyMap<string, StoreLoss>
}

function totalOf(windows: readonly LossWindow[]) {
  const lowMs = Math.max(0, ...windows.map((window) => window.lowMs))
  const highMs = Math.max(0, ...windows.map((window) => window.highMs ?? Infinity))
  const lostCount = windows.reduce((sum, { count }) => sum + count, 0)
  return { lostCount, windowMs: lowMs, windowRange: { lowMs, highMs: highMs === Infinity ? null : highMs } }
}

/**
 * The resolution of an RPO of zero: the longest replication lag that would also have lost none of the writes. A fault
 * that begins during an outage is ignored, because it has no recent write to lose.
 * @param writes sorted by send time
 */
function resolutionOf({ causes }: MeasurementContext, writes: readonly ClientOperation[]): number {
  const ages = causes.map(({ kind, t0Ms }) => {
    const sentByT0 = firstAfter(writes, t0Ms, ({ sentMs }) => sentMs)
    const last = findLastBefore(writes, sentByT0, ({ doneMs }) => doneMs <= t0Ms)
    return ['fault', 'outage', 'manual'].includes(kind) && last?.outcome === 'ok' ? t0Ms - last.sentMs : 0
  })
  return Math.max(0, ...ages)
}

function summarize(context: MeasurementContext, groups: LossByCause | null): Pick<LossReport, 'loss' | 'byIncident'> {
  const { account, acks, operations, lostMarkers } = context
  // Without acknowledged writes, a loss of zero would be meaningless.
  if (groups === null || acks.length === 0) return { loss: { lostCount: null, windowMs: null }, byIncident: new Map() }
  const lost = new Set<ClientOperation>([...groups.values()].flat())
  const others = writesOf([...operations, ...account.probes]).sent.filter((write) => !lost.has(write))
  const windows = [...groups].flatMap(([cause, writes]) => (cause ? lossWindows(context, cause, writes, others) : []))
  const byIncident = new Map(
    [...Map.groupBy(windows, ({ incident }) => incident)].map(([id, incidentWindows]) => [
      id,
      totalOf(incidentWindows),
    ]),
  )
  if (groups.has(null)) return { loss: { lostCount: lost.size, windowMs: null }, byIncident }
  const loss = { ...totalOf(windows), windows }
  if (lost.size === 0) loss.windowRange.highMs = resolutionOf(context, others)
  if (lostMarkers.length > 0) loss.windowRange.highMs = null
  const lostProbeCount = account.probes.filter((probe) => lost.has(probe)).length
  return { loss: lostProbeCount === 0 ? loss : { ...loss, lostProbeCount }, byIncident }
}

/** Describes a final read that failed. A `verify` query would bypass the app that could not answer. */
export function describeReadFailure({ stack, finalReads }: DrillRecord, reason: string): string {
  const text = `the data could not be read back after the drill (${reason})`
  if (!stack.isReadIndirectly || finalReads.primary !== null) return text
  return `${text}; add a "verify" query to count lost writes directly in the database`
}

function whyPrimaryIsUnread(record: DrillRecord, label: string): string {
  const failure = record.evidence.readFailures?.[0]
  if (failure !== undefined && record.stack.isReadIndirectly) return describeReadFailure(record, failure.reason)
  return `${label} was not read after the drill`
}

/** The loss of the source of truth and of every other place. A write counts once, however many places lack it. */
function primaryLoss(context: MeasurementContext, { name, label }: Store): LossReport {
  const { lost, lossDoubt, lostByCause, record, causes, places = [] } = context
  const gone = new Set(lost)
  const lossy = places.filter((place) => lossOf(place).some((write) => !gone.has(write)))
  const all = ackedWrites([...gone.union(new Set(lossy.flatMap(lossOf)))])
  const causeByWrite = new Map([...lostByCause].flatMap(([cause, writes]) => writes.map((write) => [write, cause])))
  const groups = Map.groupBy(all, (write) => (gone.has(write) ? causeByWrite.get(write)! : causeOfPart(causes, write)))
  const { loss, byIncident } = summarize(context, lost && groups)
  const details: Pick<StoreLoss, 'incomplete' | 'copyAgeMs'> = {}
  if (lossy.length > 0) details.incomplete = { count: all.length - gone.size, places: lossy.map(nameOfPlace) }
  if (details.incomplete && lossy.every(({ kind }) => kind === 'path')) details.incomplete.isOnlyInPaths = true
  const copyAgeMs = copyAgeMsOf(record)
  if (copyAgeMs !== undefined) details.copyAgeMs = copyAgeMs
  return {
    name,
    unread: lost === null && lossDoubt === undefined ? whyPrimaryIsUnread(record, label) : null,
    listed: all.map((write) => ({ id: identityOf(write, record.finalReads), region: null })),
    loss: { ...loss, ...details },
    byIncident,
  }
}

/**
 * The loss of a derived store. A write counts once, however many regions lack it. If any region was not read, the loss
 * is unknown, because that region could still supply the missing writes.
 */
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
    return derivedLoss(context, store, store.regions ?? topology.regions)
  })
}

export function compareSurvivorReads({
  record,
  lost,
  provenLost,
  places = [],
}: MeasurementContext): NonNullable<Journal['beforeHeal']> {
  const gone = new Set([...provenLost, ...places.flatMap(lossOf)].map(({ key }) => key))
  return (record.survivorReads ?? []).map(({ faults, present, absent }) => ({
    faults: [...faults],
    checked: present.length + absent.length,
    missing: absent.length,
    missingAtEnd: lost && [...present, ...absent].filter((key) => gone.has(key)).length,
  }))
}

// Acked writes that are gone, by store and by incident; writes acked under an epoch that was over; ids that several keys share.
import type { Cause } from './causes.ts'
import type { Ack, FinalReadsFile } from './files.ts'

export const stores = ['postgres', 'kafka', 'redis', 'objects'] as const
export type Store = (typeof stores)[number]

interface Placed {
  readonly regions: readonly string[]
  readonly stores?: Readonly<Record<string, readonly string[]>> | undefined
  readonly attachments?: boolean | undefined
}

function regionsWith(store: Store, placed: Placed): readonly string[] {
  return store === 'objects' && placed.attachments !== true ? [] : (placed.stores?.[store] ?? placed.regions)
}

export function isNowhere(store: Store, placed: Placed): boolean {
  return regionsWith(store, placed).length === 0
}

/** Postgres is read in the primary, the others in every region that has them. */
export function isWholeRead(store: Store, reads: FinalReadsFile, placed: Placed): boolean {
  if (store === 'postgres') return reads.postgres !== null
  return regionsWith(store, placed).every((region) => reads[store]?.[region] !== undefined)
}

/** Null: the store is in no region; or it, or that of a region, was not read. */
export function lostWrites(
  store: Store,
  acks: readonly Ack[],
  reads: FinalReadsFile,
  placed: Placed,
): readonly Ack[] | null {
  const file = reads[store] ?? null
  if (file === null || isNowhere(store, placed) || !isWholeRead(store, reads, placed)) return null
  const held = 'ids' in file ? [new Set(file.ids as readonly string[])] : regionsOf(file)
  return acks.filter(({ orderId }) => held.some((ids) => !ids.has(orderId)))
}

function regionsOf(file: Readonly<Record<string, { readonly orderIds: readonly string[] }>>): readonly Set<string>[] {
  return Object.values(file).map(({ orderIds }) => new Set(orderIds))
}

export function firstAckAbove(acks: readonly Ack[], epoch: number): number {
  return acks.reduce((first, ack) => (ack.epoch > epoch ? Math.min(first, ack.done) : first), Infinity)
}

/** The fault or order by which the write was lost; undefined: there was none. @param all that the store lost */
export function incidentOf(
  lost: Ack,
  acks: readonly Ack[],
  causes: readonly Cause[],
  all: readonly Ack[] = [lost],
): Cause | undefined {
  const replaced = firstAckAbove(acks, lost.epoch)
  if (replaced !== Infinity) return causes.findLast(({ t0 }) => t0 <= replaced)
  const gone = new Set(all)
  const kept = acks.reduce(
    (next, ack) => (gone.has(ack) || ack.done < lost.done ? next : Math.min(next, ack.done)),
    Infinity,
  )
  const last = all.reduce((latest, { done }) => (done < kept ? Math.max(latest, done) : latest), lost.done)
  return causes.find(({ t0 }) => t0 >= last) ?? causes.at(-1)
}

/**
 * From the ack of the oldest to that of the newest or, if that is later, to the t0 of the first fault or order after the oldest; to the
 * incident's own t0 where a write was kept that was acked in between.
 */
export function windowOf(lost: readonly Ack[], t0: number, acks: readonly Ack[], causes: readonly Cause[]): number {
  if (lost.length === 0) return 0
  const times = lost.map(({ done }) => done)
  const oldest = times.reduce((least, each) => Math.min(least, each))
  const newest = times.reduce((most, each) => Math.max(most, each))
  const next = causes.reduce((first, cause) => (cause.t0 >= oldest ? Math.min(first, cause.t0) : first), t0)
  const isServing = acks.some(({ done }) => done > newest && done <= next)
  return Math.max(isServing ? t0 : next, newest) - oldest
}

export function splitBrain(acks: readonly Ack[]): number {
  const epochs = [...new Set(acks.map(({ epoch }) => epoch))]
  const begins = epochs.map((epoch) => ({
    epoch,
    at: acks.reduce((first, ack) => (ack.epoch === epoch ? Math.min(first, ack.done) : first), Infinity),
  }))
  return acks.filter((ack) => begins.some(({ epoch, at }) => epoch > ack.epoch && ack.sent > at)).length
}

export function sharedIds(acks: readonly Ack[]): number {
  const keys = new Map<string, Set<string>>()
  for (const { orderId, key } of acks) keys.set(orderId, (keys.get(orderId) ?? new Set()).add(key))
  return [...keys.values()].filter(({ size }) => size > 1).length
}

export function duplicates(
  reads: FinalReadsFile,
  placed: Placed,
): {
  delivered: number | null
  appliedTwice: number | null
} {
  const kafka = isWholeRead('kafka', reads, placed) ? reads.kafka : null
  const redis = isWholeRead('redis', reads, placed) ? (reads.redis ?? {}) : null
  const sum = (counts: readonly number[]): number => counts.reduce((total, each) => total + each, 0)
  const applied = redis === null ? [null] : Object.values(redis).map((region) => region.applied)
  return {
    delivered:
      kafka === null ? null : sum(Object.values(kafka).map(({ eventIds }) => eventIds.length - new Set(eventIds).size)),
    appliedTwice: applied.includes(null)
      ? null
      : sum(applied.map((each) => (each === null ? 0 : each.count - each.distinct))),
  }
}

// Finds lost writes by store and incident, split-brain writes, and IDs returned for more than one write.
import type { Cause } from './causes.ts'
import type { Ack, FinalReadsFile } from './files.ts'

export const stores = ['postgres', 'kafka', 'redis', 'objects'] as const
export type Store = (typeof stores)[number]

interface StorePlacement {
  readonly regions: readonly string[]
  readonly stores?: Readonly<Record<string, readonly string[]>> | undefined
  readonly attachments?: boolean | undefined
}

function regionsWith(store: Store, placement: StorePlacement): readonly string[] {
  return store === 'objects' && placement.attachments !== true ? [] : (placement.stores?.[store] ?? placement.regions)
}

export function isAbsentFromTopology(store: Store, placement: StorePlacement): boolean {
  return regionsWith(store, placement).length === 0
}

/** Postgres is read in the primary, the others in every region that has them. */
export function wasFullyRead(store: Store, reads: FinalReadsFile, placement: StorePlacement): boolean {
  if (store === 'postgres') return reads.postgres !== null
  return regionsWith(store, placement).every((region) => reads[store]?.[region] !== undefined)
}

/** Returns null if the store is not in the topology or was not read in every region. */
export function lostWrites(
  store: Store,
  acks: readonly Ack[],
  reads: FinalReadsFile,
  placement: StorePlacement,
): readonly Ack[] | null {
  const file = reads[store] ?? null
  if (file === null || isAbsentFromTopology(store, placement) || !wasFullyRead(store, reads, placement)) return null
  const held = 'ids' in file ? [new Set(file.ids as readonly string[])] : regionsOf(file)
  return acks.filter(({ orderId }) => held.some((ids) => !ids.has(orderId)))
}

function regionsOf(file: Readonly<Record<string, { readonly orderIds: readonly string[] }>>): readonly Set<string>[] {
  return Object.values(file).map(({ orderIds }) => new Set(orderIds))
}

export function firstAckAbove(acks: readonly Ack[], epoch: number): number {
  return acks.reduce((first, ack) => (ack.epoch > epoch ? Math.min(first, ack.done) : first), Infinity)
}

/** Finds the fault or command that caused a write's loss, if any. @param all every write that the store lost */
export function incidentOf(
  lost: Ack,
  acks: readonly Ack[],
  causes: readonly Cause[],
  all: readonly Ack[] = [lost],
): Cause | undefined {
  const replaced = firstAckAbove(acks, lost.epoch)
  if (replaced !== Infinity) return causes.findLast(({ t0 }) => t0 <= replaced)
  const gone = new Set(all)
  const nextSurvivingAck = acks.reduce(
    (next, ack) => (gone.has(ack) || ack.done < lost.done ? next : Math.min(next, ack.done)),
    Infinity,
  )
  const last = all.reduce((latest, { done }) => (done < nextSurvivingAck ? Math.max(latest, done) : latest), lost.done)
  return causes.find(({ t0 }) => t0 >= last) ?? causes.at(-1)
}

/**
 * Returns the RPO window: from the oldest lost ack to the newest one or to the next cause, whichever is later. If a write
 * acked between those two survived, the incident's own `t0` is used instead of the next cause.
 */
export function lossWindowOf(lost: readonly Ack[], t0: number, acks: readonly Ack[], causes: readonly Cause[]): number {
  if (lost.length === 0) return 0
  const times = lost.map(({ done }) => done)
  const oldest = times.reduce((min, each) => Math.min(min, each))
  const newest = times.reduce((max, each) => Math.max(max, each))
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

export function countDuplicateIds(acks: readonly Ack[]): number {
  const keys = new Map<string, Set<string>>()
  for (const { orderId, key } of acks) keys.set(orderId, (keys.get(orderId) ?? new Set()).add(key))
  return [...keys.values()].filter(({ size }) => size > 1).length
}

export function duplicates(
  reads: FinalReadsFile,
  placement: StorePlacement,
): {
  delivered: number | null
  appliedTwice: number | null
} {
  const kafka = wasFullyRead('kafka', reads, placement) ? reads.kafka : null
  const redis = wasFullyRead('redis', reads, placement) ? (reads.redis ?? {}) : null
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

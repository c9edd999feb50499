// Finds lost writes by store and incident, split-brain writes, and IDs returned for more than one write.
import { inEffectNs, type Cause, restoresOf } from './causes.ts'
import {
  type Ack,
  type DrillFiles,
  type FinalReadsFile,
  nanoseconds,
  type RecordFile,
  stacksWithEpochs,
} from './files.ts'

type StorePlacement = RecordFile['runbook']['topology']

function regionsWith(store: string, placement: StorePlacement): readonly string[] {
  return store === 'objects' && placement.attachments !== true ? [] : (placement.stores?.[store] ?? placement.regions)
}

/** The stores that are in some region. The first is the source of truth. */
export function storesOf(placement: StorePlacement): readonly [string, ...string[]] {
  if (placement.stack === 'multi-writer') return ['postgres']
  if (!stacksWithEpochs.includes(placement.stack)) return ['database']
  return ['postgres', ...['kafka', 'redis', 'objects'].filter((store) => regionsWith(store, placement).length > 0)]
}

function wasFullyRead(store: string, reads: FinalReadsFile, placement: StorePlacement): boolean {
  return regionsWith(store, placement).every((region) => reads.derived[store]?.[region] !== undefined)
}

export function identityOf({ id, key }: Ack, { primary }: FinalReadsFile): string {
  return primary?.ids === undefined ? key : (id ?? '')
}

/** Returns null if the store was not read, or not in every region. */
export function lostWrites(
  store: string,
  acks: readonly Ack[],
  reads: FinalReadsFile,
  placement: StorePlacement,
): readonly Ack[] | null {
  if (store === storesOf(placement)[0]) {
    if (reads.primary === null) return null
    const present = new Set(reads.primary.ids ?? reads.primary.keys)
    return acks.filter((ack) => !present.has(identityOf(ack, reads)))
  }
  if (!wasFullyRead(store, reads, placement)) return null
  const held = Object.values(reads.derived[store] ?? {}).map(({ writeIds }) => new Set(writeIds))
  return acks.filter(({ id }) => held.some((ids) => !ids.has(id ?? '')))
}

function firstAck(acks: readonly Ack[], matches: (ack: Ack) => boolean): number {
  return acks.reduce((first, ack) => (ack.done < first && matches(ack) ? ack.done : first), Infinity)
}

function candidateOf(
  lost: Ack,
  replaced: number,
  acks: readonly Ack[],
  causes: readonly Cause[],
  gone: ReadonlySet<Ack>,
): Cause | undefined {
  const replacing = replaced === Infinity ? undefined : causes.findLast(({ t0 }) => t0 <= replaced)
  if (replacing !== undefined) return replacing
  const next = firstAck(acks, (ack) => ack.done >= lost.done && !gone.has(ack))
  const last = [...gone].reduce((latest, { done }) => (done < next ? Math.max(latest, done) : latest), lost.done)
  return causes.find(({ t0 }) => replaced === Infinity && t0 >= last) ?? causes.findLast(({ t0 }) => t0 < last)
}

/** With epochs, finds the cause of a write's loss, if any. @param gone every write that the store lost */
export function incidentOf(
  lost: Ack,
  acks: readonly Ack[],
  causes: readonly Cause[],
  gone: ReadonlySet<Ack> = new Set([lost]),
): Cause | undefined {
  const replaced = firstAck(acks, ({ epoch }) => (epoch ?? 0) > (lost.epoch ?? 0))
  return candidateOf(lost, replaced, acks, causes, gone)
}

export function incidentWithoutEpochs(
  lost: Ack,
  acks: readonly Ack[],
  causes: readonly Cause[],
  gone: ReadonlySet<Ack>,
): Cause | undefined {
  const replaced = firstAck(acks, (ack) => ack.sent > lost.done && !gone.has(ack))
  const candidate = candidateOf(lost, replaced, acks, causes, gone)
  const isInEffect = ({ end }: Cause): boolean => lost.done <= end + inEffectNs
  const cut = causes.findLast(
    (cause) => cause.isolatedAreas.includes(lost.area) && cause.t0 <= lost.done && isInEffect(cause),
  )
  if (cut !== undefined && candidate !== undefined && candidate.t0 < cut.end) return cut
  if (candidate !== undefined && !isFault(candidate)) {
    const group = causes.findLast(
      ({ isolatedAreas, t0, end }) => isolatedAreas.length > 0 && t0 < candidate.t0 && end > candidate.t0,
    )
    if (group !== undefined && isInEffect(group)) return group
  }
  if (candidate !== undefined && isInEffect(candidate)) return candidate
  return causes.find(({ t0 }) => t0 >= lost.done && t0 <= lost.done + inEffectNs) ?? candidate
}

/** Lost writes by the cause that they belong to. */
export type Attribution = ReadonlyMap<Cause | undefined, readonly Ack[]>

const isFault = ({ cause }: Cause): boolean => cause === 'fault' || cause === 'outside'

export function voidWrites(attribution: Attribution, causes: readonly Cause[]): readonly Ack[] {
  return causes.flatMap((cause) => {
    const active = causes.findLast(
      (candidate) => isFault(candidate) && candidate.t0 <= cause.t0 && candidate.end > cause.t0,
    )
    const { t0 } = isFault(cause) ? cause : (active ?? cause)
    return (attribution.get(cause) ?? []).filter(({ sent }) => sent > t0)
  })
}

export function acksInRestorePeriods(
  record: RecordFile,
  acks: readonly Ack[],
  causes: readonly Cause[],
): readonly Ack[] {
  const time = (ns?: string): number => (ns === undefined ? -Infinity : nanoseconds(ns, BigInt(record.originNs)))
  const periods = restoresOf(record).map(({ fromNs, toNs }, index, all) => {
    const previous = time(all[index - 1]?.fromNs)
    const between = causes.filter(({ t0 }) => previous < t0 && t0 < time(fromNs))
    const [first] = [...between.filter(({ cause }) => cause === 'fault'), ...between]
    return { from: first?.t0 ?? previous, to: time(toNs) }
  })
  return acks.filter(({ sent, done }) => periods.some(({ from, to }) => sent > from && done < to))
}

/** The times of acks that alternate between the group and its rivals, each sent after the previous one. */
function chainOf(group: readonly Ack[], rivals: readonly Ack[]): readonly number[] {
  const chain: number[] = []
  for (;;) {
    const previous = chain.at(-1) ?? -Infinity
    const next = firstAck(chain.length % 2 === 0 ? group : rivals, ({ sent }) => sent > previous)
    if (next === Infinity) return chain
    chain.push(next)
  }
}

/** The split-brain acks that a history without epochs proves. */
export function provenSplitBrain(
  attribution: Attribution,
  acks: readonly Ack[],
  causes: readonly Cause[],
  promotions: readonly number[],
): readonly Ack[] {
  const gone = new Set([...attribution.values()].flat())
  return causes.flatMap((cause) => {
    const lost = attribution.get(cause) ?? []
    const until = causes.find(({ t0 }) => lost.every(({ done }) => t0 > done))?.t0 ?? Infinity
    const promoted = promotions.filter((at) => at > cause.t0 && at < until).length
    const later = lost.filter(({ sent }) => sent > cause.t0)
    return [...Map.groupBy(later, ({ node }) => node)].flatMap(([node, group]) => {
      if (node === null && promoted === 0) return []
      const rivals = acks.filter((ack) => !gone.has(ack) && (node === null || (ack.node ?? node) !== node))
      const chain = chainOf(group, rivals)
      const isProven = Math.ceil(chain.length / 2) > Math.max(2, promoted)
      return isProven ? group.filter(({ sent }) => sent > (chain[1] ?? Infinity)) : []
    })
  })
}

/**
 * Returns the RPO window: from the oldest lost ack to the newest one or to the next cause, whichever is later. If a write
 * acked between those two survived, the incident's own `t0` is used instead of the next cause.
 */
export function lossWindowOf(lost: readonly Ack[], t0: number, acks: readonly Ack[], causes: readonly Cause[]): number {
  if (lost.length === 0) return 0
  const times = lost.map(({ done }) => done)
  const oldest = times.reduce((min, time) => Math.min(min, time))
  const newest = times.reduce((max, time) => Math.max(max, time))
  const next = causes.reduce((first, cause) => (cause.t0 >= oldest ? Math.min(first, cause.t0) : first), t0)
  const isServing = acks.some(({ done }) => done > newest && done <= next)
  return Math.max(isServing ? t0 : next, newest) - oldest
}

export function splitBrain(acks: readonly Ack[]): readonly Ack[] {
  const epochs = [...new Set(acks.map(({ epoch }) => epoch ?? 0))]
  const begins = epochs.map((epoch) => ({
    epoch,
    at: acks.reduce((first, ack) => (ack.epoch === epoch ? Math.min(first, ack.done) : first), Infinity),
  }))
  return acks.filter((ack) => begins.some(({ epoch, at }) => epoch > (ack.epoch ?? 0) && ack.sent > at))
}

export function countDuplicateIds(acks: readonly Ack[]): number {
  const keys = new Map<string | null, Set<string>>()
  for (const { id, key } of acks) keys.set(id, (keys.get(id) ?? new Set()).add(key))
  return [...keys.values()].filter(({ size }) => size > 1).length
}

export function duplicates(
  reads: FinalReadsFile,
  placement: StorePlacement,
): {
  delivered: number | null
  appliedTwice: number | null
} {
  if (placement.stack !== 'reference') return { delivered: null, appliedTwice: null }
  const kafka = wasFullyRead('kafka', reads, placement) ? (reads.derived['kafka'] ?? null) : null
  const redis = wasFullyRead('redis', reads, placement) ? (reads.derived['redis'] ?? {}) : null
  const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0)
  const applied = redis === null ? [null] : Object.values(redis).map((region) => region.applied ?? null)
  return {
    delivered:
      kafka === null
        ? null
        : sum(Object.values(kafka).map(({ eventIds = [] }) => eventIds.length - new Set(eventIds).size)),
    appliedTwice: applied.includes(null)
      ? null
      : sum(applied.map((counts) => (counts === null ? 0 : counts.count - counts.distinct))),
  }
}

export function acceptedCrashTimes({ record }: DrillFiles): readonly number[] {
  const accepted = record.runbook.topology.accept?.parts ?? []
  const crashes = record.faults.filter(
    ({ crash, store, targets = [] }) =>
      crash?.lossySettings.length && !store?.isOptional && targets.some(({ service }) => accepted.includes(service)),
  )
  return crashes.map(({ firstNs, lastNs = firstNs }) => nanoseconds(lastNs, BigInt(record.originNs)))
}

/** Returns a test of whether a missing write counts as lost, because no accepted crash covers it. */
export function isUnaccepted(files: DrillFiles, acks: readonly Ack[], missing: readonly Ack[]) {
  const { faults, originNs } = files.record
  const survivors = [...new Set(acks).difference(new Set(missing))]
  const returns = faults.flatMap(({ availableNs }) => (availableNs ? nanoseconds(availableNs, BigInt(originNs)) : []))
  const spans = acceptedCrashTimes(files).map((to) => {
    const earlier = returns.filter((at) => survivors.some(({ sent, done }) => sent > at && done < to))
    return { from: Math.max(...earlier), to }
  })
  return ({ sent }: Ack): boolean => !spans.some(({ from, to }) => sent > from && sent < to)
}

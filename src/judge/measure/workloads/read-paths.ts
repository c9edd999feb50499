// Determines which writes and updates each read path shows late, or not at all.
import { isMainFault } from '#schema/journal/journal.ts'
import type { PathLookups, Sending } from '#schema/load/read-paths.ts'
import { sinceMs, type Span, spanSince } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import type { AckedWrite, ClientOperation } from '../history/operations.ts'
import type { DrillRecord } from '../record.ts'
import { latest, missingAt, type Place, sortArrivals, timesOf, type Wait, writesIn } from './account.ts'

export interface PathResult extends Place, Pick<PathLookups, 'failure'> {
  readonly limitMs: number
}

export const isUpdate = ({ request }: ClientOperation): boolean => request === 'update'

/** Without a stated limit, a path gets the same time after a fault that any service gets to become stable. */
export function allowedLagMs({ withinMs, healthyLagMs }: PathLookups): number {
  return withinMs ?? healthyLagMs + policy.stableRecoveryMs
}

function toWrite(key: string, { area, sentNs, doneNs }: Sending, originNs: bigint): AckedWrite {
  const sentMs = sinceMs(originNs, sentNs)
  const times = { intendedMs: sentMs, sentMs, doneMs: sinceMs(originNs, doneNs) }
  return {
    area,
    kind: 'write',
    key,
    outcome: 'ok',
    id: null,
    node: null,
    epoch: null,
    ...times,
  }
}

/**
 * The acknowledged updates, as writes whose keys are their unique texts. Those that no table has are `lost`. If the item
 * itself is gone, the write that created it is lost instead, because an app may acknowledge the update of a missing item
 * long after the fault.
 */
export function sortUpdates({ evidence, originNs }: DrillRecord): Record<'kept' | 'lost', readonly AckedWrite[]> {
  const { updates = [], storedUpdates, missingItems = [], doubt } = evidence.paths ?? {}
  const isFinal = doubt === null
  const kept: AckedWrite[] = []
  const lost: AckedWrite[] = []
  for (const update of updates.filter(({ outcome }) => outcome === 'ok')) {
    const { text, item } = update
    const write: AckedWrite = { ...toWrite(text, update, originNs), request: 'update' }
    if (isFinal && item !== undefined && missingItems.includes(item.key)) lost.push(toWrite(item.key, item, originNs))
    else if (isFinal && storedUpdates?.includes(text) === false) lost.push(write)
    else kept.push(write)
  }
  return { kept, lost }
}

/** The keys for which the load's `read` kept failing while other keys worked. */
export function findFailingKeys({ evidence }: DrillRecord): ReadonlySet<string> {
  const { byKey = {} } = evidence.paths?.paths.find(({ name }) => name === 'read') ?? {}
  return new Set(Object.keys(byKey).filter((key) => byKey[key]!.isFailing))
}

/** The periods after which a path's time limit starts again. */
function disturbancesOf({ faults, steps, originNs }: DrillRecord, { unreadable }: PathLookups): readonly Span[] {
  const ofFaults = faults
    .filter(({ background }) => !background)
    .map(({ firstNs, lastNs, availableNs, permanent }) => ({
      fromNs: firstNs,
      toNs: permanent ? lastNs : (availableNs ?? lastNs),
    }))
  const commands = steps.filter(({ kind }) => !['hold', 'wait-for', 'fault', 'heal'].includes(kind))
  return [...ofFaults, ...commands, ...unreadable].map((span) => spanSince(originNs, span))
}

/**
 * The missing writes that the lag of a copy explains, if the plan has an RPO for that: the last ones before a fault. A
 * path that lacks an update which the database has is stale instead.
 */
function findUnreplicated(record: DrillRecord, waits: readonly Wait[]): readonly Wait[] {
  if (!record.runbook.objectives.rpo) return []
  const isOnlyStale = ({ write }: Wait): boolean =>
    isUpdate(write) && record.evidence.paths!.storedUpdates !== undefined
  return record.faults.filter(isMainFault).flatMap((fault) => {
    const { fromMs, toMs } = spanSince(record.originNs, { fromNs: fault.firstNs, toNs: fault.lastNs })
    const copiedMs = latest(
      waits.flatMap(({ write, isMissing }) => (!isMissing && write.doneMs < fromMs ? write.sentMs : [])),
    )
    const isLast = ({ write }: Wait): boolean => write.doneMs > copiedMs - policy.backupSkewMs && write.sentMs < toMs
    return copiedMs === -Infinity ? [] : waits.filter((wait) => wait.isMissing && isLast(wait) && !isOnlyStale(wait))
  })
}

const unobservedRead: PathLookups = { name: 'read', healthyLagMs: 0, byKey: {}, unreadable: [] }

/** Completes the lookups on `read` with the final read. A write that was missing earlier stays missing. */
function withFinalRead(
  { endNs }: DrillRecord,
  { byKey }: PathLookups,
  writes: readonly AckedWrite[],
  unread: ReadonlySet<AckedWrite>,
): PathLookups['byKey'] {
  const lookups = { ...byKey }
  for (const write of writes.filter((candidate) => !isUpdate(candidate))) {
    if (unread.has(write)) lookups[write.key] = { ...byKey[write.key], absentNs: `${endNs}`, foundNs: null, count: 0 }
    else lookups[write.key] ??= { absentNs: null, foundNs: `${endNs}`, count: 1 }
  }
  return lookups
}

/**
 * Returns a place for each path on which a write was, or should have been, looked up.
 * @param writes the writes and the updates that the database has
 * @param unread those among them that the final read missed
 */
export function checkPaths(
  record: DrillRecord,
  writes: readonly AckedWrite[],
  unread: ReadonlySet<AckedWrite>,
): readonly PathResult[] {
  // A drill that ended early has only its final read.
  const { paths = [unobservedRead], doubt = null } = record.evidence.paths ?? {}
  return paths.flatMap((path) => {
    const { name, failure } = path
    const byKey = name === 'read' && unread.size > 0 ? withFinalRead(record, path, writes, unread) : path.byKey
    const limitMs = allowedLagMs(path)
    const disturbances = disturbancesOf(record, path)
    const all = writes.flatMap((write): Wait | [] => {
      if (byKey[write.key] === undefined) return []
      const times = timesOf(record.originNs, write, byKey[write.key])
      const endsMs = disturbances.flatMap(({ fromMs, toMs }) => (fromMs <= times.absentMs ? toMs : []))
      return { ...times, dueMs: latest([write.doneMs, ...endsMs]) + limitMs }
    })
    // The final read looks up the writes on `read`, but nothing else covers a further path.
    const isUnread = doubt !== null && name !== 'read'
    if (all.length === 0 && failure === undefined && !isUnread) return []
    const unreplicated = new Set(doubt === null ? findUnreplicated(record, all) : [])
    const arrivals = sortArrivals(
      all.filter((wait) => !unreplicated.has(wait)),
      doubt,
    )
    const lost = writesIn(missingAt(arrivals)).filter(({ key }) => doubt === null && byKey[key]!.isFailing)
    return { kind: 'path', name, ...arrivals, unreplicated: writesIn([...unreplicated]), lost, limitMs, failure }
  })
}

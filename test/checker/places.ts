// Finds the lost updates, and the writes that the primary has but another place has lost.
import { type Ack, type DrillFiles, nanoseconds, type Op, type Sending, toOp } from './files.ts'

/** Returns a test of whether an operation is a read that got an error status for a key that keeps failing. */
export function isReadOfFailingKey({ record }: DrillFiles): (op: Op) => boolean {
  const { byKey = {} } = record.evidence?.paths?.paths.find(({ name }) => name === 'read') ?? {}
  return ({ isWrite, request, outcome, hasStatus, key }) =>
    !isWrite && request === undefined && outcome !== 'ok' && hasStatus === true && byKey[key]?.isFailing === true
}

/** Whether a table has a key that the journal does not list as lost. If the app's read lacks it, that read is stale. */
export function isOnlyStale({ finalReads, reportedLost }: DrillFiles, key: string): boolean {
  return reportedLost?.has(key) === false && finalReads.tables?.after.some(({ rows }) => key in rows) === true
}

function toAck({ record }: DrillFiles, key: string, { area, sentNs, doneNs }: Sending): Ack {
  const origin = BigInt(record.originNs)
  const write = { kind: 'write', outcome: 'ok', area, key, seq: 0, id: null, node: null, epoch: null } as const
  const op = toOp({ ...write, intendedNs: sentNs, startedNs: sentNs, sentNs, doneNs }, origin)
  return { ...op, sent: nanoseconds(sentNs, origin) }
}

/** The acked updates of the items that exist, and the writes that created the other updated items. */
function ackedUpdates(files: DrillFiles): Record<'updates' | 'lostItems', readonly Ack[]> {
  const { updates = [], missingItems, doubt } = files.record.evidence?.paths ?? {}
  const gone = new Set<string | undefined>(doubt === null ? missingItems : [])
  const acked = updates.filter(({ outcome }) => outcome === 'ok')
  return {
    updates: acked.filter(({ item }) => !gone.has(item?.key)).map((update) => toAck(files, update.text, update)),
    lostItems: acked.flatMap(({ item }) => (item && gone.has(item.key) ? toAck(files, item.key, item) : [])),
  }
}

function isLackedSomewhere({ record: { evidence }, finalReads }: DrillFiles, { key, sent }: Ack): boolean {
  const { paths, effects, appState } = evidence ?? {}
  const lacksRows = finalReads.tables?.after.some(({ rows }) =>
    Object.values(rows).some((count) => count > (rows[key] ?? 0)),
  )
  const lacksEffect = effects !== undefined && !effects.byKey[key]?.count
  const lacksPath = paths?.paths.some(({ byKey }) => byKey[key]?.count === 0)
  const folders = appState?.comparisons.flatMap(({ items }) => items) ?? []
  const lacksFile = folders.some(({ newFiles }) => newFiles !== undefined && sent > newFiles.receivedMs * 1e6)
  return [lacksRows, lacksEffect, lacksPath, lacksFile].includes(true)
}

/**
 * The choice of the tables, jobs and folders that must have a write is not repeated here. Such a loss is taken from
 * the journal, if the evidence supports it.
 * @param stored the acked writes that the primary has
 */
export function lostElsewhere(files: DrillFiles, stored: readonly Ack[]): readonly Ack[] {
  const { paths = [], storedUpdates, doubt } = files.record.evidence?.paths ?? {}
  const { updates, lostItems } = ackedUpdates(files)
  const isUnstored = (ack: Ack): boolean => updates.includes(ack) && storedUpdates?.includes(ack.key) === false
  const keepsFailing = ({ key }: Ack): boolean => paths.some(({ byKey }) => byKey[key]?.isFailing)
  const isReported = (ack: Ack): boolean => files.reportedLost?.has(ack.key) === true && isLackedSomewhere(files, ack)
  const others = [...stored, ...updates].filter(
    (ack) => (doubt === null && (isUnstored(ack) || keepsFailing(ack))) || isReported(ack),
  )
  return [...others, ...lostItems]
}

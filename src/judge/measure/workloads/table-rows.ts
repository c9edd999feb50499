// Compares the tables that hold the written keys, before the first fault and at the end.
import type { FaultRecord } from '#schema/journal/journal.ts'
import type { RowCount, TableReads, TableRows } from '#schema/load/key-tables.ts'
import { sinceMs, sinceMsOrNever } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { returnNsOf } from '../history/fault-spans.ts'
import { type AckedWrite, type ClientOperation, toClientOperation } from '../history/operations.ts'
import type { DrillRecord } from '../record.ts'
import { missingAt, type Place, sortArrivals, type Wait, writesIn } from './account.ts'

export type TableSource = Pick<DrillRecord, 'drill' | 'originNs' | 'markers' | 'faults' | 'finalReads'> & {
  readonly evidence: Pick<DrillRecord['evidence'], 'effects'>
}
type Rows = TableRows['rows']
/**
 * The purpose of a table. A queue's rows do not matter once its jobs are done. A log may record each attempt, but could
 * also be data.
 */
type Role = 'queue' | 'log' | 'data'

/** A table that normally holds every key, and does not delete its rows. A write with fewer rows than usual is missing. */
export interface VerifiedTable extends Place {
  /** Whether a failed write has too few rows, although the table has those of later writes. */
  readonly lacks: (write: ClientOperation) => boolean
  /** The keys with more rows than usual. */
  readonly duplicated: readonly string[]
  /** The normal number of rows for each key; undefined if it varies. */
  readonly rowsPerKey: number | undefined
  /**
   * True if the duplicates may be normal: they also occur after the recovery, and so rarely that the writes before the
   * fault may have had none by chance.
   */
  readonly mayVary: boolean
  readonly role: Role
  /** True if the rows only refer to a write by a foreign key. They are never duplicates. */
  readonly isChild: boolean
}

/** A group of writes that are present in the same tables, and missing from the same others. */
export interface PartialWrites<Write = ClientOperation> {
  readonly writes: readonly Write[]
  /**
   * The tables that have these writes. Empty if only the workload's own read finds them, or if a table has only some of
   * their rows.
   */
  readonly presentIn: readonly string[]
  readonly absentFrom: readonly string[]
  readonly incompleteIn: readonly string[]
  /** The dependencies with the tables that lack rows. */
  readonly stores: readonly string[]
}

export interface TableResult {
  readonly verified: readonly VerifiedTable[]
  /** The other tables with several keys, such as a queue or a pruned log. */
  readonly unverified: readonly string[]
  /** The remaining tables that grew under the load. */
  readonly unchecked: readonly string[]
  readonly partial: readonly PartialWrites<AckedWrite>[]
  /** The failed writes that have a row in a verified table, and those among them that lack other rows. */
  readonly begun: readonly ClientOperation[]
  readonly partialUnacked: readonly PartialWrites[]
  readonly problem: string | undefined
}

interface Table extends Pick<TableRows, 'store' | 'expires'> {
  readonly name: string
  readonly role: Role
  readonly isChild: boolean
  readonly before: Rows
  readonly after: Rows
}

/** The acknowledged writes in order of completion, and the subsets of them that no fault has disturbed. */
interface Acks {
  readonly all: readonly ClientOperation[]
  /** The writes that were acknowledged before the tables were first searched. */
  readonly early: readonly ClientOperation[]
  /** The writes that were sent after the last fault's target had returned. */
  readonly resumed: readonly ClientOperation[]
  /** The second half of `resumed`, by when the app has recovered. */
  readonly late: readonly ClientOperation[]
}

/** Matches the tables and keys of job libraries. */
const queueName =
  /^(pgboss|graphile_worker)\.|^(\w+\.)?(solid_queue|good_job|delayed_job|que_job|oban_|river_job|procrastinate_|django_q_|django_celery_)|^(bull|rq):|^celery-/
/** Matches the words of a log table's name. The last word is the noun: `job_applications` is no log. */
const logName = /\b(outbox|queues?)\b|\b(jobs?|attempts?|executions?|logs?|history)$|\b(job|task) (runs?|results?)$/

function roleOf({ name, type }: TableRows): Role {
  if (type === 'stream' || queueName.test(name)) return 'queue'
  const words = name.replace(/^\w+\./, '').match(/[A-Z]?[a-z]+|[A-Z]+(?![a-z])/g) ?? []
  return type === 'list' || logName.test(words.join(' ').toLowerCase()) ? 'log' : 'data'
}

/** Returns a function that names a table. It adds only what is needed to tell the entries of the search apart. */
function labelsOf({ before, after }: TableReads): (table: Omit<TableRows, 'rows'>) => string {
  const all = [...before, ...after]
  const hasSeveralStores = new Set(all.map(({ store }) => store)).size > 1
  return ({ name, store, isChild }) => {
    const label = hasSeveralStores ? `${name} (${store})` : name
    const alsoHasKeys = isChild && all.some((other) => !other.isChild && other.store === store && other.name === name)
    return alsoHasKeys ? `${label} (by foreign key)` : label
  }
}

function joinTables(tableReads: TableReads): readonly Table[] {
  const { before, after } = tableReads
  return [...Map.groupBy([...after, ...before], labelsOf(tableReads))].map(([name, reads]) => ({
    name,
    store: reads[0]!.store,
    role: roleOf(reads[0]!),
    isChild: reads[0]!.isChild === true,
    expires: reads.find(({ expires }) => expires)?.expires,
    before: reads.find((read) => before.includes(read))?.rows ?? {},
    after: reads.find((read) => after.includes(read))?.rows ?? {},
  }))
}

function divideAcks(source: TableSource, acks: readonly ClientOperation[], { beforeNs }: TableReads): Acks {
  const { originNs, markers = [], faults } = source
  // The other markers are writes of earlier cases.
  const own = markers.filter(({ intendedNs, outcome }) => outcome === 'ok' && BigInt(intendedNs) >= originNs)
  const all = [...own.map((marker) => toClientOperation(marker, originNs)), ...acks]
  const beforeMs = sinceMsOrNever(originNs, beforeNs)
  const returnMs = Math.max(...faults.map((fault) => sinceMs(originNs, returnNsOf(fault) ?? fault.lastNs)))
  const resumed = all.filter(({ sentMs }) => sentMs > returnMs)
  return { all, early: all.filter(({ doneMs }) => doneMs < beforeMs), resumed, late: resumed.slice(resumed.length / 2) }
}

/**
 * The writes that are clearly older than the newest write in the table. A table that is filled in order must have them.
 */
function writesOvertaken(writes: readonly ClientOperation[], rows: Rows): readonly ClientOperation[] {
  const newestMs = writes.findLast(({ key }) => key in rows)?.doneMs ?? -Infinity
  return writes.filter(({ doneMs }) => doneMs < newestMs - policy.maxReorderingMs)
}

/**
 * Whether a table was emptied rather than pruned. Pruning goes by age, whereas an emptied table has lost even its
 * newest row, but keeps the next ones.
 */
function wasEmptied(
  { store, before, after }: Table,
  { early, resumed }: Acks,
  faults: readonly FaultRecord[],
): boolean {
  const isDestructive = ({ targets, killsProcesses, emptiedTables = [] }: FaultRecord): boolean =>
    targets.some(({ service }) => service === store) && (killsProcesses === true || emptiedTables.length > 0)
  const newest = early.findLast(({ key }) => key in before)
  const keepsNext = resumed.slice(0, policy.minControlWrites).some(({ key }) => key in after)
  return faults.some(isDestructive) && newest !== undefined && !(newest.key in after) && keepsNext
}

/**
 * Whether a table has deleted no row, and has all the recent keys since the fault. Such a table is complete even if it
 * lacks the earliest keys, because the fault may have lost its first batch.
 */
function holdsLaterKeys({ before, after }: Table, { resumed, late }: Acks, held: ReadonlySet<string>): boolean {
  const overtaken = writesOvertaken(late, after).filter(({ key }) => held.has(key))
  return (
    overtaken.length >= policy.minControlWrites &&
    resumed.slice(0, policy.minControlWrites).some(({ key }) => key in after) &&
    [...Object.keys(before), ...overtaken.map(({ key }) => key)].every((key) => key in after)
  )
}

/**
 * Whether the table normally has a row for every write, and keeps it.
 * @param held the keys that any table has had
 */
function holdsEveryKey(table: Table, acks: Acks, faults: readonly FaultRecord[], held: ReadonlySet<string>): boolean {
  const { before, after } = table
  // A write that was lost altogether reveals nothing about this table.
  const overtaken = writesOvertaken(acks.early, before).filter(({ key }) => held.has(key))
  const controls = [...acks.early.slice(0, policy.minControlWrites), ...overtaken]
  if (controls.length === 0) return false
  // Other requests may add the rows that refer to an item, such as its views. The oldest items then have one by the end.
  if (table.isChild && overtaken.some(({ key }) => !(key in before))) return false
  if (controls.every(({ key }) => key in after) || holdsLaterKeys(table, acks, held)) return true
  // A restore loses the newest rows, whereas a table that is pruned loses its oldest.
  const older = [...acks.early.slice(0, policy.minControlWrites), ...writesOvertaken(overtaken, after)]
  if (faults.some(({ cutsPower }) => cutsPower) && older.every(({ key }) => key in after)) return true
  return controls.every(({ key }) => key in before) && wasEmptied(table, acks, faults)
}

/**
 * The normal number of rows for each key; undefined if it varies. A worker may add rows later, so the number seen
 * before the fault is trusted only if the most recent keys have the same number.
 */
function findRowsPerKey({ before, after }: Table, { early, late }: Acks): number | undefined {
  const countsOf = (writes: readonly ClientOperation[], rows: Rows) => [
    ...new Set(writes.flatMap(({ key }) => rows[key] ?? [])),
  ]
  const formerly = Math.max(...countsOf(early, before))
  const lately = countsOf(late, after)
  if (lately.length === 1 && lately[0] === formerly) return formerly
  const settled = countsOf(early, after)
  return settled.length === 1 ? settled[0] : undefined
}

/** @param existing the acknowledged writes that any place has */
function verifyTable(table: Table, acks: Acks, source: TableSource, existing: readonly AckedWrite[]): VerifiedTable {
  const { evidence, faults, originNs, finalReads } = source
  const { name, store, role, isChild, before, after } = table
  const rowsPerKey = findRowsPerKey(table, acks)
  function mayBeChance(isOdd: (count: number) => boolean): boolean {
    const ratio = acks.late.filter(({ key }) => key in after && isOdd(after[key]!)).length / acks.late.length
    return ratio > 0 && (1 - ratio) ** acks.early.length > policy.symptomSignificance
  }
  const fewest = rowsPerKey ?? 1
  const most = isChild ? Infinity : (rowsPerKey ?? Infinity)
  const minRows = mayBeChance((count) => count < fewest) ? 1 : fewest
  // A batch job may fill the table only every few minutes.
  const keepsUp = Object.keys(before).length > 0 && Object.keys(after).some((key) => !(key in before))
  const expected = keepsUp ? acks.all : writesOvertaken(acks.all, after)
  // A job that is missing or was repeated counts at the place of the effect.
  const effectsOf = (key: string): number => evidence.effects?.byKey[key]?.count ?? 1
  const isMissing = (key: string): boolean => (after[key] ?? 0) < minRows && effectsOf(key) > 0
  // A killed queue may lose the jobs that it has delivered.
  const kills = faults.filter((fault) => fault.killsProcesses && fault.targets.some(({ service }) => service === store))
  const mayLoseJobs = role === 'queue' && evidence.effects !== undefined
  const keptFromMs = Math.max(...(mayLoseJobs ? kills : []).map(({ lastNs }) => sinceMs(originNs, lastNs)))
  const missing = new Set(expected.flatMap(({ key, sentMs }) => (sentMs > keptFromMs && isMissing(key) ? key : [])))
  // The tables are searched only at the end, so no row has a time of arrival.
  const untimed = { dueMs: Infinity, absentMs: -Infinity, foundMs: Infinity }
  const waits = existing
    .filter(({ key }) => missing.has(key) || key in after)
    .map((write): Wait => ({ write, ...untimed, isMissing: missing.has(write.key) }))
  const arrivals = sortArrivals(waits, finalReads.tables!.problem ?? null)
  const newestMs = existing.findLast(({ key }) => key in after)?.sentMs ?? -Infinity
  return {
    kind: 'table',
    name,
    ...arrivals,
    unreplicated: [],
    lost: writesIn(arrivals.skipped),
    lacks: ({ key, doneMs }) => keepsUp && !mayLoseJobs && doneMs < newestMs && (after[key] ?? 0) < minRows,
    duplicated: Object.keys(after).filter((key) => after[key]! > most && effectsOf(key) <= 1),
    rowsPerKey,
    mayVary: mayBeChance((count) => count > most),
    role,
    isChild,
  }
}

function groupPartial<Write extends ClientOperation>(
  writes: readonly Write[],
  tables: readonly Table[],
  lacks: (table: Table, write: Write) => boolean,
): readonly PartialWrites<Write>[] {
  function placesOf(write: Write) {
    const namesOf = (isLacking: boolean, hasRow: boolean): readonly string[] =>
      tables.flatMap((table) =>
        lacks(table, write) === isLacking && write.key in table.after === hasRow ? table.name : [],
      )
    const stores = [...new Set(tables.flatMap((table) => (lacks(table, write) ? table.store : [])))]
    return {
      stores,
      presentIn: namesOf(false, true),
      absentFrom: namesOf(true, false),
      incompleteIn: namesOf(true, true),
    }
  }
  const partial = writes.filter((write) => tables.some((table) => lacks(table, write)))
  return [...Map.groupBy(partial, (write) => JSON.stringify(placesOf(write))).values()]
    .map((same) => ({ writes: same, ...placesOf(same[0]!) }))
    .toSorted((left, right) => right.writes.length - left.writes.length)
}

/**
 * Finds partial and duplicated writes. A write that is in no table is lost, and not partial.
 * @param acks sorted by completion time
 * @returns undefined if no tables were searched
 */
export function checkTables(
  source: TableSource,
  acks: readonly AckedWrite[],
  unacked: readonly ClientOperation[] = [],
): TableResult | undefined {
  const { tables: reads, primary } = source.finalReads
  if (reads === undefined) return undefined
  const tables = joinTables(reads)
  const divided = divideAcks(source, acks, reads)
  const held = new Set([...reads.before, ...reads.after].flatMap(({ rows }) => Object.keys(rows)))
  const complete = tables.filter((table) => holdsEveryKey(table, divided, source.faults, held))
  // Entries that expire or may be evicted are a cache, unless the app has nothing else.
  const caches = source.faults.flatMap(({ crash, targets }) => (crash?.isCache ? targets[0]!.service : []))
  const lasting = complete.filter(({ expires, store }) => !expires && !caches.includes(store))
  const chosen = lasting.length > 0 ? lasting : complete
  const isIn = (among: readonly Table[], { key }: ClientOperation) => among.some(({ after }) => key in after)
  const existing = acks.filter((write) => isIn(tables, write) || primary?.keys.has(write.key))
  const verified = chosen.map((table) => verifyTable(table, divided, source, existing))
  const missing = new Map(verified.map((table) => [table.name, new Set(writesIn(missingAt(table)))]))
  const begun = unacked.filter((write) => isIn(chosen, write))
  const hasSeveralKeys = ({ before, after }: Table): boolean => Object.keys({ ...before, ...after }).length >= 2
  const unverified = tables.filter((table) => !chosen.includes(table) && !table.isChild && hasSeveralKeys(table))
  const named = new Set([...chosen, ...unverified].map(({ name }) => name))
  const labelOf = labelsOf(reads)
  const grown = reads.growth?.filter(({ count }) => count >= policy.minGrownRows) ?? []
  const isNamed = (table: RowCount): boolean =>
    named.has(labelOf(table)) || named.has(labelOf({ ...table, isChild: true }))
  return {
    verified,
    unverified: unverified.map(({ name }) => name),
    unchecked: grown.filter((table) => !isNamed(table)).map(labelOf),
    partial: groupPartial(existing, tables, ({ name }, write) => missing.get(name)?.has(write) === true),
    begun,
    partialUnacked: groupPartial(begun, chosen, (table, write) => verified[chosen.indexOf(table)]!.lacks(write)),
    problem: reads.problem,
  }
}

/**
 * Classifies the tables that have more rows than usual for some key. Duplicate rows in a queue table are harmless if
 * the job's effects are counted, because that count shows whether the job was really repeated.
 */
export function classifyRepeats({ stack: { effect } }: DrillRecord, tables: TableResult | undefined) {
  const verified = tables?.verified.filter(({ isChild }) => !isChild) ?? []
  const data = verified.filter(({ role }) => role === 'data')
  const isDataCounted = data.some(({ rowsPerKey }) => rowsPerKey !== undefined)
  const isEffectCounted = effect !== undefined && (effect.isListed || (effect.isRead && isDataCounted))
  const repeating = verified.filter(({ duplicated }) => duplicated.length > 0)
  return Object.groupBy(repeating, ({ role, mayVary }) => {
    if (role === 'queue' && isEffectCounted) return 'harmless'
    if (mayVary) return 'mayBeNormal'
    // Without another table, these rows are the app's data.
    if (role === 'data' || data.length === 0) return 'duplicates'
    return role === 'queue' ? 'jobs' : 'attempts'
  })
}

/** The keys with more rows than usual, in the result of `verify` or in a table. */
export function findDuplicated(record: DrillRecord, tables: TableResult | undefined): readonly string[] {
  const inTables = classifyRepeats(record, tables).duplicates?.flatMap(({ duplicated }) => duplicated) ?? []
  return [...new Set([...(record.finalReads.badRows?.duplicated ?? []), ...inTables])]
}

/** Whether the write was in progress when this fault stopped transactions between two statements. */
export function wasCut({ sentMs, doneMs }: ClientOperation, fault: FaultRecord, originNs: bigint): boolean {
  const isInProgress = sentMs <= sinceMs(originNs, fault.lastNs) && doneMs >= sinceMs(originNs, fault.firstNs)
  return isInProgress && (fault.transactionsCut ?? 0) > 0
}

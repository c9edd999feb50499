// Accounts for every planned operation: collected, duplicated, missing, or delayed or shed by the load client.
import { isDeepStrictEqual } from 'node:util'
import type { AreaCollection } from '#schema/journal/journal.ts'
import { areasOf } from '#schema/topology/layout.ts'
import type { Operation } from '#schema/load/operation.ts'
import type { Area } from '#schema/topology/sites.ts'
import { overlaps, type Span, spanSince } from '#schema/nanoseconds.ts'
import { formatCount } from '#schema/values.ts'
import { policy } from '../../policy.ts'
import type { DrillRecord } from '../record.ts'
import { failMissingRoutes } from './missing-routes.ts'
import { type ClientOperation, toClientOperation } from './operations.ts'

export interface CollectionGap {
  readonly area: Area
  readonly kind: 'missing' | 'late' | 'shed'
  /** Start of the period in which the affected operations were scheduled. */
  readonly fromMs: number
  readonly toMs: number
  readonly count: number
}

export interface AreaAudit extends Omit<AreaCollection, 'spans'> {
  readonly holes: readonly CollectionGap[]
}

export interface OperationAudit {
  /** Deduplicated operations from all client areas. */
  readonly operations: readonly ClientOperation[]
  /** The probe writes, which are not among `operations`. */
  readonly probes: readonly ClientOperation[]
  readonly areas: ReadonlyMap<Area, AreaAudit>
}

/** Whether the client itself started the operation late. This delay must not be attributed to the service. */
export function isLate({ shed, intendedMs, startedMs = intendedMs }: ClientOperation): boolean {
  return shed !== true && startedMs - intendedMs > policy.lateFromMs
}

/** Merges operations with consecutive sequence numbers into spans. */
function spansOf(
  area: Area,
  kind: 'late' | 'shed',
  operations: readonly (readonly [seq: number, operation: ClientOperation])[],
): CollectionGap[] {
  const holes: CollectionGap[] = []
  let lastSeq = Number.NEGATIVE_INFINITY
  for (const [seq, { intendedMs, startedMs = intendedMs }] of operations) {
    const toMs = Math.max(intendedMs, startedMs)
    const before = holes.at(-1)
    if (before !== undefined && seq === lastSeq + 1)
      holes[holes.length - 1] = { ...before, toMs: Math.max(before.toMs, toMs), count: before.count + 1 }
    else holes.push({ area, kind, fromMs: intendedMs, toMs, count: 1 })
    lastSeq = seq
  }
  return holes
}

/** Finds runs of missing sequence numbers. The neighbouring operations bound their scheduled times. */
function missingHoles(
  area: Area,
  planned: number,
  inOrder: readonly (readonly [seq: number, operation: ClientOperation])[],
  load: Span,
): CollectionGap[] {
  const holes: CollectionGap[] = []
  let fromMs = load.fromMs
  let next = 0
  const skip = (seq: number, toMs: number): void => {
    if (seq > next) holes.push({ area, kind: 'missing', fromMs, toMs, count: seq - next })
    next = seq + 1
    fromMs = toMs
  }
  for (const [seq, { intendedMs }] of inOrder) skip(seq, intendedMs)
  skip(planned, load.toMs)
  return holes
}

/** Checks that timestamps are ordered, a successful operation was sent, and an acked write has an identity and an epoch if the stack has epochs. */
function isSound({ sentNs, outcome, kind, epoch }: Operation, timed: ClientOperation, hasEpochs: boolean): boolean {
  const { intendedMs, startedMs = intendedMs, doneMs } = timed
  const sentMs = sentNs === null ? startedMs : timed.sentMs
  const isInOrder = intendedMs <= startedMs && startedMs <= sentMs && sentMs <= doneMs
  if (outcome !== 'ok') return isInOrder
  const isNamed = timed.id !== null || timed.type !== undefined
  return isInOrder && sentNs !== null && (kind !== 'write' || !hasEpochs || (isNamed && epoch !== null))
}

/** Indexes operations by sequence number, dropping invalid records and duplicates that contradict each other. */
function collect(
  operations: readonly Operation[],
  { originNs, stack }: DrillRecord,
  planned: number,
  load: Span,
): {
  readonly collected: ReadonlyMap<number, ClientOperation>
  readonly repeated: number
  readonly outside: number
  readonly unsound: number
} {
  const collected = new Map<number, ClientOperation>()
  const contradicted = new Set<number>()
  let [repeated, outside, unsound] = [0, 0, 0]
  for (const line of operations) {
    const operation = toClientOperation(line, originNs)
    // The client sent this operation before it learned that the load was over.
    if (line.seq >= planned && operation.intendedMs >= load.toMs) continue
    const isPlanned = line.seq >= 0 && line.seq < planned
    if (!isPlanned || operation.intendedMs < load.fromMs || operation.intendedMs >= load.toMs) outside += 1
    else if (!isSound(line, operation, stack.hasEpochs)) unsound += 1
    else {
      const before = collected.get(line.seq)
      if (before === undefined) collected.set(line.seq, operation)
      else repeated += 1
      if (before !== undefined && !isDeepStrictEqual(before, operation)) contradicted.add(line.seq)
    }
  }
  for (const seq of contradicted) collected.delete(seq)
  return { collected, repeated, outside, unsound: unsound + contradicted.size }
}

/** Without a planned count, completeness cannot be verified, so all operations of the area count as missing. */
function withoutPlan(area: Area, count: number, { fromMs, toMs }: Span): AreaAudit {
  return {
    planned: count,
    sent: null,
    collected: 0,
    missing: count,
    repeated: 0,
    outside: 0,
    late: 0,
    shed: 0,
    reason: 'the planned count is missing from the record',
    holes: [{ area, kind: 'missing', fromMs, toMs, count }],
  }
}

export function loadSpan({ load, originNs, endNs }: DrillRecord): Span {
  return spanSince(originNs, load ?? { fromNs: originNs, toNs: endNs })
}

function accountOf(area: Area, record: DrillRecord, operations: readonly Operation[]): [AreaAudit, ClientOperation[]] {
  const plan = record.load?.areas[area]
  const span = loadSpan(record)
  if (plan === undefined) return [withoutPlan(area, operations.length, span), []]
  const { planned, sent } = plan
  const { collected, repeated, outside, unsound } = collect(operations, record, planned, span)
  const inOrder = [...collected].toSorted(([left], [right]) => left - right)
  const late = inOrder.filter(([, operation]) => isLate(operation))
  const shed = inOrder.filter(([, operation]) => operation.shed === true)
  const missing = missingHoles(area, planned, inOrder, span)
  const holes = [...missing, ...spansOf(area, 'late', late), ...spansOf(area, 'shed', shed)]
  const account: AreaAudit = {
    planned,
    sent,
    collected: collected.size,
    missing: missing.reduce((sum, { count }) => sum + count, 0),
    repeated,
    outside,
    late: late.length,
    shed: shed.length,
    reason: unsound === 0 ? plan.reason : `${unsound} have inconsistent records`,
    holes,
  }
  return [account, failMissingRoutes(inOrder.map(([, operation]) => operation))]
}

/** Compares collected with planned operations for each client area that has either. */
export function auditOperations(record: DrillRecord): OperationAudit {
  const byArea = Map.groupBy(
    record.operations.filter(({ probe }) => !probe),
    ({ area }) => area,
  )
  const used = areasOf(record.runbook.topology).filter(
    (area) => byArea.has(area) || record.load?.areas[area] !== undefined,
  )
  const all = used.map((area) => [area, accountOf(area, record, byArea.get(area) ?? [])] as const)
  return {
    operations: all.flatMap(([, [, operations]]) => operations),
    probes: record.operations.filter(({ probe }) => probe).map((line) => toClientOperation(line, record.originNs)),
    areas: new Map(all.map(([area, [operation]]) => [area, operation])),
  }
}

/** Example: `not collected: 12 operations from na (client.na was restarted)`. Null if none are missing. */
export function describeMissingOperations(
  { areas: accounts }: OperationAudit,
  among: readonly CollectionGap[] | null = null,
): string | null {
  const parts = [...accounts].flatMap(([area, { missing, reason }]) => {
    const count =
      among === null
        ? missing
        : among.filter((deviation) => deviation.area === area).reduce((sum, deviation) => sum + deviation.count, 0)
    if (count === 0) return []
    return [`${formatCount(count, 'operation')} from ${area}${reason === null ? '' : ` (${reason})`}`]
  })
  return parts.length === 0 ? null : `not collected: ${parts.join(', ')}`
}

/** Describes the uncollected operations that were scheduled in `span`; null if there are none. */
export function missingIn(account: OperationAudit, span: Span, area?: Area): string | null {
  const gaps = [...account.areas.values()]
    .flatMap(({ holes }) => holes)
    .filter((gap) => gap.kind === 'missing' && (area === undefined || gap.area === area))
    .filter((gap) => overlaps(gap, span))
  return describeMissingOperations(account, gaps)
}

export function collectionOf(
  { areas: accounts }: OperationAudit,
  originNs: bigint,
): Readonly<Record<Area, AreaCollection>> {
  const at = (ms: number): string => (originNs + BigInt(Math.round(ms * 1e6))).toString()
  return Object.fromEntries(
    [...accounts].map(([area, { holes, ...rest }]) => [
      area,
      {
        ...rest,
        spans: holes.map(({ kind, fromMs, toMs, count }) => ({ kind, fromNs: at(fromMs), toNs: at(toMs), count })),
      },
    ]),
  )
}

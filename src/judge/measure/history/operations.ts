// Client operations with times in milliseconds since the drill's origin, small enough to keep nanosecond precision.
import { isNamedRequest } from '#schema/load/http-template.ts'
import { isTimeout, type Operation } from '#schema/load/operation.ts'
import type { Area } from '#schema/topology/sites.ts'
import type { FinalReads } from '#schema/record/final-reads.ts'
import { isWithin, sinceMs } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { inFlightDuring } from './in-flight.ts'

/** One client operation. Times in ms since the drill's origin. */
export interface ClientOperation extends Readonly<
  Pick<
    Operation,
    | 'request'
    | 'id'
    | 'login'
    | 'node'
    | 'epoch'
    | 'type'
    | 'value'
    | 'replaced'
    | 'stale'
    | 'region'
    | 'population'
    | 'group'
    | 'errorText'
  >
> {
  readonly area: Area
  readonly kind: 'write' | 'read'
  readonly key: string
  readonly intendedMs: number
  /** Time at which the client started the operation. Defaults to `intendedMs`. */
  readonly startedMs?: number
  /** Equals `intendedMs` if the operation was never sent. */
  readonly sentMs: number
  readonly doneMs: number
  readonly outcome: 'ok' | 'failed' | 'unknown'
  readonly status?: number | null
  /** The client dropped the operation because too many were in flight. */
  readonly shed?: boolean
  /** The reason why the operation was shed. Absent if the client backed off on purpose from an app that was down. */
  readonly shedFor?: string | undefined
}

/** A write for which the client received a success response. */
export interface AckedWrite extends ClientOperation {
  readonly outcome: 'ok'
}

export function toClientOperation(operation: Operation, originNs: bigint): ClientOperation {
  const intendedMs = sinceMs(originNs, operation.intendedNs)
  const startedMs = operation.startedNs === null ? intendedMs : sinceMs(originNs, operation.startedNs)
  return {
    area: operation.area,
    kind: operation.kind,
    request: operation.request,
    key: operation.key,
    intendedMs,
    startedMs,
    sentMs: operation.sentNs === null ? intendedMs : sinceMs(originNs, operation.sentNs),
    doneMs: sinceMs(originNs, operation.doneNs),
    outcome: operation.outcome,
    id: operation.id,
    login: operation.login,
    node: operation.node,
    epoch: operation.epoch,
    type: operation.type,
    value: operation.value,
    replaced: operation.replaced,
    stale: operation.stale,
    region: operation.region,
    population: operation.population,
    group: operation.group,
    status: operation.status,
    errorText: operation.errorText,
    shed: operation.shed,
    shedFor: operation.shed && !operation.backedOff ? (operation.reason ?? 'shed') : undefined,
  }
}

/**
 * Returns the time at which an operation completed or exceeded the latency limit, whichever came first. A failure is
 * attributed to the incident in progress at that time, so a request that was already hanging is not blamed on a later fault.
 */
export function outcomeTimeMs({ intendedMs, doneMs }: ClientOperation, p99Ms: number): number {
  return Math.min(doneMs, intendedMs + p99Ms)
}

/** Failed operations scheduled before `untilMs` whose outcome time is in [fromMs, nextMs). Excludes shed operations. */
export function failuresIn(
  operations: readonly ClientOperation[],
  { fromMs, untilMs, nextMs }: { readonly fromMs: number; readonly untilMs: number; readonly nextMs: number },
  p99Ms: number,
): readonly ClientOperation[] {
  const span = { fromMs, toMs: nextMs }
  return inFlightDuring(operations, span)
    .filter(({ outcome, shed, intendedMs }) => outcome !== 'ok' && !shed && intendedMs < untilMs)
    .filter((operation) => isWithin(outcomeTimeMs(operation, p99Ms), span))
}

export function isBadOperation({ outcome, intendedMs, doneMs }: ClientOperation, p99Ms: number): boolean {
  return outcome !== 'ok' || doneMs - intendedMs > p99Ms
}

/** Whether an operation failed without waiting. The client sheds an operation only because others are waiting. */
export function isInstantError({ outcome, shed, sentMs, doneMs }: ClientOperation): boolean {
  return outcome !== 'ok' && !shed && doneMs - sentMs < policy.instantErrorMs
}

export function hasTimedOut({ outcome, intendedMs, doneMs }: ClientOperation, timeoutMs: number): boolean {
  return outcome !== 'ok' && isTimeout(doneMs - intendedMs, timeoutMs)
}

export function isAcked<Sent extends Pick<Operation, 'kind' | 'outcome'>>(
  operation: Sent,
): operation is Sent & { readonly outcome: 'ok' } {
  return operation.kind === 'write' && operation.outcome === 'ok'
}

/** Whether a read of a key succeeded. A named request reads no key. */
export function isAnsweredRead({ kind, request, outcome }: ClientOperation): boolean {
  return kind === 'read' && !isNamedRequest(request) && outcome === 'ok'
}

/** The epoch of an acknowledgement; 0 in a stack without epochs. */
export const epochOf = ({ epoch }: Pick<AckedWrite, 'epoch'>): number => epoch ?? 0

/** Returns the acknowledged writes, sorted by completion time. */
export function ackedWrites(operations: readonly ClientOperation[]): readonly AckedWrite[] {
  return operations.filter(isAcked).toSorted((left, right) => left.doneMs - right.doneMs)
}

/**
 * The reads that missed a write which had been acknowledged before they were sent, each with that write. The load also
 * reads the keys of writes with an unknown outcome, and their absence is no failure.
 */
export function findMisses(
  operations: readonly ClientOperation[],
  acks: readonly AckedWrite[],
): ReadonlyMap<ClientOperation, AckedWrite> {
  const byName = new Map<string | null, AckedWrite>()
  // A read names the write by its key or its ID.
  for (const ack of acks) byName.set(ack.id, ack).set(ack.key, ack)
  const misses = new Map<ClientOperation, AckedWrite>()
  for (const read of operations) {
    const ack = byName.get(read.key)
    if (read.stale && ack !== undefined && ack.doneMs < read.sentMs) misses.set(read, ack)
  }
  return misses
}

/** A write's key, followed by its type and value if other writes share the key. */
export function nameOfWrite({ key, type, value }: Pick<Operation, 'key' | 'type' | 'value'>): string {
  return type === undefined ? key : `${key} ${type} ${JSON.stringify(value)}`
}

/** The name under which a write is looked up in the source of truth. */
export function identityOf(write: ClientOperation, { primary }: FinalReads): string {
  return (primary?.ids === undefined ? null : write.id) ?? nameOfWrite(write)
}

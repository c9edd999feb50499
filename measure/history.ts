// Client operations with times in milliseconds since the drill's origin, small enough to keep nanosecond precision.
import type { Operation } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'

/** One client operation. Times in ms since the drill's origin. */
export interface ClientOperation {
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
  readonly status: number | null
  /** Server-assigned ID of the entity that was written or read. Stored as `orderId` in drill files. */
  readonly writeId: string | null
  readonly region: string | null
  readonly epoch: number | null
  /** The counter's value; only for counter reads. */
  readonly total?: number | undefined
  /** The client dropped the operation because too many were in flight. */
  readonly shed?: boolean
}

/** A write for which the client received a success response. */
export interface AckedWrite extends ClientOperation {
  readonly writeId: string
  readonly epoch: number
}

/** Milliseconds from `originNs` to `atNs`; exact to the nanosecond over months. */
export function sinceMs(originNs: bigint, atNs: string | bigint): number {
  return Number(BigInt(atNs) - originNs) / 1e6
}

/** Stable sort: simultaneous events keep their order. */
export function sortByTime<Timed extends { readonly atNs: string }>(events: readonly Timed[]): readonly Timed[] {
  return events.toSorted((left, right) => {
    const apart = BigInt(left.atNs) - BigInt(right.atNs)
    return apart < 0n ? -1 : apart > 0n ? 1 : 0
  })
}

export function toClientOperation(operation: Operation, originNs: bigint): ClientOperation {
  const intendedMs = sinceMs(originNs, operation.intendedNs)
  const startedMs = operation.startedNs === null ? intendedMs : sinceMs(originNs, operation.startedNs)
  return {
    area: operation.area,
    kind: operation.kind,
    key: operation.key,
    intendedMs,
    startedMs,
    sentMs: operation.sentNs === null ? intendedMs : sinceMs(originNs, operation.sentNs),
    doneMs: sinceMs(originNs, operation.doneNs),
    outcome: operation.outcome,
    status: operation.status,
    writeId: operation.orderId,
    region: operation.region,
    epoch: operation.epoch,
    total: operation.total,
    shed: operation.shed,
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
  return operations.filter((each) => {
    const atMs = outcomeTimeMs(each, p99Ms)
    return each.outcome !== 'ok' && !each.shed && each.intendedMs < untilMs && atMs >= fromMs && atMs < nextMs
  })
}

export function isAcked(operation: ClientOperation): operation is AckedWrite {
  return (
    operation.kind === 'write' && operation.outcome === 'ok' && operation.writeId !== null && operation.epoch !== null
  )
}

/** Returns the acknowledged writes, sorted by completion time. */
export function ackedWrites(operations: readonly ClientOperation[]): readonly AckedWrite[] {
  return operations.filter(isAcked).toSorted((left, right) => left.doneMs - right.doneMs)
}

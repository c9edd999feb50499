// A workload defines the requests that clients send. load.ts handles scheduling and timeouts.
import type { Arrival } from '#runtime/arrivals.ts'
import type { Operation } from '#protocol/operation.ts'
import type { AttemptRequest } from '#runtime/attempt.ts'
import type { AttemptOutcome } from '#runtime/attempt.ts'

export interface PlannedOperation {
  readonly kind: Operation['kind']
  /** The idempotency key of a write, or the ID of the item that a read fetches. */
  readonly key: string
  /** The order to read; null for writes and for other kinds of reads. */
  readonly orderId: string | null
  readonly request: Omit<AttemptRequest, 'origin' | 'timeoutMs'>
}

export type OperationResult = Pick<Operation, 'outcome' | 'orderId' | 'region' | 'epoch' | 'total' | 'reason'>

/** One instance serves one load plan in one area. */
export interface Workload {
  /** Builds the request. It depends only on `arrival` and on earlier acknowledgements. */
  generate(arrival: Arrival, intendedNs: bigint): PlannedOperation
  /** Determines whether the operation succeeded, definitely failed or has an unknown outcome. */
  classify(described: PlannedOperation, ending: AttemptOutcome, doneNs: bigint): OperationResult
}

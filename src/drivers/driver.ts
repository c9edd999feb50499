// A driver makes one attempt at one operation on the system under test. It never retries.
import type { IncomingHttpHeaders } from 'node:http'
import type { Deliveries } from '#schema/journal/delivery.ts'
import type { BrowseReply, BrowseRequest } from '#schema/load/browse.ts'
import type { DriverProblem, WrittenKey } from '#schema/load/driver.ts'
import type { EffectFacts } from '#schema/load/effect.ts'
import type { RowCount, TableRows, TablesRequest } from '#schema/load/key-tables.ts'
import type { ControlTry, LoginRefresh, LoginRetry, LogoutList, LogoutRequest } from '#schema/load/logins.ts'
import type { Inspection, Leftovers, NewConnection, TeardownRequest } from '#schema/load/test-data.ts'
import type { ItemVersion, ReadPath } from '#schema/load/read-paths.ts'
import type { KeyTable, TrialProblem } from '#schema/load/trial.ts'
import type { Operation } from '#schema/load/operation.ts'
import type { SharedInvocation, WorkloadName } from '#schema/load/workload.ts'
import type { AttemptOutcome, AttemptRequest } from '#util/attempt.ts'
import { messageOf } from '#util/errors.ts'
import type { ResponseLog } from './http/response-log.ts'

/**
 * The value of an `add` is an integer below this limit. 3600 has many divisors, so the values can be split into ranges
 * of equal size.
 */
export const valueLimit = 3600
export const finalReadTimeoutMs = 10_000

/** The read operation of the `queue` workload. It returns the position up to which messages have been delivered. */
export const progressRead = { kind: 'read', type: 'progress', key: 'progress' } as const

type SetInvocation = Readonly<
  | { kind: 'write'; type: 'add'; key: string; value: number; seq: number }
  | { kind: 'read'; type: 'contains'; key: string; id: string | null; expected?: number }
  | { kind: 'write'; type: 'update'; key: string; id: string | null; update: string; value: number }
  | ({ kind: 'read'; type: 'shows'; path: string } & ItemVersion)
  | { kind: 'read'; type: 'request'; key: string; name: string }
  | typeof progressRead
>

export type Invocation = (SetInvocation | SharedInvocation) & {
  /** One of the stack's consistency levels, if it has any. */
  readonly consistency?: string | undefined
  /** Marks a read after the drill, which must bypass caches. */
  readonly final?: true
  readonly probe?: true | undefined
}

/** The only operation that a database driver performs if it measures availability only. */
export const availabilityCheck: Invocation = { kind: 'read', type: 'contains', key: 'check', id: null }

export const namedRequest = (name: string, key: string): Invocation => ({ kind: 'read', type: 'request', name, key })

export function isShared(invocation: Invocation): invocation is Extract<Invocation, SharedInvocation> {
  return !['add', 'update', 'contains', 'shows', 'request', 'progress'].includes(invocation.type)
}

/** `failed` guarantees that the operation had no effect. Reads have no effect, so they are never `unknown`. */
export type Result = Pick<Operation, 'outcome'> &
  Partial<
    Pick<
      Operation,
      'status' | 'errorText' | 'id' | 'login' | 'node' | 'epoch' | 'value' | 'replaced' | 'stale' | 'reason' | 'shed'
    >
  > & {
    /** The cause of a failure. Default: `unavailable`. */
    readonly cause?: DriverProblem['cause']
  }

export type Completion = Result &
  Pick<Operation, 'region' | 'population' | 'group'> & { readonly sentNs: bigint | null }

export type TimedRequest = AttemptRequest & { readonly timeoutMs: number }
/** Makes one attempt at an HTTP request. Never rejects. */
export type Transport = (request: TimedRequest) => Promise<AttemptOutcome>

export interface Driver {
  /**
   * Performs one operation, and never rejects. With traffic steering, HTTP requests use `transport` instead of the
   * driver's own connections.
   */
  invoke(invocation: Invocation, timeoutMs: number, transport?: Transport): Promise<Completion>
  /** Whether the operation log identifies a read by the ID that the server assigned, instead of by the key. */
  readonly readsById?: boolean
  /** True if the driver cannot write. */
  readonly isAvailabilityOnly?: boolean | undefined
  /** The names of an HTTP driver's requests, including `write` and `read`. */
  readonly requests?: readonly string[] | undefined
  /** For final reads: by replica name, an `invoke` that reads that replica directly. Includes unreachable replicas. */
  replicas?(): Promise<ReadonlyMap<string, Driver['invoke']>>
}

/** A stored key, with its value as text if the driver reads values. */
export type Row = readonly [key: string, value?: string]

/** Several servers accept writes, and a final read found different keys on them. */
export class ServersDiverged extends Error {
  readonly keysByServer: ReadonlyMap<string, readonly string[]>

  constructor(keysByServer: ReadonlyMap<string, readonly string[]>) {
    super(`${[...keysByServer.keys()].join(' and ')} accept writes but have different keys`)
    this.keysByServer = keysByServer
  }
}

export type StatedPath = Pick<ReadPath, 'name' | 'withinMs'>

/** A driver that a topology file selects. It also serves POST /trial and POST /final-read. */
export interface ConfiguredDriver extends Driver {
  /** The workloads that a user's code claims to implement, which POST /trial tests. */
  readonly declaredWorkloads?: readonly WorkloadName[]
  /**
   * Prepares the system. It is idempotent, and safe to run in several clients at once.
   * @throws if the system is not ready
   */
  setup?(timeoutMs: number): Promise<void>
  /** Present for the database URL of an external system. */
  readonly testData?: TestData
  /** Returns the rows of these keys, or all rows of a `verify.query`. @throws ServersDiverged, or Error if any key cannot be read */
  finalRead(writes: readonly WrittenKey[], timeoutMs: number): Promise<readonly Row[]>
  /** For the `queue` workload. */
  deliveries?(timeoutMs: number): Promise<Deliveries>
  readonly effect?: EffectReader | undefined
  readonly tables?: TableReader | undefined
  /** The `read` and the `reads` of an HTTP workload. */
  readonly paths?: readonly StatedPath[]
  readonly hasUpdate?: boolean
  /** Serves POST /browse for an HTTP workload. */
  readonly browser?: { send(request: BrowseRequest, transport?: Transport): Promise<BrowseReply> }
  /** Present for an HTTP workload. */
  readonly logins?: LoginChecker
  /** Set for a workload without a read: where its keys are found instead. */
  readonly finalSource?: 'verify' | 'tables' | undefined
  close(): void
}

/** Serves the routes of src/schema/load/logins.ts. The methods that log in reject if that fails. */
export interface LoginChecker {
  list(): LogoutList
  refresh(request: LoginRefresh, transport?: Transport): Promise<void>
  retry(request: LogoutRequest, transport?: Transport): Promise<LoginRetry>
  openControl(request: LogoutRequest, transport?: Transport): Promise<void>
  tryControl(request: LogoutRequest, transport?: Transport): Promise<ControlTry>
}

/** A request and its response, which contain secrets. */
export interface Exchange {
  /** The request's key in the workload, such as `write[1]`. */
  readonly name: string
  readonly method: string
  readonly url: string
  readonly latencyMs: number
  /** Absent if no HTTP response arrived. */
  readonly response?: Readonly<{ status: number; headers: IncomingHttpHeaders; body: string }> | undefined
  /** The path and query of the Location header. */
  readonly redirect?: string | undefined
}

interface TableReader {
  /** Makes the searches for a prefix cheaper. Await it before any key with that prefix is written. Never rejects. */
  track(prefix: string): Promise<void>
  read(request: TablesRequest): Promise<readonly TableRows[]>
  countRows(): Promise<readonly RowCount[]>
  /** Returns the tables that have all of these keys. */
  locate(writes: readonly WrittenKey[]): Promise<readonly Omit<KeyTable, 'isLate'>[]>
}

/** Reads the effects of writes. The functions reject if the source cannot be read. */
export interface EffectReader extends Pick<EffectFacts, 'withinMs' | 'isRead'> {
  /** Returns the number of effects of each write. If they are looked up with an HTTP request, the number is 0 or 1. */
  readonly count: (writes: readonly WrittenKey[]) => Promise<readonly number[]>
  /** The number of unfinished jobs; null if the workload does not count them. */
  readonly backlog: () => Promise<number | null>
}

/**
 * Inspects and deletes firedrill's data in an external database, for the routes of src/schema/load/test-data.ts. No
 * method requires that `setup` has run.
 */
export interface TestData {
  /** Only reads, and never rejects. */
  inspect(): Promise<Inspection>
  /** Only reads. @throws if the host is unreachable */
  inspectHost(host: string, key: string): Promise<NewConnection | null>
  reconnect(host: string): void
  /** Only reads. @throws unless the system has exactly one primary */
  list(): Promise<Leftovers>
  /**
   * Deletes the data of the given runs, and is idempotent. Returns a message about each object that is deliberately
   * kept.
   * @throws if a run's data may remain
   */
  teardown(request: TeardownRequest): Promise<readonly string[]>
}

export interface Observer {
  /** Without this log, no response is kept or quoted. */
  readonly responses?: ResponseLog | undefined
  /** See `trialRequest`. */
  readonly sharesLogin?: boolean | undefined
  /** Receives each token and cookie that the app issues, possibly many times. */
  readonly onSecret?: (secret: string, isOfLogin: boolean) => void
  /** Receives each request with its response. */
  readonly onExchange?: (exchange: Exchange) => void
  /** Receives the request, with its response, at which a sequence of requests failed. */
  readonly onFailure?: (exchange: Exchange) => void
}

/** An error that carries fields for the operation's result, such as `outcome: 'failed'` if the write had no effect. */
export class DriverError extends Error {
  readonly details: Partial<Result>

  constructor(message: string, details: Partial<Result>) {
    super(message)
    this.details = details
  }
}

export class TrialFailed extends DriverError {
  readonly kind: TrialProblem['kind']

  constructor(kind: TrialProblem['kind'], message: string, details: DriverError['details']) {
    super(message, details)
    this.kind = kind
  }
}

/** A statement had no effect, because firedrill's table does not exist. */
export class MissingTable extends DriverError {
  constructor(message: string) {
    super(message, { outcome: 'failed' })
  }
}

/** The search for keys failed on one of the app's tables, although the connection stayed open. */
export class UnsearchableTable extends Error {}

/** Reports any error that is not a DriverError as `unavailable`. */
export function problemOf(error: unknown): DriverProblem {
  return { cause: (error instanceof DriverError && error.details.cause) || 'unavailable', message: messageOf(error) }
}

export function readResult(isFound: boolean): Result {
  return isFound ? { outcome: 'ok' } : { outcome: 'ok', stale: true }
}

/** Maps with limited concurrency, and stops after the first batch with an error, when no call is pending. */
export async function inBatches<In, Out>(
  inputs: readonly In[],
  read: (input: In) => Promise<Out>,
  concurrency = 32,
): Promise<Out[]> {
  const results: Out[] = []
  for (let from = 0; from < inputs.length; from += concurrency) {
    const batch = inputs.slice(from, from + concurrency).map(read)
    await Promise.allSettled(batch)
    results.push(...(await Promise.all(batch)))
  }
  return results
}

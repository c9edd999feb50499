// HTTP client for the local app. docs/learn/app-contract.md defines the meaning of the app's responses.
import type { IncomingHttpHeaders } from 'node:http'
import { z } from 'zod'
import { orderReply } from '#services/shared/reference/order.ts'
import { attemptRequest, createConnectionPool, type DetailedAttemptOutcome } from '#util/attempt.ts'
import { parseJson } from '#util/parse-json.ts'
import type { AppWriteResult } from './core/gate-commands.ts'
import { ConcurrencyLimiter } from './concurrency-limiter.ts'
import { limitStandbyWrites } from './standby-capacity.ts'

/** A client's mutating HTTP request. */
export interface WriteRequest {
  readonly method: 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer | null
}

export interface ReadResponse {
  readonly status: number
  readonly type: string
  readonly body: Buffer
  /** Cache lifetime in seconds; 0 disables caching. */
  readonly maxAgeS: number
}

/**
 * At about 90 ms per commit, 12 slots sustain 130 writes/s and 40 slots 400. Each further slot makes the app open a
 * database connection, which costs as much CPU as several writes. Faster growth therefore slows a backlog down.
 */
export const writeLimits = { maxConcurrent: 40, burst: 12, growMs: 100, maxQueued: 200 }
/** Maximum queueing time, long enough to absorb a load spike or a brief link stall. */
const queueMs = 1000
const readTimeoutMs = 1000
const aliveTimeoutMs = 1500

export class RegionApp {
  readonly #origin: string
  readonly #connections = createConnectionPool()
  readonly #limiter = new ConcurrencyLimiter(writeLimits)
  readonly #rejectWrite: () => string | null

  /**
   * @param authority `app.a:8080`
   * @param standbyCapacity writes per second while the region is scaled down
   */
  constructor(authority: string, standbyCapacity?: number) {
    this.#rejectWrite = standbyCapacity === undefined ? () => null : limitStandbyWrites(standbyCapacity)
    this.#origin = `http://${authority}`
  }

  /** Returns by `deadlineMs`. The app may still complete the write afterwards. */
  async write(write: WriteRequest, deadlineMs: number): Promise<AppWriteResult> {
    const overload = this.#rejectWrite()
    if (overload !== null) return { kind: 'not-done', reason: overload }
    const refusal = await this.#limiter.enter(Math.min(queueMs, Math.ceil(deadlineMs - performance.now())))
    if (refusal !== null) return refusal
    const { promise, resolve } = Promise.withResolvers<AppWriteResult>()
    const withinMs = Math.max(1, Math.ceil(deadlineMs - performance.now()))
    const reason = `the app did not respond within ${withinMs} ms`
    const timer = setTimeout(() => resolve({ kind: 'unanswered', reason }), withinMs)
    void this.#send(write).then((served) => {
      clearTimeout(timer)
      this.#limiter.leave()
      return resolve(served)
    })
    return await promise
  }

  async #send(write: WriteRequest): Promise<AppWriteResult> {
    const { body, error, sentNs, status } = await attemptRequest(this.#connections, {
      ...write,
      origin: this.#origin,
      timeoutMs: null,
    })
    if (sentNs === null) return { kind: 'not-done', reason: `the app is unreachable: ${error}` }
    if (status === null || body === null) return { kind: 'unanswered', reason: `the app did not respond: ${error}` }
    return parseWriteResponse(status, body)
  }

  /** Rejects all queued writes so that they can be rerouted. */
  rejectQueued(reason: string): void {
    this.#limiter.rejectQueued(reason)
  }

  /** @throws Error if the app does not respond or returns a 5xx status */
  async read(path: string): Promise<ReadResponse> {
    const { bytes, error, headers, status } = await this.#get(path, readTimeoutMs)
    if (status === null || bytes === null) throw new Error(`the app did not respond: ${error}`)
    if (status >= 500) throw new Error(`the app returned an error: ${parseReason(String(bytes))}`)
    return toReadResponse(status, headers, bytes)
  }

  async isAlive(): Promise<boolean> {
    const { status } = await this.#get('/livez', aliveTimeoutMs)
    return status !== null && status < 500
  }

  #get(path: string, timeoutMs: number): Promise<DetailedAttemptOutcome> {
    return attemptRequest(this.#connections, {
      origin: this.#origin,
      method: 'GET',
      path,
      headers: {},
      body: null,
      timeoutMs,
    })
  }

  async close(): Promise<void> {
    await this.#connections.destroy()
  }
}

export function toReadResponse(status: number, headers: IncomingHttpHeaders, body: Buffer): ReadResponse {
  const maxAgeS = Number(/(?:^|[\s,])max-age=(\d+)/.exec(headers['cache-control'] ?? '')?.[1] ?? 0)
  return { status, type: headers['content-type'] ?? 'text/plain', body, maxAgeS }
}

export function parseWriteResponse(status: number, text: string): AppWriteResult {
  if (status === 503) return { kind: 'not-done', reason: parseReason(text) }
  if (status >= 400 && status < 500) return { kind: 'refused', status, error: 'refused', reason: parseReason(text) }
  if (status !== 200 && status !== 201) return { kind: 'unanswered', reason: parseReason(text) }
  const reply = orderReply.safeParse(parseJson(text))
  if (reply.success) return { kind: 'committed', status, reply: reply.data }
  const expected = 'expected JSON with id, epoch and region (docs/learn/app-contract.md, rule 3)'
  return {
    kind: 'unanswered',
    reason: `the app returned status ${status} with an invalid body: ${expected}, found ${text.slice(0, 100)}`,
  }
}

const errorBody = z.union([
  z.object({ message: z.string() }).transform(({ message }) => message),
  z.object({ reason: z.string() }).transform(({ reason }) => reason),
])

/** Returns the `message` or `reason` field of a JSON error body, or else the raw text. */
export function parseReason(text: string): string {
  const reason = errorBody.safeParse(parseJson(text))
  return (reason.success ? reason.data : text).slice(0, 300)
}

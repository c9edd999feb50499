// A client for etcd's JSON gateway (/v3): transactions, reads, leases and leadership. Keys and values are strings.
import { Agent } from 'undici'
import { z } from 'zod'
import { attemptRequest } from '#runtime/attempt.ts'

/** etcd returned an error or did not respond. A write may still have been applied. */
export class EtcdError extends Error {
  readonly endpoint: string
  constructor(endpoint: string, reason: string) {
    super(`etcd at ${endpoint}: ${reason}`)
    this.name = 'EtcdError'
    this.endpoint = endpoint
  }
}

/** No connection could be opened, so the request had no effect. */
class NotSent extends EtcdError {}

export interface KeyValue {
  readonly key: string
  readonly value: string
  /** Revision of the key's last change; text, since it is 64 bits wide. */
  readonly modRevision: string
  /** ID of the attached lease; `0` if there is none. */
  readonly leaseId: string
}

export interface Put {
  readonly key: string
  readonly value: string
  readonly leaseId?: string
}

const encode = (text: string): string => Buffer.from(text).toString('base64')
const decode = (text: string): string => Buffer.from(text, 'base64').toString()

const keyValue = z
  .object({
    key: z.string(),
    value: z.string().default(''),
    mod_revision: z.string(),
    lease: z.string().default('0'),
  })
  .transform((raw): KeyValue => ({
    key: decode(raw.key),
    value: decode(raw.value),
    modRevision: raw.mod_revision,
    leaseId: raw.lease,
  }))
const header = z.object({ revision: z.string().default('0'), member_id: z.string().default('0') })
const rangeReply = z.object({ header, kvs: z.array(keyValue).default([]) })
const txnReply = z.object({ header, succeeded: z.boolean().default(false) })
const grantReply = z.object({ ID: z.string(), TTL: z.string() })
const keepAliveReply = z.object({ result: z.object({ ID: z.string(), TTL: z.string().default('0') }) })
const statusReply = z.object({ header, leader: z.string().default('0') })
const membersReply = z.object({ members: z.array(z.object({ ID: z.string(), name: z.string().default('') })) })

/** How long a member is tried last after a failure. */
const avoidMs = 3000
/** Requests that a member can serve only if it reaches the leader. */
const throughLeader: ReadonlySet<string> = new Set([
  '/v3/kv/range',
  '/v3/kv/txn',
  '/v3/kv/deleterange',
  '/v3/lease/grant',
])
const hedgeMs = 250

export class Etcd {
  readonly #endpoints: readonly string[]
  readonly #failedAtMs = new Map<string, number>()
  /** Members whose latest leader-dependent request failed. Writes try them last. */
  readonly #cutOff = new Set<string>()
  readonly #dispatcher = new Agent({
    connect: { timeout: 1000 },
    keepAliveTimeout: 60_000,
    pipelining: 1,
    headersTimeout: 0,
    bodyTimeout: 0,
  })
  readonly #now: () => number

  /**
   * @param endpoints `etcd.a:2379`-like authorities, the local member first
   * @param now monotonic milliseconds
   */
  constructor(endpoints: readonly string[], now: () => number) {
    this.#endpoints = endpoints
    this.#now = now
  }

  async close(): Promise<void> {
    await this.#dispatcher.destroy()
  }

  /** Linearizable read of all keys with this prefix. Also queries another member if the first is slow or fails. */
  async readPrefix(prefix: string, timeoutMs: number): Promise<readonly KeyValue[]> {
    const body = { key: encode(prefix), range_end: encode(after(prefix)) }
    const reply = await this.#hedged((endpoint) => this.#post(endpoint, '/v3/kv/range', body, rangeReply, timeoutMs))
    return reply.kvs
  }

  /**
   * Compare-and-swap: applies `puts` if `key` was last changed at `revision` (`0` if it must not exist). Retries on
   * another member only if the request could not be sent.
   * @returns whether the swap succeeded, and the resulting revision
   * @throws Error if the outcome is unknown
   */
  async swap(
    key: string,
    revision: string,
    puts: readonly Put[],
    timeoutMs: number,
  ): Promise<{ readonly done: boolean; readonly revision: string }> {
    const body = {
      compare: [{ key: encode(key), target: 'MOD', result: 'EQUAL', mod_revision: revision }],
      success: puts.map((each) => ({
        request_put: { key: encode(each.key), value: encode(each.value), lease: each.leaseId ?? '0' },
      })),
    }
    const reply = await this.#once((endpoint) => this.#post(endpoint, '/v3/kv/txn', body, txnReply, timeoutMs))
    return { done: reply.succeeded, revision: reply.header.revision }
  }

  async remove(key: string, timeoutMs: number): Promise<void> {
    const body = { key: encode(key) }
    await this.#hedged((endpoint) => this.#post(endpoint, '/v3/kv/deleterange', body, z.unknown(), timeoutMs))
  }

  /** @returns the id of a new lease that lives `ttlS` seconds after its last renewal */
  async grantLease(ttlS: number, timeoutMs: number): Promise<string> {
    const reply = await this.#once((endpoint) =>
      this.#post(endpoint, '/v3/lease/grant', { TTL: String(ttlS) }, grantReply, timeoutMs),
    )
    return reply.ID
  }

  /** @returns false if the lease has expired */
  async keepLeaseAlive(leaseId: string, timeoutMs: number): Promise<boolean> {
    const reply = await this.#once((endpoint) =>
      this.#post(endpoint, '/v3/lease/keepalive', { ID: leaseId }, keepAliveReply, timeoutMs),
    )
    return Number(reply.result.TTL) > 0
  }

  async revokeLease(leaseId: string, timeoutMs: number): Promise<void> {
    await this.#once((endpoint) => this.#post(endpoint, '/v3/lease/revoke', { ID: leaseId }, z.unknown(), timeoutMs))
  }

  /** Member ids by name. */
  async members(timeoutMs: number): Promise<ReadonlyMap<string, string>> {
    const body = { linearizable: false }
    const reply = await this.#hedged((endpoint) =>
      this.#post(endpoint, '/v3/cluster/member/list', body, membersReply, timeoutMs),
    )
    return new Map(reply.members.map((each) => [each.name, each.ID]))
  }

  /** Id of the leader as the first reachable member sees it; null while there is none. */
  async leader(timeoutMs: number): Promise<string | null> {
    const reply = await this.#hedged((endpoint) =>
      this.#post(endpoint, '/v3/maintenance/status', {}, statusReply, timeoutMs),
    )
    return reply.leader === '0' ? null : reply.leader
  }

  /** Verifies with a linearizable read that this member is connected to a leader that has a quorum. @throws Error if not */
  async checkMember(endpoint: string, timeoutMs: number): Promise<void> {
    const body = { key: encode('none'), count_only: true }
    await this.#post(endpoint, '/v3/kv/range', body, z.unknown(), timeoutMs)
  }

  /** Must be sent to the current leader. etcd drops writes during the transfer, for up to one election timeout. */
  async transferLeadership(leaderEndpoint: string, memberId: string, timeoutMs: number): Promise<void> {
    const path = '/v3/maintenance/transfer-leadership'
    await this.#post(leaderEndpoint, path, { targetID: memberId }, z.unknown(), timeoutMs)
  }

  /** The members in configured order, with recently failed ones last. */
  #order(): readonly string[] {
    return this.#last(
      (endpoint) => this.#now() - (this.#failedAtMs.get(endpoint) ?? Number.NEGATIVE_INFINITY) < avoidMs,
    )
  }

  #last(unfit: (endpoint: string) => boolean): readonly string[] {
    return [...this.#endpoints.filter((each) => !unfit(each)), ...this.#endpoints.filter(unfit)]
  }

  /** Sends a request at most once. Tries the next member only if no connection could be opened. */
  async #once<Reply>(send: (endpoint: string) => Promise<Reply>): Promise<Reply> {
    let last: unknown = new EtcdError('none', 'no endpoints are configured')
    // Avoid members that were cut off. Hedged reads detect when they have recovered.
    for (const endpoint of this.#last((each) => this.#cutOff.has(each))) {
      try {
        return await send(endpoint)
      } catch (error) {
        last = error
        if (!(error instanceof NotSent)) throw error
      }
    }
    throw last
  }

  /** For idempotent requests: also tries the next member after `hedgeMs` or a failure, and returns the first success. */
  async #hedged<Reply>(send: (endpoint: string) => Promise<Reply>): Promise<Reply> {
    const attempts: Promise<Reply>[] = []
    for (const endpoint of this.#order()) {
      const latest = send(endpoint)
      attempts.push(latest)
      const isAnswered = Promise.withResolvers<boolean>()
      const timer = setTimeout(isAnswered.resolve, hedgeMs, false)
      for (const each of attempts)
        each.then(
          () => isAnswered.resolve(true),
          () => each === latest && isAnswered.resolve(false),
        )
      const isDone = await isAnswered.promise
      clearTimeout(timer)
      if (isDone) break
    }
    try {
      return await Promise.any(attempts)
    } catch (error) {
      throw error instanceof AggregateError ? error.errors[0] : error
    }
  }

  async #post<Shape extends z.ZodType>(
    endpoint: string,
    path: string,
    body: unknown,
    shape: Shape,
    timeoutMs: number,
  ): Promise<z.infer<Shape>> {
    try {
      const {
        sentNs,
        status,
        body: text,
        error,
      } = await attemptRequest(
        this.#dispatcher,
        {
          origin: `http://${endpoint}`,
          path,
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify(body),
          timeoutMs,
        },
        Number.POSITIVE_INFINITY,
      )
      if (sentNs === null && error !== 'timeout') throw new NotSent(endpoint, `cannot connect: ${error}`)
      if (text === null) throw new EtcdError(endpoint, `${path} failed: ${error}`)
      if (status !== 200) throw new EtcdError(endpoint, `${path} returned ${status}: ${text.trim()}`)
      const reply = shape.parse(JSON.parse(text))
      if (throughLeader.has(path)) {
        this.#failedAtMs.delete(endpoint)
        this.#cutOff.delete(endpoint)
      }
      return reply
    } catch (error) {
      this.#failedAtMs.set(endpoint, this.#now())
      if (throughLeader.has(path)) this.#cutOff.add(endpoint)
      throw error
    }
  }
}

/** The first key after all that begin with `prefix`. */
function after(prefix: string): string {
  const last = prefix.charCodeAt(prefix.length - 1)
  return prefix.slice(0, -1) + String.fromCharCode(last + 1)
}

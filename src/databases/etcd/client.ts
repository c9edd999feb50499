// The requests and replies of etcd's JSON gateway. The caller selects the member, and owns the connection.
import { z } from 'zod'

/** Sends one request. @returns the body of the reply @throws unless its status is 200 */
export type Post = (path: string, body: string) => Promise<string>

/** Keys are Latin-1, which preserves any bytes. Values are UTF-8. */
const encodeValue = (text: string): string => Buffer.from(text).toString('base64')
const decodeValue = (text: string): string => Buffer.from(text, 'base64').toString()

// The gateway omits fields that are zero or empty, and sends 64-bit numbers as text.
const int64 = z.string().default('0')
const header = z.object({ revision: int64, cluster_id: int64, member_id: int64, raft_term: int64 })
const keyValue = z
  .object({ key: z.string(), value: z.string().default(''), mod_revision: int64, lease: int64 })
  .transform(({ key, value, mod_revision, lease }) => ({
    key: atob(key),
    value: decodeValue(value),
    /** The revision of the key's last change. */
    modRevision: mod_revision,
    /** `0` if the key has no lease. */
    leaseId: lease,
  }))
export type KeyValue = Readonly<z.infer<typeof keyValue>>

const keyValues = z.array(keyValue).default([])
const rangeReply = z.object({ header, kvs: keyValues })
const putReply = z.object({ header, prev_kv: keyValue.optional() })
const txnReply = z.object({
  header,
  succeeded: z.boolean().default(false),
  responses: z.array(z.object({ response_range: z.object({ kvs: keyValues }).optional() })).default([]),
})
const statusReply = z.object({
  header,
  leader: int64,
  dbSize: int64,
  dbSizeQuota: z.string().optional(),
  isLearner: z.boolean().default(false),
})
const membersReply = z.object({ members: z.array(z.object({ ID: z.string(), name: z.string().optional() })) })

export interface Range {
  readonly key: string
  /** Exclusive. Default: only `key`. */
  readonly end?: string
  /** If true, the member answers from its local data, which may be stale, without consulting the leader. */
  readonly serializable?: boolean
  readonly limit?: number
  readonly keysOnly?: boolean
}

export interface Put {
  readonly key: string
  readonly value: string
  readonly leaseId?: string
}

export interface Transaction {
  /** The revision at which each key must last have changed; `0` if it must not exist. */
  readonly unchanged?: readonly Pick<KeyValue, 'key' | 'modRevision'>[]
  readonly success: readonly (Put | Range)[]
  readonly failure?: readonly Range[]
}

export interface MemberStatus {
  readonly clusterId: string
  readonly memberId: string
  /** Null while the member knows no leader. */
  readonly leaderId: string | null
  readonly isLearner: boolean
  readonly sizeBytes: number
  /** Reported since etcd 3.6. */
  readonly quotaBytes: number | undefined
}

/** All keys that start with `prefix`. */
export function withPrefix(prefix: string): Range {
  return { key: prefix, end: prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1) }
}

function encodeRange({ key, end, serializable, limit, keysOnly }: Range): object {
  return { key: btoa(key), range_end: end && btoa(end), serializable, limit, keys_only: keysOnly }
}

function encodePut({ key, value, leaseId }: Put): object {
  return { key: btoa(key), value: encodeValue(value), lease: leaseId }
}

function encodeOperation(operation: Put | Range): object {
  return 'value' in operation ? { request_put: encodePut(operation) } : { request_range: encodeRange(operation) }
}

export class EtcdClient {
  readonly #post: Post

  constructor(post: Post) {
    this.#post = post
  }

  async range(range: Range): Promise<{ readonly kvs: readonly KeyValue[]; readonly term: string }> {
    const reply = await this.#call('kv/range', encodeRange(range), rangeReply)
    return { kvs: reply.kvs, term: reply.header.raft_term }
  }

  async put(put: Put, { returnsPrevious = false } = {}) {
    const reply = await this.#call('kv/put', { ...encodePut(put), prev_kv: returnsPrevious }, putReply)
    return { previous: reply.prev_kv, term: reply.header.raft_term }
  }

  async delete(range: Range): Promise<void> {
    await this.#call('kv/deleterange', encodeRange(range), z.unknown())
  }

  /** `kvs` has the results of all reads in the branch that ran. */
  async transact({ unchanged = [], success, failure = [] }: Transaction) {
    const request = {
      compare: unchanged.map(({ key, modRevision }) => ({ key: btoa(key), target: 'MOD', mod_revision: modRevision })),
      success: success.map(encodeOperation),
      failure: failure.map(encodeOperation),
    }
    const reply = await this.#call('kv/txn', request, txnReply)
    const kvs = reply.responses.flatMap((response) => response.response_range?.kvs ?? [])
    return { succeeded: reply.succeeded, revision: reply.header.revision, kvs }
  }

  /** @returns the ID of a new lease that lives `ttlS` seconds after its last renewal */
  async grantLease(ttlS: number): Promise<string> {
    return (await this.#call('lease/grant', { TTL: String(ttlS) }, z.object({ ID: z.string() }))).ID
  }

  /** @returns false if the lease has expired */
  async keepLeaseAlive(leaseId: string): Promise<boolean> {
    const reply = await this.#call('lease/keepalive', { ID: leaseId }, z.object({ result: z.object({ TTL: int64 }) }))
    return Number(reply.result.TTL) > 0
  }

  async revokeLease(leaseId: string): Promise<void> {
    await this.#call('lease/revoke', { ID: leaseId }, z.unknown())
  }

  /** Lists the cluster's members as this member knows them. A member that has never started has no name. */
  async members(): Promise<readonly { readonly id: string; readonly name: string | undefined }[]> {
    const { members } = await this.#call('cluster/member/list', {}, membersReply)
    return members.map(({ ID, name }) => ({ id: ID, name }))
  }

  async status(): Promise<MemberStatus> {
    const reply = await this.#call('maintenance/status', {}, statusReply)
    return {
      clusterId: reply.header.cluster_id,
      memberId: reply.header.member_id,
      leaderId: reply.leader === '0' ? null : reply.leader,
      isLearner: reply.isLearner,
      sizeBytes: Number(reply.dbSize),
      quotaBytes: reply.dbSizeQuota === undefined ? undefined : Number(reply.dbSizeQuota),
    }
  }

  /** Must be sent to the leader. etcd drops writes during the transfer, for up to one election timeout. */
  async transferLeadership(memberId: string): Promise<void> {
    await this.#call('maintenance/transfer-leadership', { targetID: memberId }, z.unknown())
  }

  /** @returns the value for the header `authorization` */
  async authenticate(name: string, password: string): Promise<string> {
    return (await this.#call('auth/authenticate', { name, password }, z.object({ token: z.string().default('') })))
      .token
  }

  async #call<Shape extends z.ZodType>(path: string, request: object, shape: Shape): Promise<z.infer<Shape>> {
    return shape.parse(JSON.parse(await this.#post(`/v3/${path}`, JSON.stringify(request))))
  }
}

// Connections for `etcd:` URLs, through the JSON gateway. Keys have the prefix `firedrill/`. An item is `KEY/ID`.
import { type DatabaseHost, type DatabaseUrl, formatHost } from '#protocol/database-url.ts'
import { requiresTls } from '#protocol/tls-settings.ts'
import { createConnectionPool } from '#runtime/attempt.ts'
import { Attempt, connectTimeoutMs } from './attempt.ts'
import type { DatabaseConnection } from './database.ts'
import { DriverError, type Row } from './driver.ts'
import type { ServerStatus } from './endpoint.ts'
import type { Items } from './items.ts'
import { missingGrant, rejectedLogin } from './access-errors.ts'
import { tlsOptions } from './tls.ts'

/** The default of etcd's --max-txn-ops. */
const keysPerTransaction = 128
const maxSwapAttempts = 10

type KeyValue = Readonly<{ key: string; value?: string; mod_revision: string }>

/** The gateway omits fields that are zero or empty. */
export interface Reply {
  readonly header: Readonly<Record<'cluster_id' | 'member_id' | 'raft_term', string>>
  readonly leader?: string
  readonly token?: string
  readonly kvs?: readonly KeyValue[]
  readonly prev_kv?: KeyValue
  readonly succeeded?: true
  readonly responses?: readonly { readonly response_range: Reply }[]
}

export const encodeKey = (key: string): string => btoa(`firedrill/${key}`)
export const rowsIn = ({ kvs = [] }: Reply): Row[] =>
  kvs.map(({ key, value }) => [atob(key).slice('firedrill/'.length), atob(value ?? '')])
const numberIn = (stored?: KeyValue): number => Number(atob(stored?.value ?? ''))

function itemsOf(post: (attempt: Attempt, path: string, request: object) => Promise<Reply>, name: string): Items {
  const keyOf = (id: number): string => encodeKey(`${name}/${id}`)
  // `0` follows `/` in ASCII.
  const range = { key: encodeKey(`${name}/`), range_end: encodeKey(`${name}0`) }
  return {
    async read(attempt, serializable) {
      const { kvs = [] } = await post(attempt, 'kv/range', { ...range, serializable })
      return { items: kvs.map((each) => [Number(atob(each.key).split('/').at(-1)), numberIn(each)]) }
    },
    async put(attempt, [id, value]) {
      const { prev_kv: old } = await post(attempt, 'kv/put', { key: keyOf(id), value: btoa(`${value}`), prev_kv: true })
      return { replaced: old === undefined ? [] : [numberIn(old)] }
    },
    delete: (attempt, id) => post(attempt, 'kv/deleterange', { key: keyOf(id) }).then(() => ({})),
    async increase(attempt, amounts) {
      // A local read saves a round trip. If it is stale, the comparison fails and returns the current items.
      let { kvs } = await post(attempt, 'kv/range', { ...range, serializable: true })
      for (let count = 0; count < maxSwapAttempts; count += 1) {
        const stored = new Map(kvs?.map((each) => [each.key, each]))
        const changes = amounts.map(([id, amount]) => ({ key: keyOf(id), amount, old: stored.get(keyOf(id)) }))
        const { succeeded, responses } = await post(attempt, 'kv/txn', {
          compare: changes.map(({ key, old }) => ({ key, target: 'MOD', mod_revision: old?.mod_revision ?? '0' })),
          success: changes.map(({ key, old, amount }) => ({
            request_put: { key, value: btoa(`${numberIn(old) + amount}`) },
          })),
          failure: [{ request_range: range }],
        })
        if (succeeded) return {}
        kvs = responses![0]!.response_range.kvs
      }
      throw new DriverError(`compare-and-swap lost ${maxSwapAttempts} times; raise load.keys`, { outcome: 'failed' })
    },
  }
}

export interface EtcdConnection extends DatabaseConnection {
  readonly post: <Fields>(attempt: Attempt, path: string, request: object) => Promise<Reply & Fields>
  /** The server's Prometheus metrics. */
  metrics(attempt: Attempt): Promise<string>
}

export function statusOf({ header, leader }: Reply): ServerStatus {
  const role = leader === header.member_id ? 'primary' : 'standby'
  return { role, problem: leader === undefined ? 'no leader' : null, acceptsWrites: leader !== undefined }
}

export function connectEtcd({ user, password, tls }: DatabaseUrl, address: DatabaseHost): EtcdConnection {
  const pool = createConnectionPool(connectTimeoutMs, undefined, tlsOptions(tls, address.host))
  const headers: Record<string, string> = {}
  const common = {
    origin: `${requiresTls(tls) ? 'https' : 'http'}://${formatHost(address)}`,
    method: 'POST',
    headers,
  } as const
  let isTokenExpired = false

  async function post<Fields>(attempt: Attempt, path: string, request: object): Promise<Reply & Fields> {
    const { status, body } = await attempt.http(pool, { ...common, path: `/v3/${path}`, body: JSON.stringify(request) })
    if (status === 200) return JSON.parse(body) as Reply & Fields
    isTokenExpired ||= status === 401
    const message = /"message":\s*"([^"]*)/.exec(body)?.[1] ?? `status ${status}`
    if (message.includes('permission denied')) throw missingGrant(message, 'readwrite on the prefix firedrill/')
    throw /authentication failed|user name is empty/.test(message) ? rejectedLogin(message) : new Error(message)
  }

  async function find(keys: readonly string[], attempt: Attempt, serializable = false): Promise<Row[]> {
    if (keys.length > keysPerTransaction) {
      const parts = [keys.slice(0, keysPerTransaction), keys.slice(keysPerTransaction)]
      return (await Promise.all(parts.map((part) => find(part, attempt, serializable)))).flat()
    }
    const success = keys.map((key) => ({ request_range: { key: encodeKey(key), serializable } }))
    const { responses } = await post(attempt, 'kv/txn', { success })
    return responses!.flatMap(({ response_range: reply }) => rowsIn(reply))
  }

  return {
    post,
    metrics: async (attempt) =>
      (await attempt.http(pool, { ...common, method: 'GET', path: '/metrics', body: null })).body,
    async open() {
      if (user === '') return
      const { token = '' } = await post(new Attempt(connectTimeoutMs), 'auth/authenticate', { name: user, password })
      headers['authorization'] = token
    },
    status: (attempt) => post(attempt, 'maintenance/status', {}).then(statusOf),
    async add(key, value, attempt) {
      await post(attempt, 'kv/put', { key: encodeKey(key), value: btoa(String(value)) })
      // Any member forwards writes to the leader, so naming the member would suggest several primaries.
      return { outcome: 'ok' }
    },
    ping: (attempt) => find(['probe'], attempt).then(() => ({ outcome: 'ok' })),
    find,
    items: (key) => itemsOf(post, key),
    query: () => Promise.reject(new DriverError('verify.url cannot be an etcd URL', { cause: 'contract' })),
    isClosed: () => isTokenExpired,
    close: () => void pool.destroy(),
  }
}

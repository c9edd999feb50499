// Connections for `etcd:` URLs, through the JSON gateway. Keys have the prefix `firedrill/`. Reads are linearizable.
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import { createConnectionPool } from '#runtime/attempt.ts'
import { Attempt, connectTimeoutMs } from './attempt.ts'
import type { DatabaseConnection } from './database.ts'
import { DriverError } from './driver.ts'

/** The default of etcd's --max-txn-ops. */
const keysPerTransaction = 128

/** The gateway omits fields that are zero or empty. */
interface Reply {
  readonly header: { readonly member_id: string }
  readonly leader?: string
  readonly token?: string
  readonly responses?: readonly { readonly response_range: { readonly count?: string } }[]
}

export function connectEtcd({ user, password }: DatabaseUrl, { host, port }: DatabaseHost): DatabaseConnection {
  const pool = createConnectionPool(connectTimeoutMs)
  const headers: Record<string, string> = {}
  const common = { origin: `http://${host}:${port}`, method: 'POST', headers } as const
  const encodeKey = (key: string): string => btoa(`firedrill/${key}`)
  let isTokenExpired = false

  async function post(attempt: Attempt, path: string, request: object): Promise<Reply> {
    const { status, body } = await attempt.http(pool, { ...common, path: `/v3/${path}`, body: JSON.stringify(request) })
    if (status === 200) return JSON.parse(body) as Reply
    isTokenExpired ||= status === 401
    const message = /"message":\s*"([^"]*)/.exec(body)?.[1] ?? `status ${status}`
    const isRejected = /authentication failed|permission denied|user name is empty/.test(message)
    throw new DriverError(message, isRejected ? { outcome: 'failed', cause: 'credentials' } : {})
  }

  async function find(keys: readonly string[], attempt: Attempt): Promise<string[]> {
    if (keys.length > keysPerTransaction) {
      const parts = [keys.slice(0, keysPerTransaction), keys.slice(keysPerTransaction)]
      return (await Promise.all(parts.map((part) => find(part, attempt)))).flat()
    }
    const success = keys.map((key) => ({ request_range: { key: encodeKey(key), count_only: true } }))
    const { responses } = await post(attempt, 'kv/txn', { success })
    return keys.filter((_, index) => responses![index]!.response_range.count === '1')
  }

  return {
    async open() {
      if (user === '') return
      const { token = '' } = await post(new Attempt(connectTimeoutMs), 'auth/authenticate', { name: user, password })
      headers['authorization'] = token
    },
    async status(attempt) {
      const { header, leader } = await post(attempt, 'maintenance/status', {})
      const role = leader === header.member_id ? 'primary' : 'standby'
      return { role, problem: leader === undefined ? 'no leader' : null, acceptsWrites: leader !== undefined }
    },
    async add(key, value, attempt) {
      await post(attempt, 'kv/put', { key: encodeKey(key), value: btoa(String(value)) })
      // Any member forwards writes to the leader, so naming the member would suggest several primaries.
      return { outcome: 'ok' }
    },
    find,
    query: () => Promise.reject(new DriverError('verify.url must be a Postgres or Redis URL', { cause: 'contract' })),
    isClosed: () => isTokenExpired,
    close: () => void pool.destroy(),
  }
}

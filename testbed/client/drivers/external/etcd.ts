// An external etcd cluster. Every write adds a revision, and a member that reaches its quota makes the whole cluster
// read-only, so writes pause well before that.
import type { DatabaseUrl } from '#protocol/database-url.ts'
import type { Attempt } from '../attempt.ts'
import type { Result } from '../driver.ts'
import { connectEtcd, encodeKey, rowsIn, statusOf } from '../etcd.ts'
import {
  type Connect,
  type ExternalStatus,
  listOrderedRuns,
  notVisible,
  type RunSettings,
  Unsafe,
} from './connection.ts'

/** In bytes. */
interface Usage {
  readonly initial: number
  size: number
  quota: number
}

/** The default of --quota-backend-bytes. */
const defaultQuota = 2 * 2 ** 30
const maxQuotaRatio = 0.9
/** A member applies nothing else during a deletion. */
const keysPerDelete = 1000

const metricIn = (text: string, name: string): number | undefined => {
  const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]
  return value === undefined ? undefined : Number(value)
}
const formatMiB = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`

export function externalEtcd(url: DatabaseUrl, { run }: RunSettings): Connect {
  /** By member ID. */
  const usages = new Map<string, Usage>()

  function requireFreeSpace(): void {
    for (const { initial, size, quota } of usages.values())
      // Deleting the keys takes as much space again, for their tombstones.
      if (size + Math.max(0, size - initial) > maxQuotaRatio * quota)
        throw new Unsafe(
          `a member uses ${formatMiB(size)} of its quota of ${formatMiB(quota)}, so more writes could make the cluster read-only; compact and defragment it, or use the read-only mode`,
        )
  }

  return (address) => {
    const link = connectEtcd(url, address)
    const { post } = link
    let serverId = ''

    async function status(attempt: Attempt): Promise<ExternalStatus> {
      const reply = await post<{ dbSize: string; dbSizeQuota?: string; isLearner?: true }>(
        attempt,
        'maintenance/status',
        {},
      )
      serverId = reply.header.member_id
      const size = Number(reply.dbSize)
      const usage = usages.get(serverId) ?? { initial: size, size, quota: Number(reply.dbSizeQuota ?? defaultQuota) }
      usages.set(serverId, { ...usage, size })
      const common = statusOf(reply)
      const cluster = { name: `etcd cluster ${BigInt(reply.header.cluster_id).toString(16)}` }
      return { ...common, acceptsWrites: common.acceptsWrites && reply.isLearner !== true, serverId, cluster }
    }

    /** Any member forwards writes to the leader, so only a new term shows an election. */
    async function acknowledge(attempt: Attempt, path: string, request: object): Promise<Result> {
      const { header } = await post(attempt, path, request)
      return { outcome: 'ok', node: `the leader of term ${header.raft_term}` }
    }

    /** `;` follows `:` in ASCII. */
    const rangeOf = (name: string) => ({ key: encodeKey(`${name}:`), range_end: encodeKey(`${name};`) })
    async function firstKeys(attempt: Attempt, range: object, limit: number): Promise<string[]> {
      return rowsIn(await post(attempt, 'kv/range', { ...range, limit, keys_only: true })).map(([key]) => key)
    }

    return {
      ...link,
      status,
      async describe(attempt) {
        const metrics = await link.metrics(attempt)
        const usage = usages.get(serverId)!
        usage.quota = metricIn(metrics, 'etcd_server_quota_backend_bytes') ?? usage.quota
        const watchers = metricIn(metrics, 'etcd_debugging_mvcc_watcher_total')
        const { members } = await post<{ members: { ID: string; name?: string }[] }>(
          attempt,
          'cluster/member/list',
          {},
        ).catch(() => ({ members: [{ ID: '', name: notVisible }] }))
        return {
          replicas: members.filter(({ ID }) => ID !== serverId).map(({ ID, name = ID }) => name),
          consumers: watchers === 0 ? [] : [watchers === undefined ? notVisible : `${watchers} watchers`],
        }
      },
      async plan(attempt) {
        requireFreeSpace()
        await firstKeys(attempt, rangeOf(run), 1)
        const quota = Math.min(...[...usages.values()].map((usage) => usage.quota))
        return {
          creates: [],
          writes: `the keys firedrill/${run}:*`,
          cleanup: 'At the end, it deletes those keys.',
          effects: [
            'Watchers of the whole keyspace, such as a mirror, receive the keys.',
            `Each write adds a revision, and takes about 400 bytes until the next compaction. Writes pause before a member reaches ${100 * maxQuotaRatio}% of a quota of ${formatMiB(quota)}.`,
          ],
        }
      },
      /** Changes nothing, and tests the privilege of the cleanup. */
      setup: async (attempt) => void (await post(attempt, 'kv/deleterange', { key: encodeKey(`${run}:`) })),
      ping: (attempt) => acknowledge(attempt, 'kv/range', { key: encodeKey('probe') }),
      add: (key, value, attempt) => acknowledge(attempt, 'kv/put', { key: encodeKey(key), value: btoa(String(value)) }),
      guardWrite(_key, send) {
        requireFreeSpace()
        return send()
      },
      async list(attempt) {
        const firstKeyFrom = async (start: string) =>
          (await firstKeys(attempt, { key: encodeKey(start), range_end: encodeKey('~') }, 1))[0]
        return { runs: await listOrderedRuns(firstKeyFrom), tables: [] }
      },
      async deleteRun(attempt, name) {
        const range = rangeOf(name)
        for (;;) {
          const next = (await firstKeys(attempt, range, keysPerDelete + 1))[keysPerDelete]
          await post(attempt, 'kv/deleterange', next === undefined ? range : { ...range, range_end: encodeKey(next) })
          if (next === undefined) return
        }
      },
    }
  }
}

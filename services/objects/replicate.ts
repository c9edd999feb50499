// Replicates another region's store. Backups are copied in log order.
import { buffer } from 'node:stream/consumers'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { request } from 'undici'
import { attachmentBucket } from '#services/shared/reference/attachments.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { call, createKeepAlivePool } from '#util/http.ts'
import type { Log } from '#util/log.ts'
import { messageOf } from '#util/errors.ts'
import { type Change, changesReply, maxChanges } from './changes.ts'
import type { Content, ObjectStore } from './store.ts'

/** Time after which the source returns an empty page. */
export const longPollMs = 1000
/** Generous, because a download that times out on a busy machine restarts from the beginning. */
const idleTimeoutMs = 15_000
const pollWithinMs = longPollMs + 4000
const retryDelayMs = 500
/** Small objects are prefetched concurrently to avoid one round trip each. */
const prefetch = { count: 16, bytes: 256 * 1024 }

export interface ReplicationSource {
  /** For example `objects.b`. */
  readonly host: string
  readonly token: string
  readonly bucket: string
  /** The destination region. */
  readonly region: Region
}

const dispatcher = createKeepAlivePool(prefetch.count)

async function fetchVersion({ host, bucket, token }: ReplicationSource, { key, md5 }: Change): Promise<Content | null> {
  const headers = { authorization: `Bearer ${token}` }
  const { statusCode, body } = await request(`http://${host}:${ports.control}/${bucket}/version`, {
    dispatcher,
    headers,
    query: { key, md5 },
    headersTimeout: idleTimeoutMs,
    bodyTimeout: idleTimeoutMs,
  })
  if (statusCode === 200) return body
  const text = await body.text()
  if (statusCode === 404) return null
  throw new Error(`failed to fetch ${key} from ${host}: status ${statusCode}: ${text}`)
}

async function copyAll(source: ReplicationSource, store: ObjectStore, changes: readonly Change[]): Promise<void> {
  const copy = (change: Change, fetched: Promise<Content | null> | null): Promise<void> =>
    store.copy(change, async () => (await fetched) ?? fetchVersion(source, change))
  for (let first = 0; first < changes.length; first += prefetch.count) {
    const some = changes.slice(first, first + prefetch.count).filter((change) => store.changes.isNewer(change))
    if (source.bucket === attachmentBucket) {
      // Attachments are independent, so order does not matter. No prefetch: another region may be supplying the same one.
      await settleAllOrThrow(some.map((change) => copy(change, null)))
      continue
    }
    // A failed prefetch is retried in order, so that earlier objects are still copied.
    const small = some.map((change) =>
      change.md5 === null || change.bytes > prefetch.bytes
        ? null
        : fetchVersion(source, change)
            .then<Content | null>((content) => (content instanceof Readable ? buffer(content) : content))
            .catch(() => null),
    )
    for (const [index, change] of some.entries()) await copy(change, small[index] ?? null)
  }
}

/** Runs forever. After either side restarts, it rereads the log from the start and fetches the missing versions. */
export async function replicate(
  source: ReplicationSource,
  store: ObjectStore,
  log: Log,
  caughtUp: () => void,
): Promise<never> {
  let cursor = { run: '', from: 0 }
  let lastError = ''
  const authority = `${source.host}:${ports.control}`
  for (;;) {
    try {
      const path = `/${source.bucket}/changes?region=${source.region}&run=${cursor.run}&from=${cursor.from}`
      const poll = { ...source, authority, method: 'GET', path, reply: changesReply, timeoutMs: pollWithinMs } as const
      const { run, from, changes } = await call(poll)
      await copyAll(source, store, changes)
      cursor = { run, from: from + changes.length }
      if (changes.length < maxChanges) caughtUp()
      lastError = ''
    } catch (error) {
      if (messageOf(error) !== lastError) log.warn({ reason: messageOf(error) }, 'replication failed; retrying')
      lastError = messageOf(error)
      await sleep(retryDelayMs)
    }
  }
}

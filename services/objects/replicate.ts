// Replicates another region's store. Backups are copied in log order, so the replica is always a prefix of the source.
import { buffer } from 'node:stream/consumers'
import type { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { request } from 'undici'
import { attachmentBucket } from '#protocol/reference/attachments.ts'
import type { Region } from '#protocol/sites.ts'
import { settleAllOrThrow } from '#runtime/all-done.ts'
import { call, createKeepAlivePool } from '#runtime/http.ts'
import type { Log } from '#runtime/log.ts'
import { messageOf } from '#runtime/message-of.ts'
import { type Change, changesReply, maxChanges } from './changes.ts'
import type { ObjectStore } from './store.ts'

/** Time after which the source returns an empty page. */
export const longPollMs = 1000
/** Generous, because a download that times out on a busy machine restarts from the beginning. */
const idleTimeoutMs = 15_000
const pollWithinMs = longPollMs + 4000
const retryDelayMs = 500
/** Retry interval for corrupt objects, which may be repaired at the source. */
const damagedEveryMs = 10_000
/** Small objects are prefetched concurrently to avoid one round trip each. */
const prefetch = { count: 16, bytes: 256 * 1024 }

export interface ReplicationSource {
  /** `host:port` of the source's control API. */
  readonly authority: string
  readonly token: string
  readonly bucket: string
  /** The destination region. */
  readonly region: Region
}

const dispatcher = createKeepAlivePool(prefetch.count)

async function fetchVersion(
  { authority, bucket, token }: ReplicationSource,
  { key, versionId }: Change,
): Promise<Readable> {
  const headers = { authorization: `Bearer ${token}` }
  const { statusCode, body } = await request(`http://${authority}/${bucket}/version`, {
    dispatcher,
    headers,
    query: { key, versionId },
    headersTimeout: idleTimeoutMs,
    bodyTimeout: idleTimeoutMs,
  })
  if (statusCode === 200) return body
  throw new Error(`failed to fetch ${key} from ${authority}: status ${statusCode}: ${await body.text()}`)
}

/** @returns the versions that failed checksum verification */
async function copyAll(
  source: ReplicationSource,
  store: ObjectStore,
  changes: readonly Change[],
): Promise<readonly Change[]> {
  const damaged: Change[] = []
  const copy = (each: Change, fetched: Promise<Buffer | null> | null): Promise<void> =>
    store
      .copy(each, async () => (await fetched) ?? fetchVersion(source, each))
      .catch((error: Error) => {
        if (error.name !== 'BadDigest') throw error
        damaged.push(each)
      })
  for (let first = 0; first < changes.length; first += prefetch.count) {
    const some = changes.slice(first, first + prefetch.count).filter((each) => store.changes.wants(each))
    if (source.bucket === attachmentBucket) {
      // Attachments are independent, so order does not matter. No prefetch: another region may be supplying the same one.
      await settleAllOrThrow(some.map((each) => copy(each, null)))
      continue
    }
    // A failed prefetch is retried in order, so that earlier objects are still copied.
    const small = some.map((each) =>
      each.etag === null || each.bytes > prefetch.bytes
        ? null
        : fetchVersion(source, each)
            .then(buffer)
            .catch(() => null),
    )
    for (const [index, each] of some.entries()) await copy(each, small[index] ?? null)
  }
  return damaged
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
  let damaged: Change[] = []
  let damagedAgainMs = 0
  for (;;) {
    try {
      const path = `/${source.bucket}/changes?region=${source.region}&run=${cursor.run}&from=${cursor.from}`
      const poll = { ...source, method: 'GET', path, reply: changesReply, timeoutMs: pollWithinMs } as const
      const { run, from, changes } = await call(poll)
      const left = await copyAll(source, store, changes)
      for (const { key } of left) log.warn({ key }, 'skipping a corrupt object; another region may have an intact copy')
      damaged.push(...left)
      cursor = { run, from: from + changes.length }
      if (changes.length < maxChanges) caughtUp()
      if (performance.now() >= damagedAgainMs) {
        damaged = [...(await copyAll(source, store, damaged))]
        damagedAgainMs = performance.now() + damagedEveryMs
      }
      lastError = ''
    } catch (error) {
      if (messageOf(error) !== lastError) log.warn({ reason: messageOf(error) }, 'replication failed; retrying')
      lastError = messageOf(error)
      await sleep(retryDelayMs)
    }
  }
}

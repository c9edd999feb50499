// Copies every version of another region's store. Backups go in the order of its log, so what is here is a beginning of what was there.
import { buffer } from 'node:stream/consumers'
import type { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { request } from 'undici'
import { attachmentBucket } from '#protocol/attachments.ts'
import type { Region } from '#protocol/sites.ts'
import { allDone } from '#runtime/all-done.ts'
import { call, keptConnections } from '#runtime/http.ts'
import type { Log } from '#runtime/log.ts'
import { messageOf } from '#runtime/message-of.ts'
import { type Change, changesReply, mostChanges } from './changes.ts'
import type { Store } from './store.ts'

/** The source answers after so long that it has nothing. */
export const longPollMs = 1000
/** Long, for a busy machine: what is given up is fetched again from its beginning. */
const silentMs = 15_000
const pollWithinMs = longPollMs + 4000
const againAfterMs = 500
/** An object that is damaged at the source may be mended there. */
const damagedEveryMs = 10_000
/** Small ones are fetched side by side: one after another, each would cost a round trip. */
const ahead = { count: 16, bytes: 256 * 1024 }

export interface Source {
  /** Of its control listener. */
  readonly authority: string
  readonly token: string
  readonly bucket: string
  /** Who copies. */
  readonly region: Region
}

const dispatcher = keptConnections(ahead.count)

async function fetchVersion({ authority, bucket, token }: Source, { key, versionId }: Change): Promise<Readable> {
  const headers = { authorization: `Bearer ${token}` }
  const { statusCode, body } = await request(`http://${authority}/${bucket}/version`, {
    dispatcher,
    headers,
    query: { key, versionId },
    headersTimeout: silentMs,
    bodyTimeout: silentMs,
  })
  if (statusCode === 200) return body
  throw new Error(`expected ${key} of ${authority}, saw status ${statusCode}: ${await body.text()}`)
}

/** @returns those that are not what their checksum says */
async function copyAll(source: Source, store: Store, changes: readonly Change[]): Promise<readonly Change[]> {
  const damaged: Change[] = []
  const copy = (each: Change, fetched: Promise<Buffer | null> | null): Promise<void> =>
    store
      .copy(each, async () => (await fetched) ?? fetchVersion(source, each))
      .catch((error: Error) => {
        if (error.name !== 'BadDigest') throw error
        damaged.push(each)
      })
  for (let first = 0; first < changes.length; first += ahead.count) {
    const some = changes.slice(first, first + ahead.count).filter((each) => store.changes.wants(each))
    if (source.bucket === attachmentBucket) {
      // None needs another one. And one that is being copied from another region is waited for, not fetched twice.
      await allDone(some.map((each) => copy(each, null)))
      continue
    }
    // One that fails is fetched again in its turn, so those before it are kept.
    const small = some.map((each) =>
      each.etag === null || each.bytes > ahead.bytes
        ? null
        : fetchVersion(source, each)
            .then(buffer)
            .catch(() => null),
    )
    for (const [index, each] of some.entries()) await copy(each, small[index] ?? null)
  }
  return damaged
}

/** For as long as the process lives. After a restart of either side it reads the log from its beginning, and fetches what it lacks. */
export async function replicate(source: Source, store: Store, log: Log, caughtUp: () => void): Promise<never> {
  let place = { run: '', from: 0 }
  let told = ''
  let damaged: Change[] = []
  let damagedAgainMs = 0
  for (;;) {
    try {
      const path = `/${source.bucket}/changes?region=${source.region}&run=${place.run}&from=${place.from}`
      const asked = { ...source, method: 'GET', path, reply: changesReply, timeoutMs: pollWithinMs } as const
      const { run, from, changes } = await call(asked)
      const left = await copyAll(source, store, changes)
      for (const { key } of left) log.warn({ key }, 'a damaged object is not copied: another region may have it whole')
      damaged.push(...left)
      place = { run, from: from + changes.length }
      if (changes.length < mostChanges) caughtUp()
      if (performance.now() >= damagedAgainMs) {
        damaged = [...(await copyAll(source, store, damaged))]
        damagedAgainMs = performance.now() + damagedEveryMs
      }
      told = ''
    } catch (error) {
      if (messageOf(error) !== told) log.warn({ reason: messageOf(error) }, 'replication waits')
      told = messageOf(error)
      await sleep(againAfterMs)
    }
  }
}

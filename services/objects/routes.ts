// The control calls of an object store, in the shapes of protocol/backups.ts, protocol/attachments.ts and changes.ts.
import { randomUUID } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { findRequest } from '#protocol/attachments.ts'
import { backupsQuery, type StoreStatus, undeleteRequest } from '#protocol/backups.ts'
import { tableOf } from '#protocol/layout.ts'
import { type Region, regionName } from '#protocol/sites.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import type { Log } from '#runtime/log.ts'
import { expectShape, expectSite, Malformed } from '#runtime/malformed.ts'
import type { Attachments } from './attachments.ts'
import type { Backups } from './backups.ts'
import { change, type Change, mostChanges } from './changes.ts'
import { longPollMs } from './replicate.ts'
import type { Store } from './store.ts'

const changesQuery = z.object({ region: regionName, run: z.string(), from: z.coerce.number().int().nonnegative() })

/** A bucket, and the regions whose whole log of it has been copied. */
export interface Bucket {
  readonly store: Store
  readonly caughtUpWith: Set<Region>
}

export interface RouteOptions {
  readonly token: string
  readonly others: readonly Region[]
  readonly certificate: string
  readonly isFull: () => boolean
  readonly buckets: ReadonlyMap<string, Bucket>
  /** The bucket of the backups, and what is in it. */
  readonly store: Store
  readonly backups: Backups
  /** By data set. */
  readonly attachments: ReadonlyMap<string, Attachments>
  readonly log: Log
}

function addBucket(
  server: FastifyInstance,
  name: string,
  bucket: Bucket,
  { certificate, isFull, others }: RouteOptions,
): void {
  const { store, caughtUpWith } = bucket
  const { changes } = store
  const run = randomUUID()
  /** A region asks for what comes next only once it has all that is before. */
  const copied = new Map<Region, number>()

  server.get(`/${name}/changes`, async (incoming) => {
    const asked = expectShape(changesQuery, incoming.query)
    expectSite(others, 'region', asked.region)
    const from = asked.run === run ? asked.from : 0
    copied.set(asked.region, from)
    // What was copied to here the other has usually copied too: it is told at the end of the wait, unless there is much of it.
    const isUrgent = (news: readonly Change[]): boolean =>
      news.length === mostChanges || news.some(({ stamp, versionId }) => stamp === versionId)
    await store.waiting.until(() => isUrgent(changes.from(from, mostChanges)), longPollMs)
    return { run, from, changes: changes.from(from, mostChanges) }
  })
  server.get(`/${name}/version`, async (incoming) =>
    store.read(expectShape(change.pick({ key: true, versionId: true }), incoming.query)),
  )
  server.get(`/${name}/store`, (): StoreStatus => {
    const behindMs = tableOf(others, (region) => changes.ageMs(copied.get(region) ?? 0))
    return { certificate, ...changes.totals, behindMs, caughtUpWith: [...caughtUpWith], isFull: isFull() }
  })
}

export function createRoutes(options: RouteOptions): FastifyInstance {
  const { token, buckets, store, backups, attachments, log } = options
  const server = createControlListener(token, { failed: (error) => log.error({ err: error }, 'a call failed') })
  for (const [name, bucket] of buckets) addBucket(server, name, bucket, options)

  server.post('/attachments/find', ({ body }) => {
    const { dataSet, wanted } = expectShape(findRequest, body)
    const own = attachments.get(dataSet)
    if (own === undefined) throw new Malformed(`field dataSet: expected one with attachments, saw ${dataSet}`)
    return own.find(wanted)
  })
  server.get('/backups', async (incoming) => {
    const { dataSet, epoch } = expectShape(backupsQuery, incoming.query)
    return backups.list(dataSet, epoch)
  })
  server.post('/verify', async (incoming) => {
    const { dataSet, epoch } = expectShape(backupsQuery, incoming.query)
    return backups.verify(dataSet, epoch)
  })
  server.post('/delete-all', () => store.deleteAll().then(() => ({})))
  server.get('/deleted', ({ query }) => store.countDeleted(expectShape(undeleteRequest, query).since))
  server.post('/undelete', ({ body }) => store.undelete(expectShape(undeleteRequest, body).since).then(() => ({})))
  return server
}

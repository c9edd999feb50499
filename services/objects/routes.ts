// The object store's control API. Its schemas are in services/shared/reference/backups.ts, services/shared/reference/attachments.ts and changes.ts.
import { randomUUID } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { findAttachmentsRequest } from '#services/shared/reference/attachments.ts'
import type { StoreStatus } from '#services/shared/reference/backups.ts'
import { mapSites } from '#schema/topology/layout.ts'
import { type Region, regionName } from '#schema/topology/sites.ts'
import { createControlListener } from '#util/control-listener.ts'
import type { Log } from '#util/log.ts'
import { expectShape, expectSite, MalformedRequest } from '#util/malformed.ts'
import type { Attachments } from './attachments.ts'
import { change, type Change, maxChanges } from './changes.ts'
import { longPollMs } from './replicate.ts'
import type { ObjectStore } from './store.ts'

const versionQuery = change.pick({ key: true, md5: true })
const changesQuery = z.object({ region: regionName, run: z.string(), from: z.coerce.number().int().nonnegative() })

/** A bucket, and the regions from which it has been fully replicated at least once. */
export interface Bucket {
  readonly store: ObjectStore
  readonly caughtUpWith: Set<Region>
}

export interface RouteOptions {
  readonly token: string
  readonly others: readonly Region[]
  readonly certificate: string
  readonly isFull: () => boolean
  readonly gatewayMs: () => number
  readonly buckets: ReadonlyMap<string, Bucket>
  /** The attachments, by data set. */
  readonly attachments: ReadonlyMap<string, Attachments>
  readonly log: Log
}

function addBucket(
  server: FastifyInstance,
  name: string,
  bucket: Bucket,
  { certificate, isFull, gatewayMs, others }: RouteOptions,
): void {
  const { store, caughtUpWith } = bucket
  const { changes } = store
  const run = randomUUID()
  /** Log position that each region has replicated, inferred from its latest request. */
  const copied = new Map<Region, number>()

  server.get(`/${name}/changes`, async (incoming) => {
    const query = expectShape(changesQuery, incoming.query)
    expectSite(others, 'region', query.region)
    const from = query.run === run ? query.from : 0
    copied.set(query.region, from)
    // Respond early only for local writes or a full page. The caller usually has replicated versions already.
    const isUrgent = (news: readonly Change[]): boolean =>
      news.length === maxChanges || news.some(({ stamp, versionId }) => stamp.endsWith(versionId))
    await store.waiting.until(() => isUrgent(changes.from(from, maxChanges)), longPollMs)
    return { run, from, changes: changes.from(from, maxChanges) }
  })
  server.get(`/${name}/version`, async ({ query }, reply) => {
    const content = await store.read(expectShape(versionQuery, query))
    return content ?? reply.code(404).send()
  })
  server.get(`/${name}/store`, (): StoreStatus => {
    const behindMs = mapSites(others, (region) => changes.ageMs(copied.get(region) ?? 0))
    return {
      certificate,
      ...changes.totals,
      behindMs,
      caughtUpWith: [...caughtUpWith],
      isFull: isFull(),
      gatewayMs: gatewayMs(),
    }
  })
}

export function createRoutes(options: RouteOptions): FastifyInstance {
  const { token, buckets, attachments, log } = options
  const server = createControlListener(token, { onError: (error) => log.error({ err: error }, 'a call failed') })
  for (const [name, bucket] of buckets) addBucket(server, name, bucket, options)

  server.post('/attachments/find', ({ body }) => {
    const { dataSet, wanted } = expectShape(findAttachmentsRequest, body)
    const own = attachments.get(dataSet)
    if (own === undefined)
      throw new MalformedRequest(`field dataSet: expected a data set with attachments, found ${dataSet}`)
    return own.find(wanted)
  })
  return server
}

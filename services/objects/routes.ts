// The control calls of an object store, in the shapes of protocol/backups.ts and changes.ts.
import { randomUUID } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { backupsQuery, type StoreStatus, undeleteRequest } from '#protocol/backups.ts'
import { tableOf } from '#protocol/layout.ts'
import { type Region, regionName } from '#protocol/sites.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import type { Log } from '#runtime/log.ts'
import { expectShape, expectSite } from '#runtime/malformed.ts'
import type { Backups } from './backups.ts'
import { change, mostChanges } from './changes.ts'
import { longPollMs } from './replicate.ts'
import type { Store } from './store.ts'

const changesQuery = z.object({ region: regionName, run: z.string(), from: z.coerce.number().int().nonnegative() })

export interface RouteOptions {
  readonly token: string
  readonly others: readonly Region[]
  readonly caughtUpWith: ReadonlySet<Region>
  readonly certificate: string
  readonly store: Store
  readonly backups: Backups
  readonly log: Log
}

export function createRoutes(options: RouteOptions): FastifyInstance {
  const { token, others, caughtUpWith, certificate, store, backups, log } = options
  const server = createControlListener(token, { failed: (error) => log.error({ err: error }, 'a call failed') })
  const { changes } = store
  const run = randomUUID()
  /** A region asks for what comes next only once it has all that is before. */
  const copied = new Map<Region, number>()

  server.get('/changes', async (incoming) => {
    const asked = expectShape(changesQuery, incoming.query)
    expectSite(others, 'region', asked.region)
    const from = asked.run === run ? asked.from : 0
    copied.set(asked.region, from)
    await store.waiting.until(() => changes.totals.versions > from, longPollMs)
    return { run, from, changes: changes.from(from, mostChanges) }
  })
  server.get('/version', async (incoming) =>
    store.read(expectShape(change.pick({ key: true, versionId: true }), incoming.query)),
  )
  server.get('/store', (): StoreStatus => {
    const behindMs = tableOf(others, (region) => changes.ageMs(copied.get(region) ?? 0))
    return { certificate, ...changes.totals, behindMs, caughtUpWith: [...caughtUpWith] }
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

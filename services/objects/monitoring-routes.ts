// The routes that report the recovery windows of this store and of the others.
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { recoveryWindow, type RecoveryWindow, type RecoveryWindows } from '#services/shared/reference/recovery.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import { monotonicMs } from '#util/clock.ts'
import { call } from '#util/http.ts'
import { expectShape } from '#util/malformed.ts'
import { RemoteWindow } from './windows.ts'

interface MonitoringOptions {
  readonly region: Region
  readonly others: readonly Region[]
  readonly token: string
  readonly dataSets: readonly string[]
  readonly windowOf: (dataSet: string) => Promise<RecoveryWindow>
}

export function addMonitoringRoutes(server: FastifyInstance, options: MonitoringOptions): void {
  const { region, others, token, dataSets, windowOf } = options
  const dataSetQuery = z.object({ dataSet: z.enum(dataSets) })
  const request = { method: 'GET', token, reply: recoveryWindow, timeoutMs: 3000 } as const
  const remoteWindow = (dataSet: string, other: Region): RemoteWindow => {
    const target = { authority: `objects.${other}:${ports.control}`, path: `/window?dataSet=${dataSet}` }
    return new RemoteWindow(other, () => call({ ...request, ...target }), monotonicMs)
  }
  const remotes = new Map(dataSets.map((name) => [name, others.map((other) => remoteWindow(name, other))]))

  server.get('/window', ({ query }) => windowOf(expectShape(dataSetQuery, query).dataSet))
  server.get('/windows', async ({ query }): Promise<RecoveryWindows> => {
    const { dataSet } = expectShape(dataSetQuery, query)
    const own = { ...(await windowOf(dataSet)), region, ageMs: 0 }
    return [own, ...(remotes.get(dataSet) ?? []).flatMap((remote) => remote.read())]
  })
}

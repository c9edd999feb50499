// The reference stack has one load client per data set, all in one process.
import { portsOf } from '#protocol/reference/data-set.ts'
import type { Area } from '#protocol/sites.ts'
import { attemptRequest, createConnectionPool } from '#runtime/attempt.ts'
import { loadWorldConfig } from '#runtime/config.ts'
import type { ClientSetup } from '../../client-setup.ts'
import { createLocator } from './locate.ts'
import { createOrdersDriver } from './orders.ts'

export function ordersClients(area: Area): readonly ClientSetup[] {
  const { dataSets, steering, attachments } = loadWorldConfig()
  const attempt = attemptRequest.bind(null, createConnectionPool())
  return dataSets.map((dataSet) => ({
    port: portsOf(dataSet).control,
    dataSet: dataSet.name,
    // Each plan starts with an empty DNS cache.
    prepare: async () =>
      createOrdersDriver({ area, attachments, attempt, locate: await createLocator(steering, area, dataSet) }),
  }))
}

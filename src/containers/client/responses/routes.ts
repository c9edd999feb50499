// Serves the routes of src/schema/load/responses.ts.
import type { FastifyInstance } from 'fastify'
import type { DriverSettings, WrittenKey } from '#schema/load/driver.ts'
import { adoptRequest, sampleRequest, withConditions } from '#schema/load/responses.ts'
import { expectShape } from '#util/malformed.ts'
import { type ConfiguredDriver, finalReadTimeoutMs } from '../drivers/driver.ts'
import type { ResponseLog } from './response-log.ts'

interface Workload {
  readonly current: () => { readonly settings: DriverSettings; readonly driver: ConfiguredDriver }
  readonly replace: (settings: DriverSettings) => Promise<unknown>
}

export function addResponseRoutes(control: FastifyInstance, responses: ResponseLog, workload: Workload): void {
  control.post('/responses/sample', async ({ body }) => {
    const { settings, driver } = workload.current()
    const findStored = async (writes: readonly WrittenKey[]) =>
      (await driver.finalRead(writes, finalReadTimeoutMs)).map(([key]) => key)
    return { samples: await responses.describe(settings, BigInt(expectShape(sampleRequest, body).faultNs), findStored) }
  })
  control.post('/responses/adopt', ({ body }) =>
    workload.replace(withConditions(workload.current().settings, expectShape(adoptRequest, body).changes)),
  )
}

// Serves the routes of src/schema/load/responses.ts.
import type { FastifyInstance } from 'fastify'
import type { DriverSettings, WrittenKey } from '#schema/load/driver.ts'
import { compareRequest, responseChanges, withConditions } from '#schema/load/responses.ts'
import { expectShape } from '#util/malformed.ts'
import { type ConfiguredDriver, finalReadTimeoutMs } from '../drivers/driver.ts'
import type { ResponseLog } from './response-log.ts'

interface Workload {
  readonly current: () => { readonly settings: DriverSettings; readonly driver: ConfiguredDriver }
  readonly replace: (settings: DriverSettings) => Promise<unknown>
}

export function addResponseRoutes(control: FastifyInstance, responses: ResponseLog, workload: Workload): void {
  control.post('/responses/compare', async ({ body }) => {
    const { settings, driver } = workload.current()
    const findStored = async (writes: readonly WrittenKey[]) =>
      (await driver.finalRead(writes, finalReadTimeoutMs)).map(([key]) => key)
    return { changes: await responses.compare(settings, BigInt(expectShape(compareRequest, body).faultNs), findStored) }
  })
  control.post('/responses/adopt', ({ body }) =>
    workload.replace(withConditions(workload.current().settings, expectShape(responseChanges, body).changes)),
  )
}

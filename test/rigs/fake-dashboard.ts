// The real dashboard server with a prepared state and a report, but without a world.
import { mkdir, rm, writeFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { urlOf } from '#dashboard/address.ts'
import { StateBroadcaster } from '#dashboard/live.ts'
import { createDashboardServer } from '#dashboard/server.ts'
import type { WorldPoller } from '#dashboard/world-poller.ts'
import { regionLost } from '#test/fixtures/dashboard-states.ts'
import { liveDrillFile, liveFolder } from '#world/host/checkout.ts'
import { testWorldName } from './world-name.ts'

export interface FakeDashboard {
  readonly world: string
  /** Includes the token. */
  readonly url: string
  readonly live: StateBroadcaster
}

/** The server stops at the end of the test. */
export async function startFakeDashboard(context: TestContext): Promise<FakeDashboard> {
  const world = testWorldName('page')
  const folder = liveFolder(world)
  const drill = { ...regionLost.drill!, folder, hasReport: true }
  await mkdir(folder, { recursive: true })
  context.after(() => rm(folder, { recursive: true }))
  await writeFile(liveDrillFile(world), JSON.stringify(drill))
  await writeFile(join(folder, 'report.html'), '<h1>The report</h1>')
  const live = new StateBroadcaster()
  live.publish({ ...regionLost, drill })
  const address = { pid: process.pid, port: 0, token: 'secret' }
  const poller = { observed: { world }, addViewer: () => {}, removeViewer: () => {} } as WorldPoller
  const server = await createDashboardServer({ poller, live, credentials: () => address })
  context.after(() => server.close())
  await server.listen({ host: '127.0.0.1', port: 0 })
  address.port = (server.server.address() as AddressInfo).port
  return { world, url: urlOf(address), live }
}

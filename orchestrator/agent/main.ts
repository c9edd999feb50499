// Entry point of a region's Postgres container. Starts one agent per data set.
import { randomUUID } from 'node:crypto'
import type { DataSet } from '#services/shared/reference/data-set.ts'
import { electorateOf } from '#schema/topology/layout.ts'
import { loadSecrets } from '#util/config.ts'
import { HeartbeatSender } from '#services/shared/clients/heartbeat.ts'
import { createLog } from '#util/log.ts'
import { loadRegionConfig, referenceSecrets } from '#services/shared/reference/config.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { type Agent, startAgent } from './agent.ts'
import { findControllers } from './heartbeats.ts'
import { raiseInitialTcpWindow } from './network.ts'
import { paths } from './paths.ts'
import { DiskSpaceMonitor } from './disk-space.ts'

async function main(): Promise<void> {
  const config = loadRegionConfig()
  const log = createLog('agent', config.logLevel, { site: config.site })
  const secrets = referenceSecrets.parse(await loadSecrets(config))
  const incarnation = randomUUID()
  await raiseInitialTcpWindow(log)
  const sender = new HeartbeatSender({
    sender: { from: 'agent', region: config.site, incarnation },
    addresses: await findControllers(electorateOf(config), log),
    port: servicePorts.heartbeat,
    key: secrets.control,
  })
  const agents: Agent[] = []
  const { dataSets } = config
  const diskSpace = new DiskSpaceMonitor(paths.volume, dataSets.length, () => {
    for (const agent of agents) agent.diskSpaceChanged()
  })
  const end = async (): Promise<void> => {
    diskSpace.stop()
    await Promise.all(agents.map((agent) => agent.end()))
    process.exit(0)
  }
  process.once('SIGTERM', () => void end())
  process.once('SIGINT', () => void end())
  diskSpace.start()

  const start = async (dataSet: DataSet): Promise<void> => {
    const own = log.child({ dataSet: dataSet.name })
    try {
      agents.push(await startAgent({ config, dataSet, secrets, incarnation, diskSpace, sender, log: own }))
    } catch (error) {
      own.fatal({ err: error }, (error as Error).message)
    }
  }
  await Promise.all(dataSets.map(start))
  // Keep running as long as at least one agent started.
  if (agents.length === 0) process.exit(1)
}

await main().catch((error: Error) => {
  createLog('agent').fatal({ err: error }, error.message)
  process.exit(1)
})

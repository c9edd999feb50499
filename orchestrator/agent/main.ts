// The process beside the Postgres of a region: an agent for each data set that the region holds.
import { randomUUID } from 'node:crypto'
import { type DataSet, heldIn } from '#protocol/data-set.ts'
import { electorateOf } from '#protocol/layout.ts'
import { ports } from '#protocol/sites.ts'
import { loadRegionConfig, loadSecrets } from '#runtime/config.ts'
import { HeartbeatSender } from '#runtime/heartbeat.ts'
import { createLog } from '#runtime/log.ts'
import { type Agent, startAgent } from './agent.ts'
import { findControllers } from './heartbeats.ts'
import { widenFirstWindow } from './network.ts'
import { paths } from './paths.ts'
import { Room } from './room.ts'

async function main(): Promise<void> {
  const config = loadRegionConfig()
  const log = createLog('agent', config.logLevel, { site: config.site })
  const secrets = await loadSecrets(config)
  const incarnation = randomUUID()
  await widenFirstWindow(log)
  const sender = new HeartbeatSender({
    sender: { from: 'agent', region: config.site, incarnation },
    addresses: await findControllers(electorateOf(config), log),
    port: ports.heartbeat,
    key: secrets.control,
  })
  const agents: Agent[] = []
  const dataSets = heldIn(config.dataSets, config.site)
  const room = new Room(paths.volume, dataSets.length, () => {
    for (const agent of agents) agent.roomChanged()
  })
  const end = async (): Promise<void> => {
    room.stop()
    await Promise.all(agents.map((agent) => agent.end()))
    process.exit(0)
  }
  process.once('SIGTERM', () => void end())
  process.once('SIGINT', () => void end())
  room.start()

  const start = async (dataSet: DataSet): Promise<void> => {
    const own = log.child({ dataSet: dataSet.name })
    try {
      agents.push(await startAgent({ config, dataSet, secrets, incarnation, room, sender, log: own }))
    } catch (error) {
      own.fatal({ err: error }, (error as Error).message)
    }
  }
  await Promise.all(dataSets.map(start))
  // One that can't start takes no other with it.
  if (agents.length === 0) process.exit(1)
}

await main().catch((error: Error) => {
  createLog('agent').fatal({ err: error }, error.message)
  process.exit(1)
})

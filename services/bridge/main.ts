// Entry point of the bridge. Copies each data set's events from the other regions and reports its progress.
import { type DataSet, portsOf, topicPrefixOf } from '#services/shared/reference/data-set.ts'
import { ordersTopic } from '#services/shared/reference/order.ts'
import { writeRegion } from '#services/shared/reference/permit.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import { loadSecrets } from '#util/config.ts'
import { createControlListener } from '#util/control-listener.ts'
import { withTopicPrefix } from '#services/shared/clients/kafka.ts'
import { openKafka } from '#services/shared/clients/kafka-session.ts'
import { createLog } from '#util/log.ts'
import { expectShape } from '#util/malformed.ts'
import { loadRegionConfig } from '#services/shared/reference/config.ts'
import { expectDataSet } from '#services/shared/reference/expect-data-set.ts'
import { Bridge } from './bridge.ts'

const config = loadRegionConfig()
const { site } = config
const secrets = await loadSecrets(config)

async function startBridge(dataSet: DataSet): Promise<void> {
  const log = createLog('bridge', config.logLevel, { site, dataSet: dataSet.name })
  const open = withTopicPrefix(topicPrefixOf(dataSet), openKafka)
  const sources = otherRegions(config, site)
  const bridge = new Bridge({ region: site, sources, topic: ordersTopic, open, log })
  const control = createControlListener(secrets.control)
  control.get('/positions', async () => bridge.positions())
  control.put('/write-region', async (incoming, reply) => {
    const update = expectShape(writeRegion, incoming.body)
    expectDataSet(dataSet.name, update.dataSet)
    if (!bridge.learnEpoch(update.epoch)) {
      const reason = `epoch ${update.epoch} is stale; the current epoch is ${bridge.positions().epoch}`
      return reply.code(409).send({ error: 'stale-epoch', reason })
    }
    return update
  })
  await control.listen({ host: '0.0.0.0', port: portsOf(dataSet).control })
  bridge.start()
  log.info('bridging')
}

for (const dataSet of config.dataSets) await startBridge(dataSet)
process.on('SIGTERM', () => process.exit(0))

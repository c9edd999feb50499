// The bridges' process: for each data set, copies the other regions' orders into this region's Kafka, and tells how far it is.
import { type DataSet, heldIn, portsOf, topicPrefixOf } from '#protocol/data-set.ts'
import { writeRegion } from '#protocol/permit.ts'
import { otherRegions } from '#protocol/layout.ts'
import { loadRegionConfig, loadSecrets } from '#runtime/config.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import { openKafkaWith } from '#runtime/kafka.ts'
import { openKafka } from '#runtime/kafkajs-session.ts'
import { createLog } from '#runtime/log.ts'
import { expectDataSet, expectShape } from '#runtime/malformed.ts'
import { Bridge } from './bridge.ts'

const config = loadRegionConfig()
const { site } = config
const secrets = await loadSecrets(config)

async function startBridge(dataSet: DataSet): Promise<void> {
  const log = createLog('bridge', config.logLevel, { site, dataSet: dataSet.name })
  const open = openKafkaWith(topicPrefixOf(dataSet), openKafka)
  const bridge = new Bridge({ region: site, sources: otherRegions({ regions: dataSet.replicas }, site), open, log })
  const control = createControlListener(secrets.control)
  control.get('/positions', async () => bridge.positions())
  control.put('/write-region', async (incoming, reply) => {
    const told = expectShape(writeRegion, incoming.body)
    expectDataSet(dataSet.name, told.dataSet)
    if (!bridge.learnEpoch(told.epoch)) {
      const reason = `expected epoch ${bridge.positions().epoch} or above, saw ${told.epoch}`
      return reply.code(409).send({ error: 'stale-epoch', reason })
    }
    return told
  })
  await control.listen({ host: '0.0.0.0', port: portsOf(dataSet).control })
  bridge.start()
  log.info('bridging')
}

for (const dataSet of heldIn(config.dataSets, site)) await startBridge(dataSet)
process.on('SIGTERM', () => process.exit(0))

// Entry point of the built-in bridge in the multi-writer stack.
import { copiesPartition } from '#services/shared/bridge.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import { ports } from '#schema/topology/sites.ts'
import { loadSecrets } from '#util/config.ts'
import { createControlListener } from '#util/control-listener.ts'
import { openKafka } from '#services/shared/clients/kafka-session.ts'
import { createLog } from '#util/log.ts'
import { Bridge } from '../../bridge/bridge.ts'
import { eagerSource } from '../../bridge/eager-source.ts'
import { changesTopic, ownPartition } from '../change-log.ts'
import { loadMultiWriterConfig } from '../config.ts'

const config = loadMultiWriterConfig()
const bridge = new Bridge({
  region: config.site,
  sources: otherRegions(config.topology, config.site),
  topic: changesTopic,
  open: openKafka,
  openSource: eagerSource(openKafka, [ownPartition, copiesPartition]),
  log: createLog('bridge', config.logLevel, { site: config.site }),
})
const control = createControlListener((await loadSecrets(config)).control)
control.get('/positions', () => bridge.positions())
await control.listen({ host: '0.0.0.0', port: ports.control })
bridge.start()

// Entry point of a region's gates, one per data set.
import { type DataSet, portsOf, topicPrefixOf } from '#services/shared/reference/data-set.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import { isCold } from '#services/shared/reference/patterns/patterns.ts'
import { ports } from '#schema/topology/sites.ts'
import { loadSecrets } from '#util/config.ts'
import { withTopicPrefix } from '#services/shared/clients/kafka.ts'
import { openKafka } from '#services/shared/clients/kafka-session.ts'
import { createLog } from '#util/log.ts'
import { Session } from '#services/shared/clients/postgres.ts'
import { loadRegionConfig, referenceSecrets } from '#services/shared/reference/config.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { Gate } from './gate.ts'
import { ReadinessFeed } from './readiness-feed.ts'

const config = loadRegionConfig()
const { site } = config
const secrets = referenceSecrets.parse(await loadSecrets(config))
const gates: (readonly [dataSet: string, gate: Gate])[] = []
const feed = new ReadinessFeed(
  () =>
    new Map(
      gates.map(([name, gate]) => [name, { writable: gate.readyForWrites().ready, reads: gate.readyForReads().state }]),
    ),
)

async function startGate(dataSet: DataSet): Promise<void> {
  const log = createLog('gate', config.logLevel, { site, dataSet: dataSet.name })
  const own = portsOf(dataSet)
  const gate = new Gate({
    region: site,
    others: otherRegions(config, site),
    dataSet,
    commit: config.commit,
    keepsOutbox: isCold(config.pattern),
    cacheLifetimeMs: config.cacheLifetimeMs,
    token: secrets.control,
    log,
    openPostgres: async (duty) =>
      await Session.open({
        host: `postgres.${site}`,
        port: own.postgres,
        user: 'firedrill',
        password: secrets.postgres,
        database: 'firedrill',
        applicationName: `firedrill-gate-${duty}`,
        connectTimeoutMs: 1000,
      }),
    openKafka: withTopicPrefix(topicPrefixOf(dataSet), openKafka),
    kafka: `kafka.${site}:${servicePorts.kafka}`,
    redis: `redis.${site}:${servicePorts.redis}`,
    bridge: (region) => `bridge.${region}:${own.control}`,
    gate: (region) => `gate.${region}:${own.app}`,
    app: `app.${site}:${own.app}`,
    standbyCapacity: config.standbyCapacity,
    onStateChange: () => void feed.publish(),
  })
  await gate.controlListener.listen({ host: '0.0.0.0', port: own.control })
  await gate.publicListener.listen({ host: '0.0.0.0', port: own.app })
  gates.push([dataSet.name, gate])
  gate.start()
  log.info({ commit: config.commit }, 'listening')
}

for (const dataSet of config.dataSets) await startGate(dataSet)
await feed.listen(ports.readiness)
process.on('SIGTERM', () => process.exit(0))

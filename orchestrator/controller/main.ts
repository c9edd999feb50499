// The controllers' process: one controller for each data set.
import { randomUUID } from 'node:crypto'
import { type DataSet, portsOf } from '#services/shared/reference/data-set.ts'
import { electorateOf, otherElectors } from '#schema/topology/layout.ts'
import { regionHosts } from '#services/shared/reference/host-numbers.ts'
import { addressOf } from '#services/shared/site-addresses.ts'
import { onBeat } from '#services/shared/clients/beat.ts'
import { loadSecrets } from '#util/config.ts'
import { monotonicMs } from '#util/clock.ts'
import { Etcd } from '#services/shared/clients/etcd.ts'
import { HeartbeatSender } from '#services/shared/clients/heartbeat.ts'
import { EventLog } from '#util/event-log.ts'
import { createLog } from '#util/log.ts'
import { loadElectorConfig, referenceSecrets } from '#services/shared/reference/config.ts'
import { WarmConnections } from '#services/shared/clients/warm-connections.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { dataSetSettings, type Settings } from './core/settings.ts'
import { receiveHeartbeats } from './heartbeats.ts'
import { createLocalProbes, noopProbes, watchStores } from './probes.ts'
import { RemoteCalls } from './calls.ts'
import { EpochStore } from './epoch-store.ts'
import { Publisher } from './publish.ts'
import { Controller } from './controller.ts'
import { createServer } from './server.ts'

const config = loadElectorConfig()
const { site: region } = config
const secrets = referenceSecrets.parse(await loadSecrets(config))
const incarnation = randomUUID()
// Try the local etcd member first.
const members = new Map(
  [region, ...otherElectors(config, region)].map((elector) => [elector, `etcd.${elector}:${servicePorts.etcd}`]),
)
const etcd = new Etcd([...members.values()], monotonicMs)
const heartbeats = new HeartbeatSender({
  sender: { from: 'controller', region, incarnation },
  addresses: otherElectors(config, region).map((elector) => addressOf(config, region, elector, regionHosts.controller)),
  port: servicePorts.heartbeat,
  key: secrets.control,
})
const storesAlive = watchStores(config, region)

/** Wires configuration, ports and core together. */
async function createController(dataSet: DataSet): Promise<Controller> {
  const log = createLog('controller', config.logLevel, { site: region, dataSet: dataSet.name })
  const own = portsOf(dataSet)
  const settings: Settings = Object.freeze({
    ...dataSetSettings(dataSet, config.dataSets),
    regions: config.regions,
    commit: config.commit,
    electorate: electorateOf(config),
    region,
    incarnation,
    pattern: config.pattern,
    maxLossMs: config.maxLossMs,
    acceptDataLoss: config.acceptDataLoss,
  })
  const connections = new WarmConnections()
  const events = new EventLog('controller', region, dataSet.name, log)
  const calls = new RemoteCalls({
    regions: config.regions,
    dataSet,
    commit: settings.commit,
    controlToken: secrets.control,
    fenceToken: secrets.fence,
    provisionerToken: secrets.provisioner,
    connections,
  })
  const controller: Controller = new Controller(settings, {
    heartbeats,
    calls,
    store: new EpochStore(etcd, settings.dataSet, members),
    publisher: new Publisher({
      regions: config.regions,
      dataSet,
      token: secrets.control,
      connections,
      onAcknowledged: (epoch, primary) => controller.steered(epoch, primary),
      onFailed: (host, reason) => log.debug({ host, reason }, 'could not publish the write region'),
    }),
    probes: config.regions.includes(region) ? createLocalProbes(region, own.app, storesAlive) : noopProbes,
    events,
    log,
  })
  const server = createServer({ settings, token: secrets.control, controller, events })
  await server.listen({ host: '0.0.0.0', port: own.control })
  void calls.warm()
  onBeat(({ isDue }) => {
    if (isDue(connections.warmEveryMs)) void calls.warm()
  })
  log.info({ incarnation, home: settings.home, commit: settings.commit }, 'controller is up')
  return controller
}

const controllers = new Map<string, Controller>()
for (const dataSet of config.dataSets) controllers.set(dataSet.name, await createController(dataSet))
await receiveHeartbeats(electorateOf(config), secrets.control, controllers)
for (const controller of controllers.values()) controller.start()
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => process.exit(0))

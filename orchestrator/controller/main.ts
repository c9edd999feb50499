// The controllers' process: one controller for each data set.
import { randomUUID } from 'node:crypto'
import { type DataSet, portsOf } from '#protocol/data-set.ts'
import { successorsOf } from '#protocol/failover-policy.ts'
import { electorateOf, otherElectors } from '#protocol/layout.ts'
import { ports } from '#protocol/sites.ts'
import { loadElectorConfig, loadSecrets } from '#runtime/config.ts'
import { monotonicMs } from '#runtime/clock.ts'
import { Etcd } from '#runtime/etcd.ts'
import { WarmConnections } from '#runtime/http.ts'
import { EventLog } from '#runtime/event-log.ts'
import { createLog } from '#runtime/log.ts'
import { dataSetSettings, type Settings } from './core/settings.ts'
import { Heartbeats } from './heartbeats.ts'
import { createLocalProbes, nothingToProbe } from './probes.ts'
import { Calls } from './calls.ts'
import { EpochStore } from './epoch-store.ts'
import { Publisher } from './publish.ts'
import { Controller } from './controller.ts'
import { createServer } from './server.ts'

const config = loadElectorConfig()
const { site: region, regions } = config
const secrets = await loadSecrets(config)
const incarnation = randomUUID()
// The own member is asked first.
const members = new Map([region, ...otherElectors(config, region)].map((each) => [each, `etcd.${each}:${ports.etcd}`]))

/** Wires configuration, ports and core together. */
async function startController(dataSet: DataSet): Promise<void> {
  const log = createLog('controller', config.logLevel, { site: region, dataSet: dataSet.name })
  const own = portsOf(dataSet)
  const settings: Settings = Object.freeze({
    ...dataSetSettings(dataSet, config.dataSets, config.commit),
    electorate: electorateOf(config),
    region,
    incarnation,
    pattern: config.pattern,
    successors: successorsOf(config.failoverRegion, config, dataSet, config.dataSets),
    maxLossMs: config.maxLossMs,
    acceptDataLoss: config.acceptDataLoss,
  })
  const connections = new WarmConnections()
  const events = new EventLog('controller', region, dataSet.name, log)
  const heartbeats = await Heartbeats.open({
    region,
    plan: config,
    port: own.heartbeat,
    dataSet: dataSet.name,
    key: secrets.control,
    onHeartbeat: (heartbeat) => controller.received(heartbeat),
  })
  const controller: Controller = new Controller(settings, {
    heartbeats,
    calls: new Calls({
      regions: dataSet.replicas,
      dataSet,
      commit: settings.commit,
      controlToken: secrets.control,
      fenceToken: secrets.fence,
      provisionerToken: secrets.provisioner,
      connections,
    }),
    store: new EpochStore(new Etcd([...members.values()], monotonicMs), settings.dataSet, members),
    publisher: new Publisher({
      regions,
      dataSet,
      token: secrets.control,
      connections,
      onTaken: (epoch, primary) => controller.steered(epoch, primary),
      onFailed: (host, reason) => log.debug({ host, reason }, 'not told'),
    }),
    probes: dataSet.replicas.includes(region) ? createLocalProbes(config, region, own.app) : nothingToProbe,
    events,
    log,
  })
  const server = createServer({ settings, token: secrets.control, port: own.control, controller, events })
  await server.listen({ host: '0.0.0.0', port: own.control })
  controller.start()
  log.info({ incarnation, home: settings.home, commit: settings.commit }, 'controller is up')
}

for (const dataSet of config.dataSets) await startController(dataSet)
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => process.exit(0))

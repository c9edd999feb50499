// Entry point of the WAN. Creates the world's secrets, configures the network and starts the data plane. Then starts
// the listeners of the stack's module in the sites, and the gateway on the out-of-band network.
import { randomBytes } from 'node:crypto'
import { Worker } from 'node:worker_threads'
import { remoteHostsOf } from '#schema/topology/hosts.ts'
import { locksFile } from '#schema/world/locks.ts'
import { sitesOf } from '#schema/topology/layout.ts'
import { ports } from '#schema/topology/sites.ts'
import { monotonicNs } from '#util/clock.ts'
import { loadSecrets, loadTestbedConfig } from '#util/config.ts'
import { readStoredSecrets } from '#util/stored-secrets.ts'
import { createLog } from '#util/log.ts'
import { messageOf } from '#util/errors.ts'
import { importStackModule } from '#containers/stack-module.ts'
import { listenDns } from '../steering/dns/listener.ts'
import type { DataPlaneStart } from './data-plane.ts'
import { forwardQuery, maskFor, readSearchDomains } from './host-names.ts'
import { ThirdParties } from './third-parties.ts'
import { addStateRoutes } from './drill-state.ts'
import { createOnce } from './durable.ts'
import { measureHosts } from './host-estimates.ts'
import { Ledger } from './ledger.ts'
import { Links } from './links.ts'
import { checkSysctls, configureNetwork, findInterfaces, tunDeviceName } from './network.ts'
import { createSharedMemory, SharedTable } from './shared-table.ts'
import { openTun } from './tun.ts'
import { createGateway } from './gateway.ts'
import type { WanModule } from './extension.ts'
import { loadAddressing } from './addressing.ts'

const stateFolder = '/var/lib/firedrill/wan'
const interfacesTimeoutMs = 10_000

const config = loadTestbedConfig()
const log = createLog('wan', config.logLevel, { world: config.world })

function end(reason: string, exitCode: number): void {
  log[exitCode === 0 ? 'info' : 'fatal']({ reason }, 'wan is exiting')
  process.exit(exitCode)
}

function newSecret(): string {
  return randomBytes(32).toString('hex')
}

async function start(): Promise<void> {
  const stack = config.module === null ? null : ((await importStackModule(config.module)) as WanModule)
  const secretNames = ['control', ...(stack?.secretNames ?? [])]
  const secretsText = (): string => JSON.stringify(Object.fromEntries(secretNames.map((name) => [name, newSecret()])))
  // World-readable, because containers run their servers as different users.
  createOnce(config.secretsFile, secretsText, 0o644)
  const secrets = await loadSecrets(config)
  const tokenFile = `${stateFolder}/token`
  const token = createOnce(tokenFile, newSecret, 0o600).trim()

  checkSysctls()
  const addressing = await loadAddressing(config)
  const { topology: layout, transit } = config
  if (transit) addressing.attachRemoteSites?.(remoteHostsOf(layout), transit)
  const interfaces = await findInterfaces(addressing, interfacesTimeoutMs, transit?.wan)
  const fd = openTun(tunDeviceName)
  configureNetwork(addressing, interfaces)
  const { stackNames = [], searchDomains = [] } = config.sharedNetwork ?? {}
  const thirdParties = new ThirdParties({
    stackNames,
    searchDomains: [...searchDomains, ...readSearchDomains()].map((domain) => domain.toLowerCase().replace(/\.$/, '')),
    readMask: () => maskFor(readStoredSecrets()),
    forward: forwardQuery,
  })
  for (const { address } of interfaces.inBand)
    await listenDns(address, ports.dns, thirdParties.answer).catch((error: unknown) =>
      log.warn({ reason: messageOf(error) }, 'cannot serve DNS, so failed lookups may be slow'),
    )

  const memory = createSharedMemory(sitesOf(layout), transit?.uplinks)
  const table = new SharedTable(memory)
  const links = new Links(layout, table, log)
  const estimates = transit && measureHosts(transit, (index, delayMs) => table.setRealDelay(index, delayMs))
  const extension = stack?.createExtension({ config, links, stateFolder, log })
  const ledger = new Ledger(`${stateFolder}/ledger.json`)
  const workerData: DataPlaneStart = { memory, fd }
  const worker = new Worker(new URL('data-plane.cjs', import.meta.url), { workerData })
  worker.on('error', (error) => end(`the data plane failed: ${String(error)}`, 1))
  worker.on('exit', () => end('the data plane exited', 1))

  await extension?.listen(secrets)
  const { hosts } = addressing
  const { alternates } = config.sharedNetwork ?? {}
  const gateway = createGateway({
    tokenFile,
    locksFile,
    token,
    layout,
    hosts,
    alternates,
    links,
    extension,
    ledger,
    log,
  })
  gateway.get('/hosts', () => ({ atNs: monotonicNs().toString(), hosts: estimates?.() ?? {} }))
  gateway.get('/shared-network', () => config.sharedNetwork)
  thirdParties.addRoutes(gateway)
  addStateRoutes(gateway, `${stateFolder}/state.json`)
  await gateway.listen({ host: interfaces.outOfBand.address, port: ports.gateway })
  log.info({ outOfBand: interfaces.outOfBand, gatewayPort: ports.gateway }, 'wan is up')
}

for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => end(signal, 0))
start().catch((error: unknown) => end(messageOf(error), 1))

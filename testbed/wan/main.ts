// Entry point of the WAN. Creates the world's secrets, configures the network and starts the data plane. Then starts
// the gateway on the out-of-band network and, for the reference stack, the fence device and the provisioner in the sites.
import { randomBytes } from 'node:crypto'
import { Worker } from 'node:worker_threads'
import { remoteHostsOf } from '#protocol/hosts.ts'
import { locksFile } from '#protocol/locks.ts'
import { electorateOf, sitesOf } from '#protocol/layout.ts'
import { defaultPattern } from '#services/shared/reference/patterns/patterns.ts'
import { isReference } from '#services/shared/reference/topology.ts'
import { ports } from '#protocol/sites.ts'
import { monotonicNs } from '#runtime/clock.ts'
import { loadSecrets, loadTestbedConfig } from '#runtime/config.ts'
import { createLog } from '#runtime/log.ts'
import { messageOf } from '#runtime/message-of.ts'
import { listenDns } from '../steering/dns/listener.ts'
import { hostAddresses, wanAddress } from './addressing.ts'
import type { DataPlaneStart } from './data-plane.ts'
import { failQuery } from './dns-sink.ts'
import { createOnce } from './durable.ts'
import { createFenceListener, FenceDevice } from './fence-device.ts'
import { measureHosts } from './host-estimates.ts'
import { Ledger } from './ledger.ts'
import { Links } from './links.ts'
import { attachRemoteSites, checkSysctls, configureNetwork, findInterfaces, tunDeviceName } from './network.ts'
import { createProvisionerListener, Provisioner } from './provisioner.ts'
import { createSharedMemory, SharedTable } from './shared-table.ts'
import { openTun } from './tun.ts'
import { createGateway } from './gateway.ts'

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
  const secretsText = (): string =>
    JSON.stringify({ control: newSecret(), fence: newSecret(), provisioner: newSecret(), postgres: newSecret() })
  // World-readable, because containers run their servers as different users.
  createOnce(config.secretsFile, secretsText, 0o644)
  const secrets = await loadSecrets(config)
  const tokenFile = `${stateFolder}/token`
  const token = createOnce(tokenFile, newSecret, 0o600).trim()

  checkSysctls()
  const addressing = config.sharedNetwork ?? config.siteNetworks
  const { topology: layout, transit } = config
  if (transit && 'nets' in addressing) attachRemoteSites(addressing, remoteHostsOf(layout), transit)
  const interfaces = await findInterfaces(addressing, interfacesTimeoutMs, transit?.wan)
  const fd = openTun(tunDeviceName)
  configureNetwork(addressing, interfaces)
  for (const { address } of interfaces.inBand)
    await listenDns(address, ports.dns, failQuery).catch((error: unknown) =>
      log.warn({ reason: messageOf(error) }, 'cannot serve DNS, so failed lookups may be slow'),
    )

  const memory = createSharedMemory(sitesOf(layout), transit?.uplinks)
  const table = new SharedTable(memory)
  const links = new Links(layout, table, log)
  const estimates = transit && measureHosts(transit, (index, delayMs) => table.setRealDelay(index, delayMs))
  const device = new FenceDevice(layout, `${stateFolder}/fence.json`, links, log)
  const ledger = new Ledger(`${stateFolder}/ledger.json`)
  const workerData: DataPlaneStart = { memory, fd, addressing, seed: randomBytes(4).readInt32LE() }
  const worker = new Worker(new URL('data-plane.ts', import.meta.url), { workerData })
  worker.on('error', (error) => end(`the data plane failed: ${String(error)}`, 1))
  worker.on('exit', () => end('the data plane exited', 1))

  const pattern = isReference(layout) ? layout.pattern : defaultPattern
  const provisioner = new Provisioner({ ...layout, pattern }, `${stateFolder}/provisioner.json`, log)
  if (isReference(layout) && 'nets' in addressing) {
    const fencePath = layout['fence-path']
    for (const site of sitesOf(layout)) {
      const listener = createFenceListener({ layout, device, links, token: secrets.fence, fencePath })
      await listener.listen({ host: wanAddress(addressing, site), port: ports.control })
    }
    for (const site of electorateOf(layout)) {
      const listener = createProvisionerListener(provisioner, secrets.provisioner, () => links.isControlCut(site))
      await listener.listen({ host: wanAddress(addressing, site), port: ports.provisioner })
    }
  }
  const hosts = hostAddresses(addressing)
  const files = { tokenFile, locksFile, intentsFile: `${stateFolder}/intents.json` }
  const gateway = createGateway({ ...files, token, layout, hosts, links, device, provisioner, ledger, log })
  gateway.get('/hosts', () => ({ atNs: monotonicNs().toString(), hosts: estimates?.() ?? {} }))
  await gateway.listen({ host: interfaces.outOfBand.address, port: ports.gateway })
  log.info({ outOfBand: interfaces.outOfBand, gatewayPort: ports.gateway }, 'wan is up')
}

for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => end(signal, 0))
start().catch((error: unknown) => end(messageOf(error), 1))

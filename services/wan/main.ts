// Entry point of the WAN. Creates the world's secrets, configures the network and starts the data plane. Then starts
// the fence device and the provisioner in the sites, and the gateway on the out-of-band network.
import { randomBytes } from 'node:crypto'
import { Worker } from 'node:worker_threads'
import { locksFile } from '#protocol/locks.ts'
import { electorateOf, sitesOf, valueForSite } from '#protocol/layout.ts'
import { ports } from '#protocol/sites.ts'
import { loadSecrets, loadWorldConfig } from '#runtime/config.ts'
import { createLog } from '#runtime/log.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { DataPlaneStart } from './data-plane.ts'
import { createOnce } from './durable.ts'
import { createFenceListener, FenceDevice } from './fence-device.ts'
import { Locks } from './locks.ts'
import { Ledger } from './ledger.ts'
import { Links } from './links.ts'
import { checkSysctls, configureNetwork, findInterfaces, tunDeviceName } from './network.ts'
import { createProvisionerListener, Provisioner } from './provisioner.ts'
import { createSharedMemory, SharedTable } from './shared-table.ts'
import { openTun } from './tun.ts'
import { createGateway } from './gateway.ts'

const stateFolder = '/var/lib/firedrill/wan'
const interfacesTimeoutMs = 10_000

const config = loadWorldConfig()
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
  const interfaces = await findInterfaces(config, interfacesTimeoutMs)
  const fd = openTun(tunDeviceName)
  configureNetwork(config, interfaces)

  const sites = sitesOf(config)
  const memory = createSharedMemory(sites)
  const links = new Links(config, new SharedTable(memory), log)
  const device = new FenceDevice(config, `${stateFolder}/fence.json`, links, log)
  const ledger = new Ledger(`${stateFolder}/ledger.json`)
  const workerData: DataPlaneStart = { memory, fd, plan: config, seed: randomBytes(4).readInt32LE() }
  const worker = new Worker(new URL('data-plane.ts', import.meta.url), { workerData })
  worker.on('error', (error) => end(`the data plane failed: ${String(error)}`, 1))
  worker.on('exit', () => end('the data plane exited', 1))

  for (const site of sites) {
    const listener = createFenceListener({
      layout: config,
      device,
      links,
      token: secrets.fence,
      fencePath: config.fencePath,
    })
    await listener.listen({ host: valueForSite(interfaces.sites, site).address, port: ports.control })
  }
  const provisioner = new Provisioner(config, `${stateFolder}/provisioner.json`, log)
  for (const site of electorateOf(config)) {
    const listener = createProvisionerListener(provisioner, secrets.provisioner, () => links.isControlCut(site))
    await listener.listen({ host: valueForSite(interfaces.sites, site).address, port: ports.provisioner })
  }
  const locks = new Locks(locksFile, () => performance.now())
  const gateway = createGateway({ token, tokenFile, plan: config, links, device, provisioner, ledger, locks, log })
  await gateway.listen({ host: interfaces.outOfBand.address, port: ports.gateway })
  log.info({ interfaces, gatewayPort: ports.gateway }, 'wan is up')
}

for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => end(signal, 0))
start().catch((error: unknown) => end(messageOf(error), 1))

// Entry point of an area's load clients, one per data set.
import type { Database } from '#databases/database.ts'
import { workloadFile, workloadSettings } from '#schema/load/driver.ts'
import { areasOf } from '#schema/topology/layout.ts'
import { loadClientConfig, loadSecrets, loadSteeringConfig } from '#util/config.ts'
import { readJsonFile } from '#util/files.ts'
import { createLog } from '#util/log.ts'
import { importStackModule, sourceRoot } from '#containers/stack-module.ts'
import type { ClientModule, ClientSetup } from './client-setup.ts'
import { createClientListener } from './listener.ts'
import { maxOperations } from './operation-log.ts'
import { loadSteering } from './steering/steer.ts'

const config = loadClientConfig()
const { site, topology, client: settings } = config
const secrets = await loadSecrets(config)
const processLog = createLog('client', config.logLevel, { site })
const clients = await loadClients()
const steeringConfig = loadSteeringConfig()
const locate = steeringConfig && (await loadSteering(steeringConfig, secrets.control))
/** The clients of all data sets share the container's memory, so they divide the limit on retained operations. */
const maxRetained = Math.floor(maxOperations / clients.length)

async function loadClients(): Promise<readonly ClientSetup[]> {
  if (config.module !== null) return ((await importStackModule(config.module)) as ClientModule).createClients(site)
  if (settings === null) throw new Error('the load client has no driver; set FIREDRILL_CLIENT or FIREDRILL_MODULE')
  const { registerDatabase } = await import('#databases/registry.ts')
  for (const folder of settings.databasePlugins ?? []) {
    const { database } = (await importStackModule(`${folder}/database.ts`)) as { database: Database }
    registerDatabase(database, sourceRoot)
  }
  const { configuredClient } = await import('./client-setup.ts')
  const edited = await readJsonFile(workloadFile, workloadSettings)
  return [await configuredClient({ ...settings, ...edited }, site, areasOf(topology).length, processLog)]
}

for (const client of clients) {
  const log = processLog.child({ dataSet: client.dataSet })
  const control = createClientListener(client, { site, topology, token: secrets.control, locate, maxRetained, log })
  await control.listen({ host: '0.0.0.0', port: client.port })
  log.info('ready for a plan')
}
process.on('SIGTERM', () => process.exit(0))

// Finds an app's stores besides its main database.
import { findScheme } from '#databases/registry.ts'
import { commandLine } from '#stacks/compose/recognize.ts'
import { type Candidate, textOf, uses } from './candidates.ts'
import { addressOf, type Context, databaseUrl } from './urls.ts'

/** The default ports of products without a driver, by the name of their image, program or service. */
const defaultPorts: readonly (readonly [RegExp, number])[] = [
  [/memcached/, 11_211],
  [/rabbit/, 5672],
  [/\bnats/, 4222],
  [/clickhouse/, 8123],
  [/(elastic|open)search(?!.dashboards)/, 9200],
  [/meilisearch/, 7700],
  [/\bsolr/, 8983],
  [/\bminio$/, 9000],
  [/cassandra|scylla/, 9042],
  [/cockroach/, 26_257],
  [/couchdb/, 5984],
  [/mssql/, 1433],
]

export const canFailOver = ({ kind }: Candidate): boolean => findScheme(kind)?.database.failover !== undefined

/** Undefined if the service is no store. */
function defaultPortOf({ kind, source, settings }: Candidate): number | undefined {
  if (![undefined, 'database', 'broker'].includes(kind)) return findScheme(kind)?.port
  const [program = ''] = commandLine(settings['entrypoint'], settings['command']).split(/\s/)
  const names = [settings.image?.replace(/[:@][^/]*$/, '') ?? '', program, source]
  return defaultPorts.find(([pattern]) => names.some((name) => pattern.test(name)))?.[1]
}

/** Prefers a port that the other services name, because a product may have several. */
function portOf({ all }: Context, store: Candidate): number {
  const own = Number(addressOf(store).split(':')[1] ?? defaultPortOf(store))
  const addresses = [...textOf(all.filter((other) => other !== store)).matchAll(/([\w.-]+):(\d+)(?![\w@])/g)]
  const named = addresses.flatMap(([, host, port]) => (host === store.source ? Number(port) : []))
  return named.includes(own) ? own : (named[0] ?? own)
}

/** The value of `stores`. A store whose login is unknown gets a port, which needs none. */
export function findOtherStores(context: Context, database: Candidate): ReadonlyMap<string, object> {
  const servers = context.all.filter((own) => own.service === own.networkOwner && defaultPortOf(own) !== undefined)
  const stores = new Map<string, object>()
  for (const server of servers) {
    // A client may be named after its store, as in kafka-consumer.
    const peers = servers.filter((other) => other === database || defaultPortOf(other) === defaultPortOf(server))
    const isClient = peers.some(({ source }) => source in server.settings.depends_on)
    const isCoordinator = findScheme(server.kind)?.database.service.purpose === 'coordinator'
    const servesStore = isCoordinator && servers.some((other) => other !== server && uses(other, [server]))
    if (server === database || isClient || servesStore) continue
    const url = canFailOver(server) ? databaseUrl(context, [server]) : undefined
    const address = url && url.question === undefined ? { url: url.value } : { port: portOf(context, server) }
    stores.set(server.service, { ...address, optional: false })
  }
  return stores
}

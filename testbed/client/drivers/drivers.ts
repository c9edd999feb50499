// Selects a driver. Modules are loaded on demand, so a client holds only the database library that it uses.
import { type DatabaseUrl, parseDatabaseUrl } from '#protocol/database-url.ts'
import { type ClientSettings, driverCommandPort, type DriverSettings } from '#protocol/driver.ts'
import { Attempt, invokeWith } from './attempt.ts'
import {
  createDatabaseDriver,
  createServer,
  type Database,
  type DatabaseConnection,
  type DatabaseDriver,
  type DatabaseOptions,
  type Discovery,
} from './database.ts'
import { type ConfiguredDriver, type Driver, finalReadTimeoutMs, type Observer } from './driver.ts'
import type { Connection, ServerStatus } from './endpoint.ts'
import { externalPoolSize, guardDatabase, protectSystem } from './external/protect.ts'
import { invokeOnItems } from './items.ts'
import { requestLimit } from './request-limit.ts'
import { readTlsFiles } from './tls.ts'

/** Shared by all load clients. The rest of Postgres's default 100 is left for status checks and the stack itself. */
const postgresConnections = 60
/** A member is read from its own region, so a longer wait would only delay the report. */
const memberConnectMs = 2000

/** Parses a URL and reads its TLS files. */
export function loadUrl(text: string): DatabaseUrl {
  const url = parseDatabaseUrl(text)
  return { ...url, tls: readTlsFiles(url.tls) }
}

async function loadDatabase(url: DatabaseUrl, poolSize: number): Promise<Database> {
  switch (url.scheme) {
    case 'postgres':
      return { connect: (await import('./postgres.ts')).connectPostgres.bind(null, url), poolSize }
    case 'mysql':
      return { connect: (await import('./mysql.ts')).connectMysql.bind(null, url), poolSize }
    case 'kafka':
      return { connect: (await import('./kafka-partition.ts')).connectKafka.bind(null, url), poolSize }
    case 'mongodb':
    case 'mongodb+srv': {
      const { connectMongodb } = await import('./mongodb.ts')
      return { connect: (address) => connectMongodb(url, address, poolSize), poolSize: 1 }
    }
    case 'redis':
    case 'redis+sentinel':
      return { connect: (await import('./redis.ts')).connectRedis.bind(null, url), poolSize: 2 }
    case 'etcd':
    default:
      return { connect: (await import('./etcd.ts')).connectEtcd.bind(null, url), poolSize: 1 }
  }
}

async function discover(url: DatabaseUrl, database: Database): Promise<Discovery> {
  if (url.scheme === 'kafka') return (await import('./kafka.ts')).discoverReplicas(url, database)
  if (url.scheme === 'redis+sentinel') return (await import('./sentinel.ts')).discoverThroughSentinels(url, database)
  const servers = url.hosts.map((host) => createServer(database, host))
  return { servers: () => servers }
}

async function openDatabase(url: DatabaseUrl, options: DatabaseOptions, clients: number): Promise<DatabaseDriver> {
  const { run, isReadOnly = false } = options
  if (run !== undefined) {
    const database = await guardDatabase(url, { run, isReadOnly })
    return protectSystem(createDatabaseDriver(await discover(url, database), options))
  }
  const poolSize = requestLimit.isSet ? externalPoolSize : Math.floor(postgresConnections / clients)
  return createDatabaseDriver(await discover(url, await loadDatabase(url, poolSize)), options)
}

async function createUrlDriver(options: DatabaseOptions & { url: string }, clients: number): Promise<ConfiguredDriver> {
  let url = loadUrl(options.url)
  if (url.scheme === 'mongodb+srv') url = await (await import('./mongodb.ts')).resolveSeedList(url)
  if (url.scheme.startsWith('mongodb')) (await import('./mongodb.ts')).checkParameters(url)
  // For the load in a world, the default is `allow`, which saves a round trip.
  if (options.run !== undefined || options.query !== undefined) url.tls.mode ??= 'prefer'
  const driver = await openDatabase(url, options, clients)
  if (url.scheme !== 'kafka') return driver
  const { processed } = url.parameters
  // On an external system, the topic of the receipts belongs to the user.
  const reading = { ...options, isReadOnly: options.run !== undefined }
  const receipts = processed === undefined ? driver : await openDatabase({ ...url, path: processed }, reading, clients)
  return (await import('./kafka.ts')).createKafkaDriver(driver, receipts, options)
}

/** @param clients the number of load clients in the world */
export async function createDriver(
  settings: DriverSettings,
  clients: number,
  observer: Observer = {},
): Promise<ConfiguredDriver> {
  if (settings.kind === 'url') return createUrlDriver(settings, clients)
  if (settings.kind === 'check') return (await import('./http.ts')).createCheckDriver(settings, observer)
  const driver =
    settings.kind === 'command'
      ? (await import('./command.ts')).createCommandDriver(driverCommandPort, settings.workloads, observer)
      : (await import('./http.ts')).createHttpDriver(settings, observer)
  if (settings.verify === undefined) return driver
  const database = await createUrlDriver(settings.verify, clients)
  return {
    ...driver,
    finalRead: database.finalRead.bind(database),
    close() {
      driver.close()
      database.close()
    },
  }
}

/** A final read that bypasses proxies, Sentinels and the app. @throws if the member has no URL or is unreadable */
export async function readMember({ driver, replicas }: ClientSettings, member: string, keys: readonly string[]) {
  const url = replicas.find(({ service }) => service === member)?.url
  if (url === undefined) throw new Error('the workload has no database URL')
  const query = 'verify' in driver ? driver.verify?.query : undefined
  const link = (await loadMember(url))()
  const attempt = new Attempt(finalReadTimeoutMs)
  try {
    await new Attempt(memberConnectMs).send(async () => link.open?.())
    const { acceptsWrites } = await link.status(new Attempt(memberConnectMs))
    const rows = await (query === undefined ? link.find(keys, attempt, !acceptsWrites) : link.query(query, attempt))
    return { rows, isStandby: !acceptsWrites || !(await link.status(attempt)).acceptsWrites }
  } finally {
    link.close()
  }
}

/** Returns a function that connects to the member. */
export async function loadRoleProbe(
  member: ClientSettings['members'][number],
): Promise<() => Connection<ServerStatus>> {
  const { url, standbyUrl } = member
  if (standbyUrl !== undefined) return (await import('./http.ts')).connectHttpProbe.bind(null, url, standbyUrl)
  const connect = await loadMember(url)
  return () => {
    const connection = connect()
    return {
      ...connection,
      status: async (attempt) => ({
        ...(await connection.status(attempt)),
        // The user may lack the privilege.
        peers: await connection.peers?.(attempt).catch(() => undefined),
      }),
    }
  }
}

async function loadMember(text: string): Promise<() => DatabaseConnection> {
  const url = loadUrl(text)
  const database = await loadDatabase(url, postgresConnections)
  return () => database.connect(url.hosts[0]!)
}

/** Reads each server's own data. `connect` replaces the previous connections, which a fault may have broken. */
export async function createReplicaReader(replicas: ClientSettings['replicas']) {
  const members = await Promise.all(replicas.map(async ({ service, url }) => [service, await loadMember(url)] as const))
  const links: DatabaseConnection[] = []
  const close = (): void => links.splice(0).forEach((link) => link.close())
  function readerOf(link: DatabaseConnection): Driver['invoke'] {
    links.push(link)
    const opened = Promise.resolve(link.open?.())
    opened.catch(() => {})
    return invokeWith({
      async shared(invocation, attempt) {
        await attempt.send(() => opened)
        return invokeOnItems(link.items(invocation.key), invocation, attempt, true)
      },
    })
  }
  return {
    close,
    connect() {
      close()
      return members.map(([service, connect]) => [service, readerOf(connect())] as const)
    },
  }
}

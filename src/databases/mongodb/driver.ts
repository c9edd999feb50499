// Connections for `mongodb:` URLs. A key is a document of the collection firedrill_set, and its items are fields.
import dns from 'node:dns/promises'
import { type Document, MongoClient, type MongoClientOptions, MongoServerError, MongoWriteConcernError } from 'mongodb'
import { type DatabaseHost, type DatabaseUrl, formatHost } from '#schema/topology/database-url.ts'
import { requiresTls } from '#schema/topology/tls-settings.ts'
import { EnvironmentError } from '#util/errors.ts'
import { missingGrant, rejectedLogin } from '#drivers/access-errors.ts'
import { type Attempt, connectTimeoutMs } from '#drivers/attempt.ts'
import type { DatabaseConnection } from '#drivers/database.ts'
import { DriverError } from '#drivers/driver.ts'
import type { ServerStatus } from '#drivers/endpoint.ts'
import type { Items } from '#drivers/items.ts'
import { tlsOptions } from '#drivers/tls.ts'
import type { UrlDriver } from '../database.ts'

/** @param database by default, that of the URL */
type Run = (attempt: Attempt, command: Document, database?: string) => Promise<Document>
export type MongodbConnection = DatabaseConnection & { readonly run: Run }

export const collection = 'firedrill_set'
const forwardedParameter = /^(w|journal|wtimeoutMS|readConcernLevel|authSource|authMechanism|appName)$/i
/** The privilege action of each command that writes. */
const writeActions: Readonly<Record<string, string>> = {
  insert: 'insert',
  findAndModify: 'find, insert and update',
  delete: 'remove',
  drop: 'dropCollection',
}
/** From src/mongo/base/error_codes.yml. Atlas's proxy has one code for all its errors. */
const codes = { unauthorized: 13, authenticationFailed: 18, atlas: 8000, notWritablePrimary: 10_107 }

function classify(error: unknown, command = ''): unknown {
  // After a write concern error, whatever its code, the write has been applied and may be rolled back.
  if (!(error instanceof MongoServerError) || error instanceof MongoWriteConcernError) return error
  const { code, message } = error
  if (code === codes.notWritablePrimary) return new DriverError(message, { outcome: 'failed' })
  if (code === codes.authenticationFailed || /requires authentication|bad auth/.test(message))
    return rejectedLogin(message.replace(/\.$/, ''))
  if (code === codes.unauthorized || (code === codes.atlas && message.includes('not allowed')))
    return missingGrant('not authorized', `${writeActions[command] ?? command} on the collection ${collection}`)
  return error
}

/** Follows MongoDB's specification "Initial DNS Seedlist Discovery". */
export async function resolveSeedList(url: DatabaseUrl): Promise<DatabaseUrl> {
  const { host } = url.hosts[0]!
  const records = await dns.resolveSrv(`_mongodb._tcp.${host}`).catch(() => [])
  const domain = host.split('.').length > 2 ? host.slice(host.indexOf('.')) : `.${host}`
  if (records.length === 0 || records.some(({ name }) => !name.endsWith(domain)))
    throw new EnvironmentError(`the SRV records of ${host} are missing or outside ${domain}; check the name`)
  const [text = []] = await dns.resolveTxt(host).catch(() => [])
  const authSource = new URLSearchParams(text.join('')).get('authSource')
  const parameters = authSource === null ? url.parameters : { authSource, ...url.parameters }
  return { ...url, parameters, hosts: records.map(({ name, port }) => ({ host: name, port })) }
}

export function createClient(url: DatabaseUrl, address: DatabaseHost, maxPoolSize: number): MongoClient {
  const forwarded = new URLSearchParams(
    Object.entries(url.parameters).filter(([name]) => forwardedParameter.test(name)),
  )
  const options: MongoClientOptions = {
    directConnection: true,
    retryReads: false,
    retryWrites: false,
    maxAdaptiveRetries: 0,
    maxPoolSize,
    serverMonitoringMode: 'poll',
    connectTimeoutMS: connectTimeoutMs,
  }
  if (url.user !== '') options.auth = { username: url.user, password: url.password }
  if (requiresTls(url.tls)) Object.assign(options, { tls: true }, tlsOptions(url.tls, address.host))
  return new MongoClient(
    `mongodb://${formatHost(address)}/${encodeURIComponent(url.path)}?${forwarded.toString()}`,
    options,
  )
}

/** @param hello the server's reply to the `hello` command */
export function statusOf({ isWritablePrimary, secondary, primary }: Document): ServerStatus {
  const problem = isWritablePrimary || (secondary && primary) ? null : 'not replicating from a primary'
  return { role: isWritablePrimary ? 'primary' : 'standby', problem, acceptsWrites: isWritablePrimary }
}

/** @throws DriverError if the load could not follow a failover */
export function requireAllMembers(url: DatabaseUrl, { hosts = [] }: Document): void {
  if (hosts.length > url.hosts.length && url.parameters['directConnection'] !== 'true')
    throw new DriverError(
      `the URL lacks members that can become primary; list ${hosts.join()}, or add directConnection=true for an address that follows the primary`,
      { cause: 'contract' },
    )
}

/** @throws EnvironmentError if the library rejects the URL's parameters */
function checkParameters(url: DatabaseUrl): void {
  try {
    if (createClient(url, url.hosts[0]!, 1).db().writeConcern?.w === 0) throw new Error('w=0 acknowledges no write')
  } catch (error) {
    throw new EnvironmentError(`cannot use the MongoDB URL (${(error as Error).message}); correct its parameters`)
  }
}

/**
 * @param maxPoolSize the size of the library's own socket pool. Because of that pool, one client per server is enough.
 */
export function connectMongodb(url: DatabaseUrl, address: DatabaseHost, maxPoolSize: number): MongodbConnection {
  const client = createClient(url, address, maxPoolSize)
  const { w, j, wtimeout } = client.writeConcern ?? {}
  const writeConcern = client.writeConcern && { w, j, wtimeout }
  const readConcern = client.readConcern ?? (w === 'majority' ? { level: 'majority' } : undefined)
  /** The server's address in its replica set. Null for a router (mongos) or a standalone server. */
  let node: string | null = null
  let isClosed = false
  const close = (): void => {
    isClosed = true
    client.close().catch(() => {})
  }
  // Close the client once it has lost its connections. The library would otherwise queue operations until it
  // reconnects.
  client.on('connectionPoolCleared', () => setImmediate(close))
  client.on('serverHeartbeatSucceeded', ({ reply }) => (node = reply['me'] ?? null))

  const run: Run = async (attempt, command, database) => {
    const [name = ''] = Object.keys(command)
    const complete = name in writeActions ? { ...command, writeConcern } : command
    try {
      const reply = await attempt.send(() => client.db(database).command(complete, { ignoreUndefined: true }))
      if ('writeErrors' in reply) throw new MongoServerError(reply['writeErrors'][0])
      return reply
    } catch (error) {
      throw classify(error, name)
    }
  }
  async function find(attempt: Attempt, keys: readonly string[], isLocal: boolean): Promise<Document[]> {
    const command = { find: collection, filter: { _id: { $in: keys } }, batchSize: keys.length, singleBatch: true }
    return (await run(attempt, isLocal ? command : { ...command, readConcern }))['cursor'].firstBatch
  }
  function items(key: string): Items {
    const modify = (attempt: Attempt, update: Document) =>
      run(attempt, { findAndModify: collection, query: { _id: key }, update, upsert: true })
    return {
      async read(attempt, isLocal) {
        const [document] = await find(attempt, [key], isLocal)
        return {
          node,
          items: Object.entries<number>(document?.['items'] ?? {}).map(([id, value]) => [Number(id), value]),
        }
      },
      async put(attempt, [id, value]) {
        const old = (await modify(attempt, { $set: { [`items.${id}`]: value } }))['value']?.items?.[id]
        return { node, replaced: old === undefined ? [] : [old] }
      },
      delete: (attempt, id) => modify(attempt, { $unset: { [`items.${id}`]: 1 } }).then(() => ({ node })),
      async increase(attempt, amounts) {
        await modify(attempt, { $inc: Object.fromEntries(amounts.map(([id, amount]) => [`items.${id}`, amount])) })
        return { node }
      },
    }
  }

  return {
    run,
    open: () =>
      new Promise((resolve, reject) => {
        client.once('serverHeartbeatFailed', ({ failure }) => reject(failure))
        client.connect().then(
          () => resolve(),
          (error: unknown) => reject(classify(error)),
        )
      }),
    status: (attempt) => run(attempt, { hello: 1 }).then(statusOf),
    setup: async (attempt) => requireAllMembers(url, await run(attempt, { hello: 1 })),
    ping: (attempt) => run(attempt, { ping: 1 }).then(() => ({ outcome: 'ok', node })),
    async add(key, value, attempt) {
      await run(attempt, { insert: collection, documents: [{ _id: key, value }] })
      return { outcome: 'ok', node }
    },
    find: async (keys, attempt, isLocal = true) =>
      (await find(attempt, keys, isLocal)).map(({ _id: key, value }) => [key, String(value)]),
    items,
    async query(text, attempt) {
      const [name = '', ...path] = text.trim().split('.')
      const pipeline = [{ $project: { key: `$${path.join('.')}` } }]
      const documents = await attempt.send(() => client.db().collection(name).aggregate(pipeline).toArray())
      return documents.map(({ key }) => [String(key)])
    },
    isClosed: () => isClosed,
    close,
  }
}

export const driver: UrlDriver = {
  connect: connectMongodb,
  connections: 1,
  async prepareUrl(stated) {
    const url = stated.scheme === 'mongodb+srv' ? await resolveSeedList(stated) : stated
    checkParameters(url)
    return url
  },
}

// Connections for `mongodb:` URLs. A key is a document of the collection firedrill_set, and its items are fields.
import dns from 'node:dns/promises'
import { type Document, MongoClient, type MongoClientOptions, MongoServerError, MongoWriteConcernError } from 'mongodb'
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import { requiresTls } from '#protocol/tls-settings.ts'
import { EnvironmentError } from '#runtime/errors.ts'
import { type Attempt, connectTimeoutMs } from './attempt.ts'
import type { Database, DatabaseConnection } from './database.ts'
import { DriverError } from './driver.ts'
import type { Items } from './items.ts'
import { missingGrant, ownershipMarks, rejectedLogin, requireOwnership } from './ownership.ts'
import { tlsOptions } from './tls.ts'

type Run = (attempt: Attempt, command: Document) => Promise<Document>

const collection = 'firedrill_set'
/** This document has the ownership `mark`, and the prefixes of the `runs` that use the collection. */
const owner = { _id: 'owner' }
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

async function claim(run: Run, attempt: Attempt, prefix: string): Promise<void> {
  const listing = { listCollections: 1, filter: { name: collection }, nameOnly: true, authorizedCollections: true }
  const isNew = (await run(attempt, listing))['cursor'].firstBatch.length === 0
  // Tests the grant for the teardown.
  await run(attempt, { delete: collection, deletes: [{ q: { _id: prefix }, limit: 1 }] })
  const { value } = await run(attempt, {
    findAndModify: collection,
    query: { ...owner, mark: { $in: Object.values(ownershipMarks) }, isDropping: { $ne: true } },
    update: { $addToSet: { runs: prefix }, $setOnInsert: { mark: ownershipMarks.temporary } },
    upsert: isNew,
    new: true,
  })
  requireOwnership(`collection ${collection}`, value?.mark)
}

async function release(run: Run, attempt: Attempt, prefix: string): Promise<void> {
  const updateOwner = (query: Document, update: Document) =>
    run(attempt, { findAndModify: collection, query: { ...owner, ...query }, update })
  await run(attempt, { delete: collection, deletes: [{ q: { _id: { $regex: `^${prefix}` } }, limit: 0 }] })
  await updateOwner({ runs: prefix }, { $pull: { runs: prefix } })
  if ((await run(attempt, { find: collection, limit: 2 }))['cursor'].firstBatch.length > 1) return
  // The flag keeps another run from claiming the collection just before it is dropped.
  const { value } = await updateOwner({ mark: ownershipMarks.temporary, runs: [] }, { $set: { isDropping: true } })
  if (value === null) return
  await run(attempt, { drop: collection }).catch(async (error: unknown) => {
    if (error instanceof DriverError) await updateOwner({}, { $unset: { isDropping: 1 } })
    throw error
  })
}

function createClient(url: DatabaseUrl, { host, port }: DatabaseHost, maxPoolSize: number): MongoClient {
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
  if (requiresTls(url.tls)) Object.assign(options, { tls: true }, tlsOptions(url.tls, host))
  return new MongoClient(`mongodb://${host}:${port}/${encodeURIComponent(url.path)}?${forwarded.toString()}`, options)
}

function connectMongodb(url: DatabaseUrl, client: MongoClient): DatabaseConnection {
  const { w, j, wtimeout } = client.writeConcern ?? {}
  const writeConcern = client.writeConcern && { w, j, wtimeout }
  const readConcern = client.readConcern ?? (w === 'majority' ? { level: 'majority' } : undefined)
  /** Null for a router or a standalone server. */
  let node: string | null = null
  let isClosed = false
  const close = (): void => {
    isClosed = true
    client.close().catch(() => {})
  }
  // The library would queue operations until it has reconnected.
  client.on('connectionPoolCleared', () => setImmediate(close))
  client.on('serverHeartbeatSucceeded', ({ reply }) => (node = reply['me'] ?? null))

  const run: Run = async (attempt, command) => {
    const [name = ''] = Object.keys(command)
    const complete = name in writeActions ? { ...command, writeConcern } : command
    try {
      const reply = await attempt.send(() => client.db().command(complete, { ignoreUndefined: true }))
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
    open: () =>
      new Promise((resolve, reject) => {
        client.once('serverHeartbeatFailed', ({ failure }) => reject(failure))
        client.connect().then(
          () => resolve(),
          (error: unknown) => reject(classify(error)),
        )
      }),
    async status(attempt) {
      const { isWritablePrimary, secondary, primary } = await run(attempt, { hello: 1 })
      const problem = isWritablePrimary || (secondary && primary) ? null : 'not replicating from a primary'
      return { role: isWritablePrimary ? 'primary' : 'standby', problem, acceptsWrites: isWritablePrimary }
    },
    async setup(attempt, prefix) {
      const { hosts = [] } = await run(attempt, { hello: 1 })
      if (hosts.length > url.hosts.length && url.parameters['directConnection'] !== 'true')
        throw new DriverError(
          `the URL lacks members that can become primary; list ${hosts.join()}, or add directConnection=true for an address that follows the primary`,
          { cause: 'contract' },
        )
      if (prefix !== undefined) await claim(run, attempt, prefix)
    },
    teardown: (attempt, prefix) => release(run, attempt, prefix),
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

/** The library has its own pool. @throws EnvironmentError if it rejects the URL's parameters */
export function createMongodb(url: DatabaseUrl, maxPoolSize: number): Database {
  try {
    if (createClient(url, url.hosts[0]!, 1).db().writeConcern?.w === 0) throw new Error('w=0 acknowledges no write')
  } catch (error) {
    throw new EnvironmentError(`cannot use the MongoDB URL (${(error as Error).message}); correct its parameters`)
  }
  return { connect: (address) => connectMongodb(url, createClient(url, address, maxPoolSize)), poolSize: 1 }
}

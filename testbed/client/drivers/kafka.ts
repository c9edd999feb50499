// The driver for `kafka:` URLs. Like a real client, one that is cut off together with the old leader keeps writing to it.
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import { retryUntilSuccess } from '#runtime/wait.ts'
import { Attempt, invokeWith } from './attempt.ts'
import { createDatabaseDriver, createServer, type DatabaseOptions, type Discovery, type Server } from './database.ts'
import { type ConfiguredDriver, DriverError, readResult } from './driver.ts'
import { connectKafka, type Partition, topicOfRun } from './kafka-partition.ts'

/** Uses the URL's hosts until they name the partition's replicas. A bootstrap host may be a load balancer. */
function discoverReplicas(url: DatabaseUrl, poolSize: number): Discovery {
  const known = new Map<string, Server>()
  const replicas = new Set<Server>()
  function serverAt(address: DatabaseHost): Server {
    const name = `${address.host}:${address.port}`
    if (!known.has(name)) known.set(name, createServer({ connect: connectKafka.bind(null, url), poolSize }, address))
    return known.get(name)!
  }
  const bootstrap = url.hosts.map(serverAt)
  function servers(): readonly Server[] {
    for (const { status } of known.values())
      for (const address of status?.brokers ?? []) replicas.add(serverAt(address))
    return replicas.size === 0 ? bootstrap : [...replicas]
  }
  return {
    servers,
    monitors: bootstrap,
    checkReady() {
      const roles = servers().flatMap(({ status }) => (status?.acceptsWrites ? status.role : []))
      if (roles.join() !== 'primary') throw new Error('the brokers have not agreed on a leader yet')
    },
  }
}

export function createKafkaDriver(url: DatabaseUrl, poolSize: number, options: DatabaseOptions): ConfiguredDriver {
  const { run, isReadOnly } = options
  const prefix = run === undefined ? '' : `${run}:`
  const open = (path: string) => createDatabaseDriver(discoverReplicas({ ...url, path }, poolSize), options)
  const published = open(url.path || (run === undefined ? '' : topicOfRun(run)))
  const processed = url.parameters['processed'] ? open(url.parameters['processed']) : published
  const topics = new Set([published, processed])
  const read = invokeWith({
    contains: ({ key, id }, attempt) =>
      published.onPrimary(attempt, async (link) => {
        if (isReadOnly) return link.ping(attempt)
        const record = await (link as Partition).recordAt(attempt, Number(id))
        return readResult(String(record?.key) === prefix + key)
      }),
    progress: (_read, attempt) =>
      processed.onPrimary(attempt, async (link) => ({
        outcome: 'ok',
        value: await (link as Partition).offset(attempt),
      })),
  })
  return {
    ...published,
    declaredWorkloads: processed === published ? [] : ['queue'],
    invoke: (invocation, timeoutMs) =>
      invocation.kind === 'read' ? read(invocation, timeoutMs) : published.invoke(invocation, timeoutMs),
    async setup(timeoutMs) {
      if (isReadOnly && url.path === '')
        throw new DriverError('read-only mode needs an existing topic; write kafka://HOSTS/TOPIC', {
          cause: 'contract',
        })
      // A new topic takes a moment to reach every broker.
      const retry = { intervalMs: 100, isTransient: (error: unknown) => !(error instanceof DriverError) }
      await Promise.all(
        [...topics].map((topic) => retryUntilSuccess(() => topic.setup!(timeoutMs), timeoutMs / 2, retry)),
      )
    },
    async deliveries(timeoutMs) {
      const attempt = new Attempt(timeoutMs)
      const readOwn = async (topic: typeof published) => {
        const { rows, next } = await topic.onPrimary(attempt, (link) => (link as Partition).readLog(attempt))
        const own = [...rows].filter(([, [key]]) => key.startsWith(prefix))
        return {
          entries: own.map(([offset, [key]]): [number, string] => [offset, key.slice(prefix.length)]),
          end: next,
        }
      }
      const [{ entries: all }, receipts] = [await readOwn(published), await readOwn(processed)]
      const done = new Set(receipts.entries.map(([, key]) => key))
      // Consumers read a partition in order, so they have passed every record before the last one that they processed.
      return { ...receipts, backlog: all.length - 1 - all.findLastIndex(([, key]) => done.has(key)) }
    },
    close: () => topics.forEach((topic) => topic.close()),
  }
}

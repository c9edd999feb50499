// The driver for database URLs. It polls all servers in the background, so no operation waits for an unreachable host.
import type { Peers } from '#protocol/driver.ts'
import type { DatabaseHost } from '#protocol/database-url.ts'
import { monotonicMs } from '#runtime/clock.ts'
import { Attempt, invokeWith } from './attempt.ts'
import { type ConfiguredDriver, DriverError, type Invocation, readResult, type Result, type Row } from './driver.ts'
import { byPreference, type Connection, Endpoint, type ServerStatus } from './endpoint.ts'
import { invokeOnItems, type Items } from './items.ts'
import { repeat } from '#runtime/repeat.ts'

export interface DatabaseConnection extends Connection<ServerStatus> {
  /** Only role probes call this, so that it does not delay a client's search for the primary. */
  peers?(attempt: Attempt): Promise<Peers>
  setup?(attempt: Attempt): Promise<void>
  add(key: string, value: number, attempt: Attempt): Promise<Result>
  find(keys: readonly string[], attempt: Attempt, isLocal?: boolean): Promise<readonly Row[]>
  items(key: string): Items
  /** Runs a user's `verify.query`, which lists the stored keys. */
  query(text: string, attempt: Attempt): Promise<readonly Row[]>
}

export type Server = Endpoint<ServerStatus, DatabaseConnection>

export interface Database {
  connect(host: DatabaseHost): DatabaseConnection
  readonly poolSize: number
}

export interface Discovery {
  /** The servers that may be the primary. */
  servers(): readonly Server[]
  /** Further endpoints to poll. */
  readonly monitors?: readonly Endpoint<unknown>[]
  /** @throws if the system could not fail over yet */
  checkReady?(): void
}

/** The interval between status checks: while writes are not succeeding, under load, and without load. */
const pollMs = { searching: 100, loaded: 500, idle: 2000 }
const idleAfterMs = 10_000
const probeTimeoutMs = 2000

export function createServer(database: Database, address: DatabaseHost): Server {
  return new Endpoint(`${address.host}:${address.port}`, () => database.connect(address), database.poolSize)
}

function isLocalRead({ kind, consistency }: Invocation): boolean {
  return kind === 'read' && consistency === 'serializable'
}

/** @param query replaces the driver's own table in final reads */
export function createDatabaseDriver(discovery: Discovery, query?: string): ConfiguredDriver {
  const endpoints = (): Endpoint<unknown>[] => [...(discovery.monitors ?? []), ...discovery.servers()]
  let invokedMs = -Infinity
  let localReadMs = -Infinity
  let unacknowledgedSinceMs = Infinity
  let current: Server | undefined
  let isProbing = false

  const timer = repeat({ everyMs: pollMs.searching }, () => {
    const nowMs = monotonicMs()
    const activity = nowMs - unacknowledgedSinceMs > pollMs.loaded ? 'searching' : 'loaded'
    const servers = discovery.servers()
    for (const server of servers.filter(({ status }) => status?.acceptsWrites === false)) {
      if (servers.length > 1 || nowMs - localReadMs < idleAfterMs) server.shrink(1)
      else {
        // A single host may be a proxy, which routes only new connections to the new primary.
        server.disconnect()
        server.status = null
        server.error = new Error('does not accept writes')
      }
    }
    // The margin keeps timer jitter from postponing a check to the next tick.
    for (const each of endpoints()) each.poll(0.9 * pollMs[nowMs - invokedMs > idleAfterMs ? 'idle' : activity])
  })

  function writable(): readonly [Server, ...Server[]] {
    const candidates = discovery.servers().filter(({ status }) => status?.acceptsWrites)
    const [first, ...others] = candidates.sort(byPreference)
    if (first !== undefined) return [first, ...others.filter(({ isSilent }) => !isSilent)]
    const all = endpoints()
    const states = all.map(({ name, status, error }) => `${name}: ${error?.message ?? (status ? 'up' : 'no response')}`)
    const isRejected = all.some(({ error }) => error instanceof DriverError && error.details.cause === 'credentials')
    throw new DriverError(`no server accepts writes (${states.join('; ')})`, isRejected ? { cause: 'credentials' } : {})
  }

  /**
   * Leaves an eligible server for a nearer one only after that has served a read. After a partition, an etcd member
   * reports a leader for several seconds before it can forward requests.
   */
  function selectServer(): Server {
    const servers = writable()
    const [nearest] = servers
    if (current === undefined || !servers.includes(current)) current = nearest
    if (current !== nearest && !isProbing) {
      isProbing = true
      const attempt = new Attempt(probeTimeoutMs)
      void nearest
        .use(attempt, (link) => link.find(['probe'], attempt))
        .then(() => (current = nearest))
        .catch(() => {})
        .finally(() => (isProbing = false))
    }
    return current
  }

  async function refresh(): Promise<void> {
    await Promise.all((discovery.monitors ?? []).map((each) => each.refresh()))
    await Promise.all(discovery.servers().map((each) => each.refresh()))
  }

  function routed<Of extends Invocation>(
    work: (of: Of, link: DatabaseConnection, attempt: Attempt) => Promise<Result>,
  ) {
    return async (invocation: Of, attempt: Attempt): Promise<Result> => {
      invokedMs = monotonicMs()
      if (isLocalRead(invocation)) localReadMs = invokedMs
      if (invocation.kind === 'write') unacknowledgedSinceMs = Math.min(unacknowledgedSinceMs, invokedMs)
      const candidates = isLocalRead(invocation) ? discovery.servers().filter(({ status }) => status !== null) : []
      const [server = selectServer()] = candidates.sort(byPreference)
      const result = await server.use(attempt, (link) => work(invocation, link, attempt))
      if (invocation.kind === 'write') unacknowledgedSinceMs = Infinity
      return result
    }
  }

  async function readFrom(
    link: DatabaseConnection,
    keys: readonly string[],
    attempt: Attempt,
  ): Promise<readonly Row[]> {
    const rows = await (query === undefined ? link.find(keys, attempt) : link.query(query, attempt))
    if (!(await link.status(attempt)).acceptsWrites) throw new Error('the primary was demoted during the final read')
    return rows
  }

  return {
    invoke: invokeWith({
      add: routed(({ key, value }, link, attempt) => link.add(key, value, attempt)),
      contains: routed(async (read, link, attempt) =>
        readResult((await link.find([read.key], attempt, isLocalRead(read))).length > 0),
      ),
      shared: routed((each, link, attempt) => invokeOnItems(link.items(each.key), each, attempt, isLocalRead(each))),
    }),
    async setup(timeoutMs) {
      const attempt = new Attempt(timeoutMs)
      await refresh()
      invokedMs = monotonicMs()
      await selectServer().use(attempt, async (link) => link.setup?.(attempt))
      discovery.checkReady?.()
    },
    async finalRead(writes, timeoutMs) {
      const attempt = new Attempt(timeoutMs)
      const keys = writes.map(({ key }) => key)
      await refresh()
      // Several writable hosts may be proxies for one primary, or two primaries.
      const servers = writable()
      const results = await Promise.all(
        servers.map((each) => each.use(attempt, (link) => readFrom(link, keys, attempt))),
      )
      const found = results.map((rows) => new Set(rows.map(([key]) => key)))
      if (keys.every((key) => found.every((own) => own.has(key) === found[0]!.has(key)))) return results[0]!
      throw new Error(`${servers.map(({ name }) => name).join(' and ')} accept writes but have different keys`)
    },
    close() {
      timer.stop()
      for (const each of endpoints()) each.disconnect()
    },
  }
}

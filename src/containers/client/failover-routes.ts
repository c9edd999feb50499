// The routes of src/schema/faults/database-failover.ts. The load client serves them because it has the database's password.
import { lookup } from 'node:dns/promises'
import type { FastifyInstance } from 'fastify'
import type { FailoverSession } from '#databases/database.ts'
import { databaseOf } from '#databases/registry.ts'
import {
  adminRequest,
  cutRequest,
  dropRequest,
  failoverPorts,
  type ProbedConnection,
  type ProbeReply,
  probeRequest,
} from '#schema/faults/database-failover.ts'
import type { DatabaseHost, DatabaseUrl } from '#schema/topology/database-url.ts'
import { messageOf } from '#util/errors.ts'
import { expectShape } from '#util/malformed.ts'
import { Attempt, connectTimeoutMs } from '#drivers/attempt.ts'
import { loadUrl } from './create-driver.ts'
import { cutTransactions } from './cut-transactions.ts'
import { dropReplies, muteConnection } from './drop-replies.ts'
import type { Load } from './load.ts'
import { openTcpProbe } from './tcp-probe.ts'

/** A timer can fire this much before its deadline. */
const timerSlackMs = 20

/** @throws if the connection is not established before the deadline */
export async function openSession(url: DatabaseUrl, address: DatabaseHost, attempt: Attempt): Promise<FailoverSession> {
  const session = await databaseOf(url.scheme).failover!.connect(url, address)
  try {
    await attempt.send(async () => session.link.open?.())
    return session
  } catch (error) {
    session.link.close()
    throw error
  }
}

interface Probe extends Pick<FailoverSession, 'canWrite'> {
  readonly link: { close(): void }
}
type Quote = (text: string) => string

async function withSession<Session extends Probe, Result>(
  opening: Promise<Session>,
  work: (session: Session) => Promise<Result>,
) {
  const session = await opening
  return work(session).finally(() => session.link.close())
}

/** @param endpoint the store's URL, or its address if it has no driver */
export function addFailoverRoutes(
  control: FastifyInstance,
  store: string,
  endpoint: string | DatabaseHost,
  quote: Quote,
  write: Load['write'],
): void {
  const url = typeof endpoint === 'string' ? loadUrl(endpoint) : undefined
  const { host, port } = typeof endpoint === 'string' ? url!.hosts[0]! : endpoint
  const open = (to: DatabaseHost, attempt: Attempt): Promise<Probe> =>
    url === undefined ? openTcpProbe(to, attempt) : openSession(url, to, attempt)
  let canary: { readonly session: Probe; readonly address: DatabaseHost } | undefined

  async function canWrite(connection: ProbedConnection, attempt: Attempt): Promise<boolean> {
    const test = (session: Probe): Promise<boolean> => session.canWrite(attempt)
    if (connection === 'new') return withSession(open({ host, port }, attempt), test)
    if (connection === 'canary') {
      canary?.session.link.close()
      const address = { host: (await lookup(host, 4)).address, port }
      canary = { session: await open(address, attempt), address }
    }
    if (canary === undefined) throw new Error('the load client has restarted')
    return connection === 'old-address' ? withSession(open(canary.address, attempt), test) : test(canary.session)
  }

  control.post(`/stores/${store}/probe`, async ({ body }): Promise<ProbeReply> => {
    const { connection, timeoutMs } = expectShape(probeRequest, body)
    const attempt = new Attempt(timeoutMs)
    try {
      return { state: (await canWrite(connection, attempt)) ? 'writable' : 'read-only' }
    } catch (error) {
      if (attempt.remainingMs < timerSlackMs) return { state: 'silent' }
      const isFull = url !== undefined && databaseOf(url.scheme).failover!.connectionLimitError.test(messageOf(error))
      return { state: isFull ? 'over the limit' : 'closed', error: quote(messageOf(error)) }
    }
  })

  if (url !== undefined) addAdminRoutes(control, store, url, quote, write)
}

function addAdminRoutes(
  control: FastifyInstance,
  store: string,
  url: DatabaseUrl,
  quote: Quote,
  write: Load['write'],
): void {
  const { host } = url.hosts[0]!

  function administer(
    work: (session: FailoverSession, attempt: Attempt) => Promise<object>,
    timeoutMs = connectTimeoutMs,
  ): Promise<object> {
    const attempt = new Attempt(timeoutMs)
    const opening = openSession(url, { host, port: failoverPorts.admin }, attempt)
    return withSession(opening, (session) => work(session, attempt)).catch((error: unknown) => ({
      problem: quote(messageOf(error)),
      account: url.user === '' ? undefined : quote(url.user),
    }))
  }

  control.post(`/stores/${store}/admin`, ({ body }) => {
    const { action, timeoutMs } = expectShape(adminRequest, body)
    return administer(async (session, attempt) => {
      await session[action]?.(attempt)
      return {}
    }, timeoutMs)
  })

  control.post(`/stores/${store}/demotion-doubts`, () =>
    administer(async (session, attempt) => (await session.readDemotionDoubts?.(attempt)) ?? {}),
  )

  control.post(`/stores/${store}/refusals`, () =>
    administer(async (session, attempt) => ({ refusals: await session.countRefusals?.(attempt) })),
  )

  control.post(`/stores/${store}/clients`, () =>
    administer(async (session, attempt) => ({ clients: await session.readAttributes(attempt) })),
  )

  control.post(`/stores/${store}/sessions`, () =>
    administer(async (session, attempt) => ({ sessions: (await session.listSessions?.(attempt)) ?? [] })),
  )

  control.post(`/stores/${store}/durability`, () => administer((session, attempt) => session.readDurability(attempt)))

  control.post(`/stores/${store}/lose-volatile-state`, () =>
    administer(async (session, attempt) => ({ emptiedTables: await session.loseVolatileState(attempt) })),
  )

  control.post(`/stores/${store}/cut-transactions`, ({ body }) =>
    administer(async (session, attempt) => {
      const { patienceMs } = expectShape(cutRequest, body)
      const { address } = await lookup(host, 4)
      const startMs = performance.now()
      return cutTransactions({
        list: () => session.listTransactions!(attempt),
        write: () => write(patienceMs),
        mute: (port) => muteConnection(address, port),
        elapsedMs: () => performance.now() - startMs,
      })
    }),
  )

  control.post(`/stores/${store}/drop-replies`, ({ body }) => {
    const request = expectShape(dropRequest, body)
    const startMs = performance.now()
    const elapsedMs = (): number => performance.now() - startMs
    return administer(async (session, attempt) => {
      const { address } = await lookup(host, 4)
      try {
        const gate = await session.holdCommits(attempt)
        return await dropReplies(gate, (port) => muteConnection(address, port), request, elapsedMs)
      } finally {
        await session.release?.(attempt)
      }
    })
  })
}

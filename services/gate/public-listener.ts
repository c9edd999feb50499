// What clients and load balancers reach: the app's own paths, passed to it, and beside them the gate's.
import fastify, { type FastifyError, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify'
import { z } from 'zod'
import { largestBodyBytes } from '#protocol/attachments.ts'
import type { ReadHealth } from '#protocol/readiness.ts'
import type { Region } from '#protocol/sites.ts'
import type { Answer } from './core/gate-commands.ts'
import type { Readiness } from './core/readiness.ts'
import { longestHoldMs } from './core/write-path.ts'
import { forwardedHeader, holdHeader } from './forward.ts'
import { type Page, refusalIn, type Write } from './region-app.ts'

export interface FoundPage {
  readonly page: Page
  readonly source: 'cache' | 'app' | 'forwarded'
  readonly permitted: boolean
}

/** `stale`: it answers, with what may be old; to be preferred only to nothing. */
export interface ReadReadiness {
  readonly state: ReadHealth
  readonly reason: string
}
/** 203, "non-authoritative": a load balancer that knows no better takes it for ready. */
const statusOf = { fresh: 200, stale: 203, none: 503 } as const

/** What the listener needs of the gate. */
export interface PublicDuties {
  write(write: Write, holdMs: number): Promise<Answer>
  /** Rejects if nobody could be asked. `isForwarded`: by another gate, so it is not sent on again. */
  read(path: string, isForwarded: boolean): Promise<FoundPage>
  /** Whether the region's app answers. */
  isAppAlive(): boolean
  readyForWrites(): Readiness
  readyForReads(): ReadReadiness
  primary(): Region | null
  metrics(): Promise<{ readonly type: string; readonly text: string }>
}

const idempotencyKey = z.string().regex(/^[\x20-\x7e]{8,128}$/)

export function createPublicListener(duties: PublicDuties): FastifyInstance {
  const server = fastify({ logger: false, bodyLimit: largestBodyBytes, forceCloseConnections: true })
  const fail = (reply: FastifyReply, status: number, error: string, why: { reason: string }): FastifyReply =>
    reply.code(status).send({ error, outcome: 'failed', ...why, primary: duties.primary() })

  server.setErrorHandler<FastifyError>((error, _incoming, reply) => {
    const status = error.statusCode ?? 500
    return fail(reply, status, status < 500 ? 'malformed' : 'internal', { reason: error.message })
  })
  // What a body means, the app knows.
  server.removeAllContentTypeParsers()
  server.addContentTypeParser('*', { parseAs: 'buffer' }, (_incoming, body, done) => done(null, body))

  server.route({
    method: ['POST', 'PUT', 'PATCH', 'DELETE'],
    url: '/*',
    handler: async (incoming, reply) => {
      const key = incoming.headers['idempotency-key']
      if (!idempotencyKey.safeParse(key).success) {
        const seen = key === undefined ? 'none' : JSON.stringify(key).slice(0, 140)
        const reason = `header idempotency-key: expected 8 to 128 printable characters, saw ${seen}`
        return fail(reply, 400, 'malformed', { reason })
      }
      const holdMs = Math.min(Number(incoming.headers[holdHeader]) || 0, longestHoldMs)
      const answer = await duties.write(writeFrom(incoming), holdMs)
      return reply.code(answer.status).send(answer.body)
    },
  })
  server.get('/*', async (incoming, reply) => {
    let found
    try {
      found = await duties.read(incoming.url, incoming.headers[forwardedHeader] !== undefined)
    } catch (error) {
      return fail(reply, 503, 'unavailable', { reason: (error as Error).message })
    }
    const { page, permitted, source } = found
    void reply.header('x-firedrill-source', source)
    if (!permitted) void reply.header('x-firedrill-permit', 'none')
    if (page.status >= 400) return fail(reply, page.status, 'refused', refusalIn(String(page.body)))
    return reply.code(page.status).type(page.type).send(page.body)
  })
  server.get('/livez', async (_incoming, reply) => {
    const alive = duties.isAppAlive()
    return reply.code(alive ? 200 : 503).send({ alive })
  })
  server.get<{ Querystring: { for?: string } }>('/readyz', async (incoming, reply) => {
    const { state, reason } =
      incoming.query.for === 'writes' ? forWrites(duties.readyForWrites()) : duties.readyForReads()
    return reply.code(statusOf[state]).send({ ready: state === 'fresh', reason, primary: duties.primary() })
  })
  server.get('/metrics', async (_incoming, reply) => {
    const { type, text } = await duties.metrics()
    return reply.type(type).send(text)
  })
  return server
}

/** Of one connection, or between two gates. */
const ownHeaders: ReadonlySet<string> = new Set([
  'connection',
  'content-length',
  'expect',
  'host',
  'keep-alive',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  holdHeader,
])

/** A request that changes something, as the app sees it. */
function writeFrom({ body, headers, method, url }: FastifyRequest): Write {
  const passed = Object.entries(headers).filter(([name]) => !ownHeaders.has(name))
  return {
    method: method as Write['method'],
    path: url,
    headers: Object.fromEntries(passed) as Write['headers'],
    body: Buffer.isBuffer(body) ? body : null,
  }
}

function forWrites({ ready, reason }: Readiness): ReadReadiness {
  return { state: ready ? 'fresh' : 'none', reason }
}

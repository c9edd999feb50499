// The gate's public HTTP server. It serves the health endpoints and proxies all other paths to the app.
import fastify, { type FastifyError, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify'
import { z } from 'zod'
import { maxRequestBodyBytes } from '#services/shared/reference/attachments.ts'
import type { ReadHealth } from '#schema/steering/readiness.ts'
import type { Region } from '#schema/topology/sites.ts'
import { forwardedHeader } from '#services/shared/reference/order.ts'
import type { WriteResponse } from './core/gate-commands.ts'
import type { Readiness } from './core/readiness.ts'
import { maxForwardedDelayMs } from './core/write-path.ts'
import { holdHeader } from './forward.ts'
import { type ReadResponse, parseReason, type WriteRequest } from './region-app.ts'

export interface ReadResult {
  readonly page: ReadResponse
  readonly source: 'cache' | 'app' | 'forwarded'
  readonly permitted: boolean
}

/** A `stale` region may return outdated data and should be used only as a last resort. */
export interface ReadReadiness {
  readonly state: ReadHealth
  readonly reason: string
}
/** Stale maps to 203 (Non-Authoritative Information), which a generic load balancer treats as healthy. */
const statusOf = { fresh: 200, stale: 203, none: 503 } as const

/** Gate operations behind the public API. */
export interface PublicHandlers {
  write(write: WriteRequest, holdMs: number): Promise<WriteResponse>
  /** Rejects if no region is reachable. `isForwarded` marks a read from another gate, which is not forwarded again. */
  read(path: string, isForwarded: boolean): Promise<ReadResult>
  isAppAlive(): boolean
  readyForWrites(): Readiness
  readyForReads(): ReadReadiness
  primary(): Region | null
}

const idempotencyKey = z.string().regex(/^[\x20-\x7e]{8,128}$/)

export function createPublicListener(handlers: PublicHandlers): FastifyInstance {
  const server = fastify({ logger: false, bodyLimit: maxRequestBodyBytes, forceCloseConnections: true })
  const fail = (reply: FastifyReply, status: number, error: string, reason: string): FastifyReply =>
    reply.code(status).send({ error, outcome: 'failed', reason, primary: handlers.primary() })

  server.setErrorHandler<FastifyError>((error, _incoming, reply) => {
    const status = error.statusCode ?? 500
    return fail(reply, status, status < 500 ? 'malformed' : 'internal', error.message)
  })
  // Bodies are opaque to the gate.
  server.removeAllContentTypeParsers()
  server.addContentTypeParser('*', { parseAs: 'buffer' }, (_incoming, body, done) => done(null, body))

  server.route({
    method: ['POST', 'PUT', 'PATCH', 'DELETE'],
    url: '/*',
    handler: async (incoming, reply) => {
      const key = incoming.headers['idempotency-key']
      if (!idempotencyKey.safeParse(key).success) {
        const received = key === undefined ? 'none' : JSON.stringify(key).slice(0, 140)
        const reason = `header idempotency-key: expected 8 to 128 printable characters, found ${received}`
        return fail(reply, 400, 'malformed', reason)
      }
      const holdMs = Math.min(Number(incoming.headers[holdHeader]) || 0, maxForwardedDelayMs)
      const answer = await handlers.write(writeFrom(incoming), holdMs)
      return reply.code(answer.status).send(answer.body)
    },
  })
  server.get('/*', async (incoming, reply) => {
    let found
    try {
      found = await handlers.read(incoming.url, incoming.headers[forwardedHeader] !== undefined)
    } catch (error) {
      return fail(reply, 503, 'unavailable', (error as Error).message)
    }
    const { page, permitted, source } = found
    void reply.header('x-firedrill-source', source)
    if (!permitted) void reply.header('x-firedrill-permit', 'none')
    if (page.status >= 400) return fail(reply, page.status, 'refused', parseReason(String(page.body)))
    return reply.code(page.status).type(page.type).send(page.body)
  })
  server.get('/livez', async (_incoming, reply) => {
    const alive = handlers.isAppAlive()
    return reply.code(alive ? 200 : 503).send({ alive })
  })
  server.get<{ Querystring: { for?: string } }>('/readyz', async (incoming, reply) => {
    const { state, reason } =
      incoming.query.for === 'writes' ? forWrites(handlers.readyForWrites()) : handlers.readyForReads()
    return reply.code(statusOf[state]).send({ ready: state === 'fresh', reason, primary: handlers.primary() })
  })
  return server
}

/** Hop-by-hop and gate-to-gate headers, which are not passed to the app. */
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

function writeFrom({ body, headers, method, url }: FastifyRequest): WriteRequest {
  const passed = Object.entries(headers).filter(([name]) => !ownHeaders.has(name))
  return {
    method: method as WriteRequest['method'],
    path: url,
    headers: Object.fromEntries(passed) as WriteRequest['headers'],
    body: Buffer.isBuffer(body) ? body : null,
  }
}

function forWrites({ ready, reason }: Readiness): ReadReadiness {
  return { state: ready ? 'fresh' : 'none', reason }
}

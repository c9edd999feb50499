// Listeners for control calls: JSON, and a bearer token.
import { timingSafeEqual } from 'node:crypto'
import fastify, { type FastifyInstance } from 'fastify'
import { z } from 'zod'
import { signedNanoseconds } from '#protocol/nanoseconds.ts'
import { hybridHeader } from '#protocol/hybrid-stamp.ts'
import { kernelId, monotonicNs } from './clock.ts'
import { CpuWaitRecorder } from './cpu-wait.ts'
import { hybridClock } from './hybrid-clock.ts'
import { expectShape, Malformed } from './malformed.ts'

/** Shared by all listeners of the process. */
const cpuWait = new CpuWaitRecorder()
const cpuWaitQuery = z.object({ afterNs: signedNanoseconds })

export interface ControlListenerOptions {
  /** Where the expected token is to be found, for the caller that is refused. */
  readonly whichToken?: string
  /** Is given every error that is not the caller's. */
  readonly failed?: (error: Error) => void
}

/**
 * A listener that answers 401 to any request without `authorization: Bearer <token>`, and every failure as `{ error, reason }`: 400 where
 * a route throws `Malformed`. Routes are the caller's, but for GET /clock, the process's own clocks (`clockReply`): what a skewed wall
 * clock is proven by. GET /cpu-wait returns the run-queue delay of the process (`cpuWaitIntervals`).
 */
export function createControlListener(token: string, options: ControlListenerOptions = {}): FastifyInstance {
  const { whichToken = 'the bearer token of this world', failed } = options
  const server = fastify({ logger: false, forceCloseConnections: true })
  const expected = Buffer.from(`Bearer ${token}`)
  const kernel = kernelId()
  server.addHook('onRequest', async (incoming, reply) => {
    const seen = Buffer.from(incoming.headers.authorization ?? '')
    if (seen.length !== expected.length || !timingSafeEqual(seen, expected)) {
      await reply.code(401).send({ error: 'unauthorized', reason: `expected ${whichToken}, saw none or another` })
      return
    }
    hybridClock.receive(incoming.headers[hybridHeader])
  })
  server.addHook('onSend', async (_request, reply) => {
    reply.header(hybridHeader, hybridClock.next())
  })
  server.setErrorHandler(async (error: Error & { statusCode?: number }, _request, reply) => {
    const status = error instanceof Malformed ? 400 : (error.statusCode ?? 500)
    if (status >= 500) failed?.(error)
    const kind = status >= 500 ? 'failed' : status === 409 ? 'refused' : 'malformed'
    await reply.code(status).send({ error: kind, reason: error.message })
  })
  server.setNotFoundHandler(async (request, reply) => {
    const reason = `no such route: ${request.method} ${request.url}`
    await reply.code(404).send({ error: 'not-found', reason })
  })
  server.get('/clock', () => ({ monotonicNs: monotonicNs().toString(), wallMs: Date.now(), kernel }))
  server.get('/cpu-wait', (request) => cpuWait.since(BigInt(expectShape(cpuWaitQuery, request.query).afterNs)))
  return server
}

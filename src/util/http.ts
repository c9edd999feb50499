// The HTTP client for control APIs. Every call has a timeout.
import type { Socket } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { Agent, type buildConnector, type Dispatcher } from 'undici'
import type { z } from 'zod'
import { hybridHeader } from '#schema/load/hybrid-stamp.ts'
import { attemptRequest } from './attempt.ts'
import { CallRefused, firstIssue } from './errors.ts'
import { hybridClock } from './hybrid-clock.ts'

/**
 * Creates a keep-alive pool, because a new connection costs a WAN round trip. Each connection carries one request at a
 * time, so a hung call blocks no other (`pipelining: 0` would disable keep-alive). TCP keepalive probes start after 2 s
 * to detect peers that were killed during a partition.
 * @param perTarget maximum connections per origin; null for no limit
 */
export function createKeepAlivePool(perTarget: number | null = null): Agent {
  return new Agent({
    connect: { timeout: 1000, keepAlive: true, keepAliveInitialDelay: 2000 },
    keepAliveTimeout: 30_000,
    pipelining: 1,
    connections: perTarget,
  })
}

/** Creates a keep-alive pool of up to `perTarget` connections per origin, using sockets from `open`, such as tunnels. */
export function createPoolWithConnector(
  open: (host: string, port: number) => Promise<Socket>,
  perTarget: number,
): Agent {
  return new Agent({
    pipelining: 1,
    connections: perTarget,
    connect: ({ hostname, port }, callback) => void passSocket(open(hostname, Number(port || 80)), callback),
  })
}

async function passSocket(opening: Promise<Socket>, callback: buildConnector.Callback): Promise<void> {
  let socket: Socket
  try {
    socket = await opening
  } catch (error) {
    return callback(error as Error, null)
  }
  callback(null, socket)
}

const dispatcher = createKeepAlivePool()

export interface HttpRequest {
  readonly method: Dispatcher.HttpMethod
  /** `agent.a:9000` */
  readonly authority: string
  /** Default: `http:`. */
  readonly protocol?: string
  readonly path: string
  readonly token?: string
  readonly headers?: Readonly<Record<string, string>>
  /** Sent as JSON. */
  readonly body?: unknown
}

export interface HttpResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: string
}

/** @throws Error if no complete response arrives within `timeoutMs`; the request may still have taken effect */
export async function sendHttpRequest(
  connections: Dispatcher,
  { method, protocol = 'http:', authority, path, token, headers, body }: HttpRequest,
  timeoutMs: number,
  maxBodyBytes = Number.POSITIVE_INFINITY,
): Promise<HttpResponse> {
  const request = {
    origin: `${protocol}//${authority}`,
    path,
    method,
    headers: {
      ...headers,
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      // Fastify refuses a JSON content type without a body.
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    },
    body: body === undefined ? null : JSON.stringify(body),
    timeoutMs,
  }
  const outcome = await attemptRequest(connections, request, maxBodyBytes)
  if (outcome.status === null || outcome.body === null)
    throw outcome.cause ?? new Error(`no response within ${timeoutMs} ms`)
  return { status: outcome.status, headers: outcome.headers, body: outcome.body }
}

/**
 * @param target describes the request in error messages
 * @throws CallRefused for a status of 400 or more; Error if the body does not match the schema
 */
export function parseReply<Shape extends z.ZodType>(
  target: string,
  { status, body }: HttpResponse,
  shape: Shape,
): z.infer<Shape> {
  const parsed = parseJson(body)
  if (status >= 400) throw new CallRefused(target, status, parsed)
  const reply = shape.safeParse(parsed)
  if (reply.success) return reply.data
  throw new Error(`unexpected response ${body.slice(0, 100)} (${firstIssue(reply.error)})`)
}

function parseJson(text: string): unknown {
  if (text === '') return null
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

export interface Call<Shape extends z.ZodType> extends HttpRequest {
  readonly reply: Shape
  readonly timeoutMs: number
  /** Overrides the shared pool, for example with `WarmConnections.ready`. */
  readonly connections?: Dispatcher
}

/**
 * Makes one JSON call. `timeoutMs` covers connecting, sending and receiving.
 * @throws CallRefused for a status of 400 or more; any other Error means that the outcome is unknown
 */
export async function call<Shape extends z.ZodType>(options: Call<Shape>): Promise<z.infer<Shape>> {
  const { connections = dispatcher, method, authority, path, reply, timeoutMs } = options
  const headers = { ...options.headers, [hybridHeader]: hybridClock.next() }
  const response = await sendHttpRequest(connections, { ...options, headers }, timeoutMs)
  hybridClock.receive(response.headers[hybridHeader])
  // undici releases the connection in the next event loop iteration. Wait for that, or the next call would open a new
  // one.
  await setImmediate()
  return parseReply(`${method} http://${authority}${path}`, response, reply)
}

/** The port of an HTTP or HTTPS URL, even if it is the default. */
export function portOfUrl({ port, protocol }: URL): number {
  if (port !== '') return Number(port)
  return protocol === 'https:' ? 443 : 80
}

// Calls to control listeners. Every call has a time limit; errors name the other side.
import type { Socket } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { Agent, type buildConnector, type Dispatcher } from 'undici'
import type { z } from 'zod'
import { hybridHeader } from '#protocol/hybrid-stamp.ts'
import { attempt } from './attempt.ts'
import { CallRefused } from './call-refused.ts'
import { firstIssue } from './first-issue.ts'
import { hybridClock } from './hybrid-clock.ts'

/**
 * Connections are kept: over the WAN a new one costs a round trip. One request at a time on each, so that a hung call holds up no
 * other (pipelining 0 would close each connection after its first call). An idle one is probed after two seconds: whoever is there
 * has forgotten those of a process that was killed behind a cut, and the next call would be lost on them.
 * @param perTarget at most so many; null: as many as there are calls at once
 */
export function keptConnections(perTarget: number | null = null): Agent {
  return new Agent({
    connect: { timeout: 1000, keepAlive: true, keepAliveInitialDelay: 2000 },
    keepAliveTimeout: 30_000,
    pipelining: 1,
    connections: perTarget,
  })
}

/** HTTP over connections that `open` makes: tunnels, say. They are kept. @param perTarget at most so many */
export function connectionsBy(open: (host: string, port: number) => Promise<Socket>, perTarget: number): Agent {
  return new Agent({
    pipelining: 1,
    connections: perTarget,
    connect: ({ hostname, port }, callback) => void hand(open(hostname, Number(port)), callback),
  })
}

async function hand(opening: Promise<Socket>, callback: buildConnector.Callback): Promise<void> {
  let socket: Socket
  try {
    socket = await opening
  } catch (error) {
    return callback(error as Error, null)
  }
  callback(null, socket)
}

const dispatcher = keptConnections()

/**
 * Connections that are kept warm for calls which may not wait for a new one. There are two sets, warmed in turns: a call takes the
 * set that is at rest, since on the other the warming itself is under way for a round trip.
 */
export class WarmConnections {
  #resting = keptConnections()
  #warming = keptConnections()
  /** Number of sets that may lack a connection. */
  #cold = 2

  constructor() {
    const lost = (): void => void (this.#cold = 2)
    for (const set of [this.#resting, this.#warming]) set.on('disconnect', lost).on('connectionError', lost)
  }

  /** How often to call `warm`, ms: rarely, unless a connection was lost. */
  get warmEveryMs(): number {
    return this.#cold > 0 ? 2000 : 10_000
  }

  /** For a call that matters. */
  get ready(): Dispatcher {
    return this.#resting
  }

  /** @param ask makes short calls by the connections it is given, and never rejects; to be done well before the next turn */
  async warm(ask: (connections: Dispatcher) => Promise<unknown>): Promise<void> {
    this.#cold = Math.max(0, this.#cold - 1)
    const turn = this.#resting
    this.#resting = this.#warming
    this.#warming = turn
    await ask(turn)
  }
}

export interface HttpRequest {
  readonly method: Dispatcher.HttpMethod
  /** `agent.a:9000` */
  readonly authority: string
  readonly path: string
  readonly token?: string
  readonly headers?: Readonly<Record<string, string>>
  /** Sent as JSON. */
  readonly body?: unknown
}

export interface HttpAnswer {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: string
}

/** @throws Error if no whole answer came within `timeoutMs`: what was asked may have been done all the same */
export async function exchange(
  connections: Dispatcher,
  { method, authority, path, token, headers, body }: HttpRequest,
  timeoutMs: number,
): Promise<HttpAnswer> {
  const request = {
    origin: `http://${authority}`,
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
  const ending = await attempt(connections, request, Number.POSITIVE_INFINITY)
  if (ending.status === null || ending.body === null)
    throw ending.cause ?? new Error(`no answer within ${timeoutMs} ms`)
  return { status: ending.status, headers: ending.headers, body: ending.body }
}

/**
 * @param target what was asked, as errors name it
 * @throws CallRefused for a status of 400 or more; Error for an answer of another shape
 */
export function replyOf<Shape extends z.ZodType>(
  target: string,
  { status, body }: HttpAnswer,
  shape: Shape,
): z.infer<Shape> {
  const parsed = parseJson(body)
  if (status >= 400) throw new CallRefused(target, status, parsed)
  const reply = shape.safeParse(parsed)
  if (reply.success) return reply.data
  throw new Error(`unexpected answer ${body.slice(0, 100)} (${firstIssue(reply.error)})`)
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
  /** Those of a `WarmConnections`, where a new one would be too slow. */
  readonly connections?: Dispatcher
}

/**
 * One JSON call. `timeoutMs` bounds the whole of it.
 * @throws CallRefused for a status of 400 or more; any other Error means that the outcome is unknown
 */
export async function call<Shape extends z.ZodType>(options: Call<Shape>): Promise<z.infer<Shape>> {
  const { connections = dispatcher, method, authority, path, reply, timeoutMs } = options
  const headers = { ...options.headers, [hybridHeader]: hybridClock.next() }
  const answer = await exchange(connections, { ...options, headers }, timeoutMs)
  hybridClock.receive(answer.headers[hybridHeader])
  // The connection is free for the next call only after this turn of the loop; a call before that would open another.
  await setImmediate()
  return replyOf(`${method} http://${authority}${path}`, answer, reply)
}

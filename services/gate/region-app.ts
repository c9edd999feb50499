// The app of the gate's own region, over HTTP. What its answers mean is the contract of docs/how-to/bring-your-own-app.md.
import type { IncomingHttpHeaders } from 'node:http'
import { z } from 'zod'
import { orderReply } from '#protocol/order.ts'
import { attempt, createConnections, type EndingWithHeaders } from '#runtime/attempt.ts'
import type { Served } from './core/gate-commands.ts'
import { Room } from './room.ts'

/** A request that changes something, as it came from a client. */
export interface Write {
  readonly method: 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer | null
}

/** What was found at a path. */
export interface Page {
  readonly status: number
  readonly type: string
  readonly body: Buffer
  /** For how long it may be kept; 0: not at all. */
  readonly maxAgeS: number
}

/** A commit takes about 90 ms, so these are 400 writes per second, and 50 through a stall of 0.8 s. */
const roomForWrites = { most: 40, atOnce: 12, growMs: 20, longestQueue: 200 }
/** A peak, or a link that stalls for a moment, is waited out. */
const queueMs = 1000
const readTimeoutMs = 1000
const aliveTimeoutMs = 1500

export class RegionApp {
  readonly #origin: string
  readonly #connections = createConnections()
  readonly #room = new Room(roomForWrites)

  /** @param authority `app.a:8080` */
  constructor(authority: string) {
    this.#origin = `http://${authority}`
  }

  /** Ends by `deadlineMs`; the app goes on with the write. */
  async write(write: Write, deadlineMs: number): Promise<Served> {
    const refusal = await this.#room.enter(Math.min(queueMs, Math.ceil(deadlineMs - performance.now())))
    if (refusal !== null) return refusal
    const { promise, resolve } = Promise.withResolvers<Served>()
    const withinMs = Math.max(1, Math.ceil(deadlineMs - performance.now()))
    const reason = `expected an answer of the app within ${withinMs} ms, saw none yet`
    const timer = setTimeout(() => resolve({ kind: 'unanswered', reason }), withinMs)
    void this.#send(write).then((served) => {
      clearTimeout(timer)
      this.#room.leave()
      return resolve(served)
    })
    return await promise
  }

  async #send(write: Write): Promise<Served> {
    const { body, error, sentNs, status } = await attempt(this.#connections, {
      ...write,
      origin: this.#origin,
      timeoutMs: null,
    })
    if (sentNs === null) return { kind: 'not-done', reason: `the app can't be reached: ${error}` }
    if (status === null || body === null) return { kind: 'unanswered', reason: `the app gave no answer: ${error}` }
    return servedFrom(status, body)
  }

  /** Writes that wait for a place go another way. */
  turnAway(reason: string): void {
    this.#room.turnAway(reason)
  }

  /** @throws Error if it gives no answer, or says that it can't tell */
  async read(path: string): Promise<Page> {
    const { bytes, error, headers, status } = await this.#get(path, readTimeoutMs)
    if (status === null || bytes === null) throw new Error(`the app gave no answer: ${error}`)
    if (status >= 500) throw new Error(`the app: ${reasonIn(String(bytes))}`)
    return pageOf(status, headers, bytes)
  }

  /** Whether it answers at all. */
  async isAlive(): Promise<boolean> {
    const { status } = await this.#get('/livez', aliveTimeoutMs)
    return status !== null && status < 500
  }

  #get(path: string, timeoutMs: number): Promise<EndingWithHeaders> {
    return attempt(this.#connections, { origin: this.#origin, method: 'GET', path, headers: {}, body: null, timeoutMs })
  }

  async close(): Promise<void> {
    await this.#connections.destroy()
  }
}

export function pageOf(status: number, headers: IncomingHttpHeaders, body: Buffer): Page {
  const maxAgeS = Number(/(?:^|[\s,])max-age=(\d+)/.exec(headers['cache-control'] ?? '')?.[1] ?? 0)
  return { status, type: headers['content-type'] ?? 'text/plain', body, maxAgeS }
}

/** What the app's answer to a write means. */
export function servedFrom(status: number, text: string): Served {
  if (status === 503) return { kind: 'not-done', reason: reasonIn(text) }
  if (status >= 400 && status < 500) return { kind: 'refused', status, error: 'refused', ...refusalIn(text) }
  if (status !== 200 && status !== 201) return { kind: 'unanswered', reason: reasonIn(text) }
  const reply = orderReply.safeParse(parsed(text))
  if (reply.success) return { kind: 'committed', status, reply: reply.data }
  const expected = 'expected JSON with id, epoch and region (docs/how-to/bring-your-own-app.md, rule 3)'
  return { kind: 'unanswered', reason: `the app answered ${status}: ${expected}, saw ${text.slice(0, 100)}` }
}

const errorBody = z.union([
  z.object({ message: z.string() }).transform(({ message }) => message),
  z.object({ reason: z.string() }).transform(({ reason }) => reason),
])

/** The `message` or `reason` of an error in JSON, else its text. */
function reasonIn(text: string): string {
  const reason = errorBody.safeParse(parsed(text))
  return (reason.success ? reason.data : text).slice(0, 300)
}

const movedBody = z.object({ home: z.string().max(100) })

/** With the `home` that it names, if the user has moved. */
export function refusalIn(text: string): { readonly reason: string; readonly home?: string } {
  return { reason: reasonIn(text), ...movedBody.safeParse(parsed(text)).data }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

// One attempt over HTTP: sent at most once, bounded in time, and its end told apart by whether it was sent at all.
import type { IncomingHttpHeaders } from 'node:http'
import { Agent, type Dispatcher } from 'undici'
import { monotonicNs } from './clock.ts'

/** How one attempt ended, as far as whoever made it can know. */
export interface Ending {
  /** When the request began to be written to a connection; null if it never was. */
  readonly sentNs: bigint | null
  readonly status: number | null
  /** The whole body; null if the answer broke off or never came. */
  readonly body: string | null
  /** Why there is no whole answer: `timeout`, or an error code such as ECONNREFUSED. */
  readonly error: string | null
}

export interface EndingWithHeaders extends Ending {
  /** Empty until there is a status. */
  readonly headers: IncomingHttpHeaders
  /** The undecoded body. */
  readonly bytes: Buffer | null
  /** The exception behind `error`; null after a timeout or a complete response. */
  readonly cause: Error | null
}

export interface AttemptRequest {
  /** `http://host:port`. */
  readonly origin: string
  readonly method: Dispatcher.HttpMethod
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | Buffer | null
  /** Null: as long as it takes. */
  readonly timeoutMs: number | null
}

/**
 * Connections as a browser keeps them: no pipelining, as many as are needed at once, idle ones closed by us well before the
 * other side would (HAProxy 60 s, the order service longer), so that no request meets a connection that is just being closed.
 */
export function createConnections(): Agent {
  return new Agent({
    connect: { timeout: 1000 },
    pipelining: 1,
    keepAliveTimeout: 10_000,
    keepAliveMaxTimeout: 10_000,
    headersTimeout: 0,
    bodyTimeout: 0,
  })
}

/** Never rejects: an error is an ending too, and so is a response body above `maxBodyBytes`. */
export function attempt(
  dispatcher: Dispatcher,
  request: AttemptRequest,
  maxBodyBytes = 1024 * 1024,
): Promise<EndingWithHeaders> {
  return new Promise((resolve) => {
    let sentNs: bigint | null = null
    let status: number | null = null
    let headers: IncomingHttpHeaders = {}
    let controller: Dispatcher.DispatchController | null = null
    let ended = false
    const chunks: Buffer[] = []
    let bodyBytes = 0
    const finish = (bytes: Buffer | null, error: string | null, cause: Error | null = null): void => {
      if (ended) return
      ended = true
      clearTimeout(timer)
      resolve({ sentNs, status, headers, bytes, body: bytes?.toString('utf8') ?? null, error, cause })
    }
    const giveUp = (): void => {
      finish(null, 'timeout')
      controller?.abort(new Error('timeout'))
    }
    const timer = request.timeoutMs === null ? undefined : setTimeout(giveUp, request.timeoutMs)
    dispatcher.dispatch(
      {
        origin: request.origin,
        path: request.path,
        method: request.method,
        headers: request.headers,
        body: request.body,
      },
      {
        onRequestStart(started) {
          // Called before the first byte is written: what was given up while it waited for a connection is never sent.
          if (ended) {
            started.abort(new Error('given up'))
            return
          }
          controller = started
          sentNs = monotonicNs()
        },
        onResponseStart(_controller, statusCode, received) {
          if (statusCode < 200) return
          status = statusCode
          headers = received
        },
        onResponseData(receiving, chunk) {
          bodyBytes += chunk.length
          if (bodyBytes > maxBodyBytes) receiving.abort(new Error('answer too long'))
          else chunks.push(chunk)
        },
        onResponseEnd() {
          finish(Buffer.concat(chunks), null)
        },
        onResponseError(_controller, error) {
          finish(null, (error as NodeJS.ErrnoException).code ?? error.message, error)
        },
      },
    )
  })
}

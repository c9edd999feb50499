// The interface of the gateway, and plain HTTP through it.
import type { Socket } from 'node:net'
import type { z } from 'zod'
import type { Dispatcher } from 'undici'
import { CallRefused, GatewayFailed } from '#util/errors.ts'
import { type HttpRequest, type HttpResponse, sendHttpRequest } from '#util/http.ts'
import { maxOutputBytes } from '#util/output-limit.ts'

/** The WAN's out-of-band listener: the harness's only path into sites. */
export interface Gateway {
  /** One JSON call to the WAN itself, e.g. POST /links. Throws CallRefused for 4xx and 5xx. */
  wan<Shape extends z.ZodType>(call: GatewayCall<Shape>): Promise<z.infer<Shape>>
  /** One JSON call to the control listener of `host` (such as `client.na`), through CONNECT. */
  control<Shape extends z.ZodType>(host: string, call: GatewayCall<Shape>): Promise<z.infer<Shape>>
  /** One HTTP request to any host. @throws GatewayFailed, or CallRefused if the gateway rejects the tunnel */
  request(request: SiteRequest): Promise<HttpResponse>
  /** A GET `request` with the control token. */
  get(
    host: string,
    port: number,
    path: string,
    timeoutMs: number,
    headers?: HttpRequest['headers'],
  ): Promise<HttpResponse>
  /** A raw stream to `host:port`, through CONNECT. Rejects within `timeoutMs` (default 3000). */
  connect(host: string, port: number, timeoutMs?: number): Promise<Socket>
  /** HTTP dispatcher that reaches any host through pooled CONNECT tunnels. */
  readonly tunnels: Dispatcher
  /** Opens a port on 127.0.0.1 and forwards its connections to `host:port`. */
  forward(host: string, port: number): Promise<{ readonly port: number; close(): Promise<void> }>
}

export interface GatewayCall<Shape extends z.ZodType> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  readonly path: string
  /** Control port (default: that of the first data set). */
  readonly port?: number
  readonly body?: unknown
  readonly reply: Shape
  readonly timeoutMs: number
}

export interface SiteRequest extends HttpRequest {
  /** Name of the request in error messages. */
  readonly name: string
  /** Covers the whole request and response. */
  readonly timeoutMs: number
}

/**
 * The size limit for responses to requests with a token, which go only to firedrill's own services. It is high, because
 * responses such as the final reads grow with the length of the drill.
 */
const maxControlBytes = 256 * 2 ** 20

/** Wraps an error with the request's name, unless its type already includes it. */
export function toGatewayError(name: string, error: Error): Error {
  if (error instanceof CallRefused || error instanceof GatewayFailed) return error
  return new GatewayFailed(`${name}: ${error.message}`, { cause: error })
}

/** @throws GatewayFailed, or CallRefused if the gateway rejects the tunnel */
export async function sendViaGateway(connections: Dispatcher, options: SiteRequest): Promise<HttpResponse> {
  const maxBytes = options.token === undefined ? maxOutputBytes : maxControlBytes
  try {
    return await sendHttpRequest(connections, options, options.timeoutMs, maxBytes)
  } catch (error) {
    throw toGatewayError(options.name, error as Error)
  }
}

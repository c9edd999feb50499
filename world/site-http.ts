// Plain HTTP to hosts of a world, through the gateway.
import type { Dispatcher } from 'undici'
import { CallRefused } from '#runtime/call-refused.ts'
import { sendHttpRequest, type HttpResponse, type HttpRequest } from '#runtime/http.ts'
import { maxOutputBytes } from '#runtime/output-limit.ts'
import { UserError } from '#runtime/user-error.ts'
import type { RunningWorld } from './running-world.ts'

/** Only firedrill's own services receive a token. Their responses, such as final reads, grow with the drill. */
const maxControlBytes = 256 * 2 ** 20

/** The response was missing, incomplete or invalid. The request may still have taken effect. */
export class GatewayFailed extends UserError {
  override readonly name = 'GatewayFailed'
}

/** Wraps an error with the request's name, unless its type already includes it. */
export function toGatewayError(name: string, error: Error): Error {
  if (error instanceof CallRefused || error instanceof GatewayFailed) return error
  return new GatewayFailed(`${name}: ${error.message}`, { cause: error })
}

/** @throws GatewayFailed, or CallRefused if the gateway rejects the tunnel */
export async function sendViaGateway(
  connections: Dispatcher,
  options: HttpRequest & {
    /** Name of the request in error messages. */
    readonly name: string
    /** Covers the whole request and response. */
    readonly timeoutMs: number
  },
): Promise<HttpResponse> {
  const maxBytes = options.token === undefined ? maxOutputBytes : maxControlBytes
  try {
    return await sendHttpRequest(connections, options, options.timeoutMs, maxBytes)
  } catch (error) {
    throw toGatewayError(options.name, error as Error)
  }
}

/** Sends a GET with the control token and returns the raw response. @throws like `send` */
export async function getFromSite(
  world: RunningWorld,
  host: string,
  port: number,
  path: string,
  timeoutMs: number,
  headers: Readonly<Record<string, string>> = {},
): Promise<HttpResponse> {
  const { gateway, secrets } = world
  const [method, authority] = ['GET', `${host}:${port}`] as const
  const name = `GET ${host}${path}`
  return sendViaGateway(gateway.tunnels, { name, method, authority, path, token: secrets.control, headers, timeoutMs })
}

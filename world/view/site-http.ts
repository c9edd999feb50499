// Plain HTTP to hosts of a world, through the gateway.
import { portsOf } from '#protocol/data-set.ts'
import type { Dispatcher } from 'undici'
import { CallRefused } from '#runtime/call-refused.ts'
import { exchange, type HttpAnswer, type HttpRequest } from '#runtime/http.ts'
import { ToldError } from '#runtime/told-error.ts'
import type { RunningWorld } from '../running-world.ts'

/** No whole answer came, or none that is understood: what was asked may have been done all the same. */
export class GatewayFailed extends ToldError {
  override readonly name = 'GatewayFailed'
}

/** A refusal and a failure that says what was asked stay as they are. */
export function asFailure(name: string, error: Error): Error {
  if (error instanceof CallRefused || error instanceof GatewayFailed) return error
  return new GatewayFailed(`${name}: ${error.message}`, { cause: error })
}

/** @throws GatewayFailed, or CallRefused if the gateway does not let it through */
export async function send(
  connections: Dispatcher,
  options: HttpRequest & {
    /** What errors call it. */
    readonly name: string
    /** For the whole of it. */
    readonly timeoutMs: number
  },
): Promise<HttpAnswer> {
  try {
    return await exchange(connections, options, options.timeoutMs)
  } catch (error) {
    throw asFailure(options.name, error as Error)
  }
}

/** For answers that are no JSON, and for status codes of readiness checks. @param port of the world's data set. @throws as `send` does */
export async function getFromSite(
  world: RunningWorld,
  host: string,
  port: 'app' | 'control',
  path: string,
  timeoutMs: number,
  headers: Readonly<Record<string, string>> = {},
): Promise<HttpAnswer> {
  const { gateway, secrets } = world
  const [method, authority] = ['GET', `${host}:${portsOf(world.dataSet)[port]}`] as const
  const name = `GET ${host}${path}`
  return send(gateway.tunnels, { name, method, authority, path, token: secrets.control, headers, timeoutMs })
}

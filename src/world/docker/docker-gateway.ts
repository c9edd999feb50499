// The gateway over the WAN's published port: calls to the WAN itself, and HTTP CONNECT tunnels to any host of any site.
import net from 'node:net'
import { once } from 'node:events'
import type Dockerode from 'dockerode'
import type { Dispatcher } from 'undici'
import type { z } from 'zod'
import { ports } from '#schema/topology/sites.ts'
import { CallRefused, GatewayFailed } from '#util/errors.ts'
import { createKeepAlivePool, createPoolWithConnector, type HttpResponse, parseReply } from '#util/http.ts'
import { type Gateway, type GatewayCall, sendViaGateway, type SiteRequest, toGatewayError } from '../gateway.ts'
import { connectOverSsh, httpAgentOverSsh } from './ssh-forward.ts'

/** An ES import would evaluate the lazy `WebSocket` export and load Node's bundled undici in every command. */
const http = process.getBuiltinModule('node:http')

const connectTimeoutMs = 3000
const findAgainEveryMs = 1000

type ConnectEvent = [response: { readonly statusCode?: number }, socket: net.Socket, head: Buffer]

export interface GatewayAddress {
  readonly host: string
  readonly port: number
  /** If set, `host` and `port` are reached from this `ssh://` host. */
  readonly login?: string | undefined
  /** The bearer token of the gateway. */
  readonly token: string
  /** The bearer token of the sites' control listeners. */
  readonly controlToken: string
  /** Returns the current published port, or null if there is none. The port changes when the WAN restarts. */
  readonly findPort?: () => Promise<number | null>
}

export class DockerGateway implements Gateway {
  readonly address: GatewayAddress
  /** Null while no port is published, so that the token is not sent to another process that took the old port. */
  private port: number | null
  private refreshedAtMs = Number.NEGATIVE_INFINITY
  private readonly direct: Dispatcher
  /** The tunnels are pooled, because opening one costs a round trip. */
  readonly tunnels = createPoolWithConnector((host, port) => this.connect(host, port), 16)
  private readonly forwards = new Set<net.Server>()

  constructor(address: GatewayAddress) {
    this.address = address
    this.port = address.port
    const { login } = address
    this.direct = login
      ? createPoolWithConnector((host, port) => connectOverSsh({ login, remote: `${host}:${port}` }), 8)
      : createKeepAlivePool(8)
  }

  async wan<Shape extends z.ZodType>(call: GatewayCall<Shape>): Promise<z.infer<Shape>> {
    const { host, token } = this.address
    try {
      return await sendCall(this.direct, 'wan', `${host}:${this.knownPort()}`, token, call)
    } catch (error) {
      return this.refreshAndRethrow(error)
    }
  }

  async control<Shape extends z.ZodType>(host: string, call: GatewayCall<Shape>): Promise<z.infer<Shape>> {
    return sendCall(this.tunnels, host, `${host}:${call.port ?? ports.control}`, this.address.controlToken, call)
  }

  request(request: SiteRequest): Promise<HttpResponse> {
    return sendViaGateway(this.tunnels, request)
  }

  get(host: string, port: number, path: string, timeoutMs: number, headers = {}): Promise<HttpResponse> {
    const name = `GET ${host}${path}`
    const token = this.address.controlToken
    return this.request({ name, method: 'GET', authority: `${host}:${port}`, path, token, headers, timeoutMs })
  }

  async connect(host: string, port: number, timeoutMs = connectTimeoutMs): Promise<net.Socket> {
    return this.tunnel(host, port, timeoutMs).catch(async (error: unknown) => this.refreshAndRethrow(error))
  }

  private knownPort(): number {
    if (this.port !== null) return this.port
    throw new GatewayFailed('the WAN currently has no published port')
  }

  /** Refreshes the port for later calls. The failed call is not retried, because it may have taken effect. */
  private async refreshAndRethrow(error: unknown): Promise<never> {
    const { findPort } = this.address
    const nowMs = performance.now()
    if (findPort !== undefined && !(error instanceof CallRefused) && nowMs - this.refreshedAtMs > findAgainEveryMs) {
      this.refreshedAtMs = nowMs
      // Not awaited, because Docker may hang and the call has already used up its timeout.
      void this.refreshPort(findPort)
    }
    throw error
  }

  private async refreshPort(findPort: () => Promise<number | null>): Promise<void> {
    // Keep the last known port if Docker does not respond.
    this.port = await findPort().catch(() => this.port)
  }

  private async tunnel(host: string, port: number, timeoutMs: number): Promise<net.Socket> {
    const target = `${host}:${port}`
    const { login } = this.address
    const knownPort = this.knownPort()
    const request = http.request({
      host: this.address.host,
      port: knownPort,
      method: 'CONNECT',
      path: target,
      headers: { 'proxy-authorization': `Bearer ${this.address.token}`, host: target },
      agent: login ? httpAgentOverSsh({ login, remote: `${this.address.host}:${knownPort}` }) : false,
    })
    const timer = setTimeout(
      () => request.destroy(new GatewayFailed(`the gateway did not reach ${target} within ${timeoutMs} ms`)),
      timeoutMs,
    )
    try {
      // Node emits `connect` for every response to CONNECT, whatever its status.
      const [{ statusCode = 0 }, socket, head] = (await once(request.end(), 'connect')) as ConnectEvent
      if (statusCode !== 200) {
        socket.destroy()
        throw new CallRefused(`CONNECT ${target}`, statusCode, head.toString())
      }
      if (head.length > 0) socket.unshift(head)
      return socket.setNoDelay(true)
    } catch (error) {
      throw toGatewayError(`CONNECT ${target}`, error as Error)
    } finally {
      clearTimeout(timer)
    }
  }

  async forward(host: string, port: number): Promise<{ readonly port: number; close(): Promise<void> }> {
    const open = new Set<net.Socket>()
    const server = net.createServer((near) => {
      open.add(near)
      near.on('close', () => open.delete(near))
      near.on('error', () => near.destroy())
      void this.carry(near, host, port)
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    this.forwards.add(server)
    const close = async (): Promise<void> => {
      this.forwards.delete(server)
      for (const socket of open) socket.destroy()
      await new Promise<void>((resolve) => server.close(() => resolve()))
    }
    return { port: (server.address() as net.AddressInfo).port, close }
  }

  private async carry(near: net.Socket, host: string, port: number): Promise<void> {
    const far = await this.connect(host, port).catch(() => null)
    if (far === null) {
      near.destroy()
      return
    }
    far.on('error', () => near.destroy())
    // If the local side has already disconnected, the open tunnel would keep the process alive.
    if (near.destroyed) {
      far.destroy()
      return
    }
    far.on('close', () => near.destroy())
    near.on('close', () => far.destroy())
    near.pipe(far).pipe(near)
  }

  close(): void {
    for (const connections of [this.direct, this.tunnels]) void connections.destroy()
    for (const server of this.forwards) server.close()
  }
}

/** @param target name to use in error messages */
async function sendCall<Shape extends z.ZodType>(
  connections: Dispatcher,
  target: string,
  authority: string,
  token: string,
  { reply, ...call }: GatewayCall<Shape>,
): Promise<z.infer<Shape>> {
  const name = `${call.method} ${target}${call.path}`
  const response = await sendViaGateway(connections, { ...call, name, authority, token })
  try {
    return parseReply(name, response, reply)
  } catch (error) {
    throw toGatewayError(name, error as Error)
  }
}

export function publishedGateway(facts: Dockerode.ContainerInspectInfo): number | null {
  return Number(facts.NetworkSettings.Ports[`${ports.gateway}/tcp`]?.[0]?.HostPort) || null
}

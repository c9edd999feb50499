// The gateway over the WAN's published port: calls to the WAN itself, and HTTP CONNECT tunnels to any host of any site.
import net from 'node:net'
import type { Dispatcher } from 'undici'
import type { z } from 'zod'
import { ports } from '#protocol/sites.ts'
import { CallRefused } from '#runtime/call-refused.ts'
import { connectionsBy, keptConnections, replyOf } from '#runtime/http.ts'
import type { Gateway, GatewayCall } from '../running-world.ts'
import { asFailure, GatewayFailed, send } from '../view/site-http.ts'

/** An ES import would evaluate the lazy `WebSocket` export and load Node's bundled undici in every command. */
const http = process.getBuiltinModule('node:http')

const connectTimeoutMs = 3000
const findAgainEveryMs = 1000

export interface GatewayAddress {
  readonly host: string
  readonly port: number
  /** The bearer token of the gateway. */
  readonly token: string
  /** The bearer token of the sites' control listeners. */
  readonly controlToken: string
  /** Finds the port again: Docker publishes another one when the WAN is restarted. Null: none now. */
  readonly findPort?: () => Promise<number | null>
}

export class DockerGateway implements Gateway {
  readonly address: GatewayAddress
  /** Null: Docker publishes none now, and whoever listens where it was is to get no token. */
  private port: number | null
  private soughtAtMs = Number.NEGATIVE_INFINITY
  private readonly direct = keptConnections(8)
  /** Kept, since a tunnel costs a round trip. */
  readonly tunnels = connectionsBy((host, port) => this.connect(host, port), 16)
  private readonly forwards = new Set<net.Server>()

  constructor(address: GatewayAddress) {
    this.address = address
    this.port = address.port
  }

  async wan<Shape extends z.ZodType>(call: GatewayCall<Shape>): Promise<z.infer<Shape>> {
    const { host, token } = this.address
    try {
      return await ask(this.direct, 'wan', `${host}:${this.knownPort()}`, token, call)
    } catch (error) {
      return this.lookAgain(error)
    }
  }

  async control<Shape extends z.ZodType>(host: string, call: GatewayCall<Shape>): Promise<z.infer<Shape>> {
    return ask(this.tunnels, host, `${host}:${call.port ?? ports.control}`, this.address.controlToken, call)
  }

  async connect(host: string, port: number, timeoutMs = connectTimeoutMs): Promise<net.Socket> {
    return this.tunnel(host, port, timeoutMs).catch(async (error: unknown) => this.lookAgain(error))
  }

  private knownPort(): number {
    if (this.port !== null) return this.port
    throw new GatewayFailed('Docker publishes no port of the WAN now')
  }

  /** What has failed stays failed: it may have been done. The next call goes to where the gateway is by then. */
  private async lookAgain(error: unknown): Promise<never> {
    const { findPort } = this.address
    const nowMs = performance.now()
    if (findPort !== undefined && !(error instanceof CallRefused) && nowMs - this.soughtAtMs > findAgainEveryMs) {
      this.soughtAtMs = nowMs
      // Not waited for: Docker may hang, and the call's time is over.
      void this.findAgain(findPort)
    }
    throw error
  }

  private async findAgain(findPort: () => Promise<number | null>): Promise<void> {
    // Where Docker itself does not answer, the last known one may still be it.
    this.port = await findPort().catch(() => this.port)
  }

  private async tunnel(host: string, port: number, timeoutMs: number): Promise<net.Socket> {
    const target = `${host}:${port}`
    const knownPort = this.knownPort()
    return new Promise((resolve, reject) => {
      const request = http.request({
        host: this.address.host,
        port: knownPort,
        method: 'CONNECT',
        path: target,
        headers: { 'proxy-authorization': `Bearer ${this.address.token}`, host: target },
        agent: false,
      })
      const timer = setTimeout(
        () => request.destroy(new GatewayFailed(`the gateway did not reach ${target} within ${timeoutMs} ms`)),
        timeoutMs,
      )
      const settle = (settled: () => void): void => {
        clearTimeout(timer)
        settled()
      }
      request.once('error', (error) => settle(() => reject(asFailure(`CONNECT ${target}`, error))))
      request.once('response', (response) => {
        response.resume()
        settle(() => reject(new CallRefused(`CONNECT ${target}`, response.statusCode ?? 0, null)))
      })
      request.once('connect', (response, socket, head) => {
        if (response.statusCode !== 200) {
          socket.destroy()
          settle(() => reject(new CallRefused(`CONNECT ${target}`, response.statusCode ?? 0, head.toString())))
          return
        }
        socket.setNoDelay(true)
        if (head.length > 0) socket.unshift(head)
        settle(() => resolve(socket))
      })
      request.end()
    })
  }

  async forward(host: string, port: number): Promise<{ readonly port: number; close(): Promise<void> }> {
    const open = new Set<net.Socket>()
    const server = net.createServer((near) => {
      open.add(near)
      near.on('close', () => open.delete(near))
      near.on('error', () => near.destroy())
      void this.carry(near, host, port)
    })
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(0, '127.0.0.1', resolve)
    })
    this.forwards.add(server)
    const close = async (): Promise<void> => {
      this.forwards.delete(server)
      for (const each of open) each.destroy()
      await new Promise<void>((resolve) => server.close(() => resolve()))
    }
    return { port: (server.address() as net.AddressInfo).port, close }
  }

  private async carry(near: net.Socket, host: string, port: number): Promise<void> {
    let far: net.Socket
    try {
      far = await this.connect(host, port)
    } catch {
      near.destroy()
      return
    }
    far.on('error', () => near.destroy())
    // It may have left meanwhile. Nobody else would end this connection then, which keeps the process from ending.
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

/** @param target as errors name it */
async function ask<Shape extends z.ZodType>(
  connections: Dispatcher,
  target: string,
  authority: string,
  token: string,
  { reply, ...call }: GatewayCall<Shape>,
): Promise<z.infer<Shape>> {
  const name = `${call.method} ${target}${call.path}`
  const answer = await send(connections, { ...call, name, authority, token })
  try {
    return replyOf(name, answer, reply)
  } catch (error) {
    throw asFailure(name, error as Error)
  }
}

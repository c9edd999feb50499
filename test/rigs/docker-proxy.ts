// Simulates the loss of Docker for a single process.
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { loadHostConfig } from '#runtime/config.ts'
import { findEndpoint } from '#world/docker/docker-endpoint.ts'

/** Proxies Docker's socket at another path. `disconnect` closes it and aborts all requests in flight. */
export class DockerProxy {
  readonly path: string
  readonly #server: Server
  readonly #sockets = new Set<Socket>()

  private constructor(path: string) {
    this.path = path
    this.#server = createServer({ allowHalfOpen: true }, (socket) => {
      const docker = connect({ path: findEndpoint(loadHostConfig()).options.socketPath ?? '', allowHalfOpen: true })
      for (const [from, to] of [
        [socket, docker],
        [docker, socket],
      ] as const) {
        this.#sockets.add(from)
        from.on('error', () => to.destroy())
        from.pipe(to)
      }
    })
  }

  static async open(path: string): Promise<DockerProxy> {
    const proxy = new DockerProxy(path)
    proxy.#server.listen(path)
    await once(proxy.#server, 'listening')
    return proxy
  }

  disconnect(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}

// Simulates the loss of Docker, or a faulty one, for a single process.
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { loadHostConfig } from '#util/config.ts'
import { findEndpoint } from '#world/docker/docker-endpoint.ts'

/** Proxies Docker's socket at another path. `disconnect` closes it and aborts all requests in flight. */
export class DockerProxy {
  readonly path: string
  readonly #server: Server
  readonly #sockets = new Set<Socket>()

  private constructor(path: string, edit: (request: string) => string) {
    this.path = path
    this.#server = createServer({ allowHalfOpen: true }, (socket) => {
      const docker = connect({ path: findEndpoint(loadHostConfig()).options.socketPath ?? '', allowHalfOpen: true })
      for (const [from, to] of [
        [socket, docker],
        [docker, socket],
      ] as const) {
        this.#sockets.add(from)
        from.on('error', () => to.destroy())
      }
      docker.pipe(socket)
      socket.on('data', (chunk: Buffer) => docker.write(edit(chunk.toString('latin1')), 'latin1'))
      socket.on('end', () => docker.end())
    })
  }

  /** @param edit changes each chunk that a client sends */
  static async open(path: string, edit = (request: string): string => request): Promise<DockerProxy> {
    const proxy = new DockerProxy(path, edit)
    proxy.#server.listen(path)
    await once(proxy.#server, 'listening')
    return proxy
  }

  disconnect(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}

// The part of the relay that holds back the replies to writes (contributing/fault-injection.md#commits-in-doubt).
import type { Socket } from 'node:net'

/**
 * The relay's command for holding replies. `hold`, followed by the names of the write commands, holds the replies to
 * those commands until the caller's connection closes. `list` reports the clients, and `pass` releases their replies.
 */
export const gateCommand = 'firedrill-gate'

export interface GatedClient {
  readonly socket: Socket
  transaction: 'none' | 'reading' | 'writing'
  commits: number
  /** The relay forwards no reply to this client until this promise resolves. */
  hold?: PromiseWithResolvers<void>
}

function release(client: GatedClient): void {
  client.commits = 0
  client.hold?.resolve()
}

export class RelayGate {
  readonly #clients = new Set<GatedClient>()
  #writes = new Set<string>()
  #listed: readonly GatedClient[] = []

  add(socket: Socket): GatedClient {
    const client: GatedClient = { socket, transaction: 'none', commits: 0 }
    this.#clients.add(client)
    socket.on('close', () => {
      release(client)
      this.#clients.delete(client)
    })
    return client
  }

  /** @param name of a command that is about to reach Redis, in lower case */
  observe(client: GatedClient, name: string): void {
    const { transaction } = client
    const isWrite = this.#writes.has(name)
    if (name === 'multi') client.transaction = 'reading'
    else if (name === 'exec' || name === 'discard') client.transaction = 'none'
    else if (isWrite && transaction !== 'none') client.transaction = 'writing'
    const isCommit = transaction === 'none' ? isWrite : transaction === 'writing' && name === 'exec'
    if (!isCommit || this.#writes.size === 0) return
    if (client.commits === 0) client.hold = Promise.withResolvers()
    client.commits += 1
  }

  /** Returns the reply to `gateCommand`. That of `list` is the JSON of `ClientSession[]`. */
  execute(caller: GatedClient, [action, ...writes]: readonly string[]): string {
    if (action === 'list') {
      const clients = [...this.#clients]
      this.#listed = clients.filter(({ commits }) => commits > 0)
      return JSON.stringify(
        clients.map(({ socket, commits }) => ({ address: socket.remoteAddress, port: socket.remotePort, commits })),
      )
    }
    if (action === 'pass') this.#listed.forEach(release)
    if (action === 'hold') {
      this.#writes = new Set(writes)
      caller.socket.on('close', () => {
        this.#writes.clear()
        this.#clients.forEach(release)
      })
    }
    return 'OK'
  }
}

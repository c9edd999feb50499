// A dead server refuses connections. If its relay accepted them and then closed them, clients would behave differently.
import { connect, type Server } from 'node:net'

const pollMs = 50

interface Address {
  readonly host: string | undefined
  readonly port: number
}

/** Stops listening, and starts again on `relayPort` once the server accepts a connection. */
function listenOnceServerDoes(relay: Server, relayPort: number, server: Address): void {
  if (relay.listening) relay.close()
  const probe = connect(server, () => {
    probe.destroy()
    relay.listen(relayPort, '0.0.0.0')
  })
  probe.on('error', () => setTimeout(listenOnceServerDoes, pollMs, relay, relayPort, server))
}

/** Handles an error of a connection from the relay to its server. */
export function closeIfRefused(relay: Server, server: Address, error: NodeJS.ErrnoException): void {
  const address = relay.address()
  if (error.code === 'ECONNREFUSED' && typeof address === 'object' && address !== null)
    listenOnceServerDoes(relay, address.port, server)
}

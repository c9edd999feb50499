// Stands in front of a store without a driver, so that a failover can close its connections.
// Any data on the port `relayControl` closes them.
// Usage: node main.ts STORE_PORT STORE_HOST
import { connect, createServer, type Socket } from 'node:net'
import { failoverPorts } from '#schema/faults/database-failover.ts'
import { closeIfRefused, listenOnceServerDoes } from '#util/relay-port.ts'

const store = { port: Number(process.argv[2]), host: process.argv[3], noDelay: true, allowHalfOpen: true }
const sockets = new Set<Socket>()

function forward(from: Socket, to: Socket): void {
  sockets.add(from)
  from.on('close', () => sockets.delete(from))
  from.on('error', () => to.destroy())
  from.pipe(to)
}

const relay = createServer({ noDelay: true, allowHalfOpen: true }, (client) => {
  const server = connect({ ...store, host: client.localAddress })
  server.once('error', (error) => closeIfRefused(relay, store, error))
  forward(client, server)
  forward(server, client)
})

createServer((control) => {
  control.on('error', () => {})
  control.once('data', () => {
    for (const socket of sockets) socket.destroy()
    control.end()
  })
}).listen(failoverPorts.relayControl, '0.0.0.0')
// An app may wait for the port to open before it starts.
listenOnceServerDoes(relay, failoverPorts.relay, store)

// DNS on the wire: UDP datagrams, and TCP with a two-byte length before each message (RFC 7766).
import { createSocket } from 'node:dgram'
import { createServer, type Socket } from 'node:net'
import { once } from 'node:events'

/** The encoded response, null for a malformed message, or `silence` to ignore a valid query. */
type DnsResponse = Buffer | 'silence' | null

export type DnsMessageHandler = (
  message: Buffer,
  transport: 'udp' | 'tcp',
  clientAddress: string,
) => DnsResponse | Promise<DnsResponse>

const tcpIdleMs = 5000
const maxTcpConnections = 100

/** Listens on both transports at `address:port`. @throws Error of node:net or node:dgram if the port cannot be bound */
export async function listenDns(
  address: string,
  port: number,
  answer: DnsMessageHandler,
): Promise<{ readonly port: number; close(): Promise<void> }> {
  const tcp = createServer((socket) => serveTcp(socket, answer))
  tcp.maxConnections = maxTcpConnections
  const sockets = new Set<Socket>()
  tcp.on('connection', (socket) => {
    sockets.add(socket)
    socket.on('close', () => sockets.delete(socket))
  })
  tcp.listen(port, address)
  await once(tcp, 'listening')
  const bound = (tcp.address() as { port: number }).port

  const udp = createSocket('udp4')
  udp.on('message', (message, from) => {
    // A forged source port of 0 would make `send` throw.
    if (from.port === 0) return
    // Ignore errors. They are equivalent to packet loss, and the client retries.
    Promise.try(answer, message, 'udp', from.address)
      .then((reply) => Buffer.isBuffer(reply) && udp.send(reply, from.port, from.address, () => {}))
      .catch(() => {})
  })
  udp.bind(bound, address)
  await once(udp, 'listening')
  return {
    port: bound,
    async close() {
      for (const socket of sockets) socket.destroy()
      await Promise.all([
        new Promise<void>((resolve) => udp.close(() => resolve())),
        new Promise<void>((resolve) => tcp.close(() => resolve())),
      ])
    },
  }
}

function serveTcp(socket: Socket, answer: DnsMessageHandler): void {
  let pending = Buffer.alloc(0)
  socket.setTimeout(tcpIdleMs, () => socket.destroy())
  socket.on('error', () => socket.destroy())
  socket.on('data', (chunk) => {
    pending = Buffer.concat([pending, chunk])
    while (pending.length >= 2) {
      const length = pending.readUInt16BE(0)
      if (pending.length < 2 + length) return
      Promise.try(answer, pending.subarray(2, 2 + length), 'tcp', socket.remoteAddress ?? '').then(
        (reply) => sendOverTcp(socket, reply),
        () => socket.destroy(),
      )
      pending = pending.subarray(2 + length)
    }
  })
}

function sendOverTcp(socket: Socket, reply: DnsResponse): void {
  if (reply === null) socket.destroy()
  // Silence leaves the connection open until the idle timeout, like a hung server.
  if (!Buffer.isBuffer(reply)) return
  const prefix = Buffer.alloc(2)
  prefix.writeUInt16BE(reply.length)
  socket.write(Buffer.concat([prefix, reply]))
}

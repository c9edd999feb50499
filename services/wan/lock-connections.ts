// Transport for world locks: an HTTP upgrade at the gateway, followed by JSON lines in both directions.
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { FastifyInstance } from 'fastify'
import {
  endWatchdogRequest,
  healedNote,
  lockHeartbeatMs,
  lockRequest,
  lockUpgrade,
  type LockResponse,
  type LockName,
} from '#protocol/locks.ts'
import { onLines } from '#runtime/lines.ts'
import type { Log } from '#runtime/log.ts'
import { type LockConnection, type Locks, isLockName } from './locks.ts'
import { expectShape } from '#runtime/malformed.ts'

/** TCP keepalive delay. The owner's kernel answers keepalives even if the owning process is suspended. */
const probeAfterMs = 5000
/** A client that sends no request within this time after the upgrade is disconnected. */
const firstRequestTimeoutMs = 10_000

export function addLockRoutes(server: FastifyInstance, locks: Locks): void {
  server.get('/locks', () => locks.statuses())
  server.post('/locks/watchdog/end', (request) => {
    const { id, by } = expectShape(endWatchdogRequest, request.body)
    locks.revokeWatchdog(id, by)
    return locks.statuses()
  })
  server.post('/healed', (request) => {
    locks.noteHealed(expectShape(healedNote, request.body).sentence)
    return { sentences: [] }
  })
  server.post('/healed/taken', () => ({ sentences: locks.takeHealed() }))
}

function refuse(socket: Duplex, status: string, error: string, reason: string): void {
  const body = JSON.stringify({ error, reason })
  socket.end(
    `HTTP/1.1 ${status}\r\ncontent-type: application/json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close\r\n\r\n${body}`,
  )
}

export function handleLockUpgrade(options: {
  readonly request: IncomingMessage
  readonly socket: Duplex
  readonly head: Buffer
  readonly authorized: boolean
  readonly tokenDescription: string
  readonly locks: Locks
  readonly log: Log
}): void {
  const { request, socket, head, locks, log } = options
  socket.on('error', () => socket.destroy())
  if (!options.authorized)
    return refuse(
      socket,
      '401 Unauthorized',
      'unauthorized',
      `the authorization header is missing or invalid; use ${options.tokenDescription}`,
    )
  const name = /^\/locks\/([a-z]+)$/.exec(request.url ?? '')?.[1] ?? ''
  if (request.headers.upgrade !== lockUpgrade || !isLockName(name))
    return refuse(socket, '404 Not Found', 'not-found', `no such upgrade: ${request.headers.upgrade} ${request.url}`)
  ;(socket as Socket).setKeepAlive(true, probeAfterMs)
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${lockUpgrade}\r\n\r\n`)
  if (head.length > 0) socket.unshift(head)
  serve(name, socket, locks, log)
}

function serve(name: LockName, socket: Duplex, locks: Locks, log: Log): void {
  const send = (response: LockResponse): void => void socket.write(`${JSON.stringify(response)}\n`)
  const connection: LockConnection = {
    ended: (by) => {
      send({ ended: by })
      socket.end()
    },
    replaced: () => socket.destroy(),
  }
  // A suspended owner does not read, so skip heartbeats instead of buffering them.
  const heartbeat = setInterval(() => {
    if (socket.writableLength === 0) socket.write('\n')
  }, lockHeartbeatMs)
  const silent = setTimeout(() => socket.destroy(), firstRequestTimeoutMs)
  const close = (): void => {
    clearInterval(heartbeat)
    clearTimeout(silent)
    locks.closed(name, connection)
    socket.destroy()
  }
  socket.once('end', close)
  socket.once('close', close)
  onLines(socket, (line) => {
    clearTimeout(silent)
    const message = readLine(line)
    if (message === null) {
      socket.destroy()
      return
    }
    if ('release' in message) {
      locks.release(name, connection)
      send({ released: true })
      socket.end()
      return
    }
    if ('away' in message) {
      locks.leave(name, connection)
      socket.end()
      return
    }
    const response = locks.take(name, message.take, connection)
    log.info({ lock: name, owner: message.take, taken: response.taken }, 'lock requested')
    send(response)
    if (!response.taken) socket.end()
  })
}

function readLine(line: string): ReturnType<typeof lockRequest.parse> | null {
  try {
    return lockRequest.parse(JSON.parse(line))
  } catch {
    return null
  }
}

// Client side of a WAN lock: one persistent connection, which is re-established after a WAN outage.
import type { Socket } from 'node:net'
import {
  lockResponse,
  lockHeartbeatMs,
  lockUpgrade,
  type LockOwner,
  type LockResponse,
  type LockName,
  type LockStatus,
} from '#protocol/locks.ts'
import { CallRefused } from '#runtime/call-refused.ts'
import { onLines } from '#runtime/lines.ts'
import { messageOf } from '#runtime/message-of.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import type { GatewayAddress } from '../docker/docker-gateway.ts'
import { describeLockOwner } from './lock-owner.ts'

/** An ES import would evaluate the lazy `WebSocket` export and load Node's bundled undici in every command. */
const http = process.getBuiltinModule('node:http')

const answersWithinMs = 3000
const releasesWithinMs = 1000
const retryDelayMs = 200
/** The connection is considered dead after this many missed heartbeats. */
const silentHeartbeats = 6
const releaseLine = '{"release":true}\n'
const awayLine = '{"away":true}\n'

export interface WanLocation {
  /** Container ID. A different ID means that the world was recreated. */
  readonly id: string
  readonly address: GatewayAddress
}

/** Returns the WAN's current location, or `gone` if it was removed. Rejects while the location is unknown. */
export type LocateWan = () => Promise<WanLocation | 'gone'>

export interface WanLockOptions {
  readonly world: string
  readonly name: LockName
  readonly holder: LockOwner
  readonly locate: LocateWan
}

export type WanLockAttempt =
  | { readonly taken: true; readonly hold: WanLock; readonly from: LockOwner | null }
  | { readonly taken: false; readonly sight: LockStatus }

interface Connected {
  readonly socket: Socket
  readonly answers: MessageReader
  readonly answer: Extract<LockResponse, { taken: boolean }>
}

/** @throws CallRefused (404) if the WAN has no lock endpoint; Error if it does not respond */
export async function acquireWanLock(options: WanLockOptions): Promise<WanLockAttempt> {
  const place = await options.locate()
  if (place === 'gone') throw new Error(`world ${options.world} has no WAN`)
  const connected = await connect(place.address, options)
  const { answer, socket } = connected
  if (answer.taken) return { taken: true, hold: new WanLock(options, place.id, connected), from: answer.from }
  socket.destroy()
  return answer
}

export class WanLock implements AsyncDisposable {
  readonly #options: WanLockOptions
  readonly #wanId: string
  readonly #lost = new AbortController()
  #socket: Socket
  #isOver = false
  #mayReconnect = true
  #isReconnecting = false
  #heartbeat: NodeJS.Timeout
  #silent = 0

  constructor(options: WanLockOptions, wanId: string, connected: Connected) {
    this.#options = options
    this.#wanId = wanId
    this.#socket = connected.socket
    this.#heartbeat = setInterval(() => this.#checkHeartbeat(), lockHeartbeatMs).unref()
    this.#follow(connected)
  }

  /** Aborted when the lock is taken over or revoked. A temporary WAN outage does not abort it. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** Container ID of the WAN that granted the lock. */
  get wanId(): string {
    return this.#wanId
  }

  /** Releases the lock explicitly, so that the WAN does not record its owner as dead. */
  async release(): Promise<void> {
    if (this.#isOver) return
    this.#end()
    const socket = this.#socket
    if (socket.destroyed || socket.writableEnded) return
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, releasesWithinMs)
      socket.once('close', () => {
        clearTimeout(timer)
        resolve()
      })
      socket.end(releaseLine)
    })
    socket.destroy()
  }

  /** Disables reconnection. The owner calls this before removing the WAN, so that the lock is not reported as lost. */
  disableReconnect(): void {
    this.#mayReconnect = false
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  #end(): void {
    this.#isOver = true
    clearInterval(this.#heartbeat)
  }

  #lose(why: string): void {
    if (this.#isOver) return
    this.#end()
    this.#socket.destroy()
    this.#lost.abort(new EnvironmentError(why))
  }

  /**
   * Counts timer ticks rather than elapsed time, so that a paused process first reads the queued heartbeats. Sends
   * `away` before closing: a paused WAN would otherwise treat the owner as dead and let the watchdog take the lock.
   */
  #checkHeartbeat(): void {
    this.#silent += 1
    if (this.#silent <= silentHeartbeats || this.#isReconnecting) return
    this.#socket.end(awayLine)
    void this.#reconnect()
  }

  #follow({ socket, answers }: Connected): void {
    this.#silent = 0
    this.#socket = socket.unref()
    answers.receive = (answer) => {
      this.#silent = 0
      if (answer !== null && 'ended' in answer) this.#lose(answer.ended)
    }
    socket.once('close', () => {
      if (this.#socket === socket) void this.#reconnect()
    })
  }

  async #reconnect(): Promise<void> {
    if (this.#isReconnecting) return
    this.#isReconnecting = true
    await this.#retryUntilConnected()
    this.#isReconnecting = false
  }

  async #retryUntilConnected(): Promise<void> {
    while (!this.#isOver && this.#mayReconnect) {
      const connected = await this.#tryAgain().catch(() => null)
      if (connected === 'lost') return
      if (connected !== null) {
        if (this.#isOver) connected.socket.end(releaseLine)
        else this.#follow(connected)
        return
      }
      await new Promise((resolve) => setTimeout(resolve, retryDelayMs).unref())
    }
  }

  async #tryAgain(): Promise<Connected | 'lost'> {
    const { world, locate } = this.#options
    const place = await locate()
    if (place === 'gone' || place.id !== this.#wanId) {
      this.#lose(`world ${world} was ${place === 'gone' ? 'removed' : 'recreated'} by another command`)
      return 'lost'
    }
    const connected = await connect(place.address, this.#options)
    const { answer } = connected
    if (answer.taken) return connected
    connected.socket.destroy()
    const { holder } = answer.sight
    this.#lose(`world ${world} was taken over by ${holder === null ? 'another command' : describeLockOwner(holder)}`)
    return 'lost'
  }
}

/** Makes one attempt and resolves with the WAN's response to `take`. @throws CallRefused, Error */
function connect(address: GatewayAddress, { name, holder }: WanLockOptions): Promise<Connected> {
  const label = `GET wan/locks/${name}`
  return new Promise((resolve, reject) => {
    const request = http.request({
      host: address.host,
      port: address.port,
      path: `/locks/${name}`,
      headers: { authorization: `Bearer ${address.token}`, connection: 'upgrade', upgrade: lockUpgrade },
      agent: false,
    })
    let opened: Socket | null = null
    const fail = (error: Error): void => {
      clearTimeout(timer)
      request.destroy()
      opened?.destroy()
      reject(error)
    }
    const late = new Error(`${label}: no response within ${answersWithinMs} ms`)
    const timer = setTimeout(() => fail(late), answersWithinMs)
    request.once('error', (error) => fail(new Error(`${label}: ${messageOf(error)}`, { cause: error })))
    request.once('response', (response) => {
      response.resume()
      fail(new CallRefused(label, response.statusCode ?? 0, null))
    })
    request.once('upgrade', (_response, socket, head) => {
      opened = socket
      if (head.length > 0) socket.unshift(head)
      socket.on('error', () => socket.destroy())
      socket.once('close', () => fail(new Error(`${label}: closed without a response`)))
      const answers = new MessageReader(socket)
      answers.receive = (answer) => {
        if (answer === null || !('taken' in answer)) return
        clearTimeout(timer)
        resolve({ socket, answers, answer })
      }
      socket.write(`${JSON.stringify({ take: holder })}\n`)
    })
    request.end()
  })
}

/** Parses the WAN's messages on one connection. Heartbeats and invalid lines are delivered as null. */
class MessageReader {
  receive: (answer: LockResponse | null) => void = () => {}
  constructor(socket: Socket) {
    onLines(socket, (line) => this.receive(parse(line)))
  }
}

function parse(line: string): LockResponse | null {
  try {
    return lockResponse.parse(JSON.parse(line))
  } catch {
    return null
  }
}

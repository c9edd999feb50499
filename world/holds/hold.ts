// A hold of a world, on the holder's side: one connection to the WAN, which is made again after the WAN was away.
import type { Socket } from 'node:net'
import {
  holdAnswer,
  holdHeartbeatMs,
  holdUpgrade,
  type Holder,
  type HoldAnswer,
  type HoldName,
  type HoldSight,
} from '#protocol/holds.ts'
import { CallRefused } from '#runtime/call-refused.ts'
import { onLines } from '#runtime/lines.ts'
import { messageOf } from '#runtime/message-of.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import type { GatewayAddress } from '../docker/docker-gateway.ts'
import { holderWords } from './holder.ts'

/** An ES import would evaluate the lazy `WebSocket` export and load Node's bundled undici in every command. */
const http = process.getBuiltinModule('node:http')

const answersWithinMs = 3000
const releasesWithinMs = 1000
const againAfterMs = 200
/** So many heartbeats of the WAN that are not received: the connection leads nowhere any more. */
const silentHeartbeats = 6
const releaseLine = '{"release":true}\n'
const awayLine = '{"away":true}\n'

/** The WAN of a world, at one time. */
export interface WanPlace {
  /** Of its container: another id is another world of the same name. */
  readonly id: string
  readonly address: GatewayAddress
}

/** Where the WAN is now. @throws Error while that can't be said; `gone`: there is none any more */
export type LocateWan = () => Promise<WanPlace | 'gone'>

export interface HoldOptions {
  readonly world: string
  readonly name: HoldName
  readonly holder: Holder
  readonly locate: LocateWan
}

export type HoldAttempt =
  | { readonly taken: true; readonly hold: Hold; readonly from: Holder | null }
  | { readonly taken: false; readonly sight: HoldSight }

interface Connected {
  readonly socket: Socket
  readonly answers: Answers
  readonly answer: Extract<HoldAnswer, { taken: boolean }>
}

/** @throws CallRefused with 404 from a WAN that knows no holds; Error if it does not answer */
export async function takeHold(options: HoldOptions): Promise<HoldAttempt> {
  const place = await options.locate()
  if (place === 'gone') throw new Error(`world ${options.world} has no WAN`)
  const connected = await connect(place.address, options)
  const { answer, socket } = connected
  if (answer.taken) return { taken: true, hold: new Hold(options, place.id, connected), from: answer.from }
  socket.destroy()
  return answer
}

export class Hold implements AsyncDisposable {
  readonly #options: HoldOptions
  readonly #wanId: string
  readonly #lost = new AbortController()
  #socket: Socket
  #isOver = false
  #comesBack = true
  #isComingBack = false
  #heartbeat: NodeJS.Timeout
  #silent = 0

  constructor(options: HoldOptions, wanId: string, connected: Connected) {
    this.#options = options
    this.#wanId = wanId
    this.#socket = connected.socket
    this.#heartbeat = setInterval(() => this.#listen(), holdHeartbeatMs).unref()
    this.#follow(connected)
  }

  /** Aborted once somebody else has the world, or the WAN has ended this hold; never because the WAN is away for a time. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** Which world's WAN it is of. */
  get wanId(): string {
    return this.#wanId
  }

  /** Lets go, and says so if the WAN receives it: then nobody takes the holder for dead. */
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

  /** The WAN is about to be removed by the holder himself: the hold stays as long as that stands, and nobody is missed then. */
  endsWithWan(): void {
    this.#comesBack = false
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
   * Counted in heartbeats of one's own, so that a holder that was frozen receives first what has come meanwhile. What can't be received may receive
   * later: a connection that is just closed then is that of a dead holder, and the guard would be there before this one is back.
   */
  #listen(): void {
    this.#silent += 1
    if (this.#silent <= silentHeartbeats || this.#isComingBack) return
    this.#socket.end(awayLine)
    void this.#comeBack()
  }

  #follow({ socket, answers }: Connected): void {
    this.#silent = 0
    this.#socket = socket.unref()
    answers.receive = (answer) => {
      this.#silent = 0
      if (answer !== null && 'ended' in answer) this.#lose(answer.ended)
    }
    socket.once('close', () => {
      if (this.#socket === socket) void this.#comeBack()
    })
  }

  async #comeBack(): Promise<void> {
    if (this.#isComingBack) return
    this.#isComingBack = true
    await this.#tryUntilBack()
    this.#isComingBack = false
  }

  async #tryUntilBack(): Promise<void> {
    while (!this.#isOver && this.#comesBack) {
      const connected = await this.#tryAgain().catch(() => null)
      if (connected === 'lost') return
      if (connected !== null) {
        if (this.#isOver) connected.socket.end(releaseLine)
        else this.#follow(connected)
        return
      }
      await new Promise((resolve) => setTimeout(resolve, againAfterMs).unref())
    }
  }

  async #tryAgain(): Promise<Connected | 'lost'> {
    const { world, locate } = this.#options
    const place = await locate()
    if (place === 'gone' || place.id !== this.#wanId) {
      this.#lose(`world ${world} was ${place === 'gone' ? 'removed' : 'recreated'} by somebody else`)
      return 'lost'
    }
    const connected = await connect(place.address, this.#options)
    const { answer } = connected
    if (answer.taken) return connected
    connected.socket.destroy()
    const { holder } = answer.sight
    this.#lose(`world ${world} was taken over by ${holder === null ? 'somebody else' : holderWords(holder)}`)
    return 'lost'
  }
}

/** One attempt; resolves with what the WAN has answered to `take`. @throws CallRefused, Error */
function connect(address: GatewayAddress, { name, holder }: HoldOptions): Promise<Connected> {
  const what = `GET wan/holds/${name}`
  return new Promise((resolve, reject) => {
    const request = http.request({
      host: address.host,
      port: address.port,
      path: `/holds/${name}`,
      headers: { authorization: `Bearer ${address.token}`, connection: 'upgrade', upgrade: holdUpgrade },
      agent: false,
    })
    let opened: Socket | null = null
    const fail = (error: Error): void => {
      clearTimeout(timer)
      request.destroy()
      opened?.destroy()
      reject(error)
    }
    const late = new Error(`${what}: no answer within ${answersWithinMs} ms`)
    const timer = setTimeout(() => fail(late), answersWithinMs)
    request.once('error', (error) => fail(new Error(`${what}: ${messageOf(error)}`, { cause: error })))
    request.once('response', (response) => {
      response.resume()
      fail(new CallRefused(what, response.statusCode ?? 0, null))
    })
    request.once('upgrade', (_response, socket, head) => {
      opened = socket
      if (head.length > 0) socket.unshift(head)
      socket.on('error', () => socket.destroy())
      socket.once('close', () => fail(new Error(`${what}: closed without an answer`)))
      const answers = new Answers(socket)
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

/** What the WAN says by one connection; null: a heartbeat, or what is not understood. */
class Answers {
  receive: (answer: HoldAnswer | null) => void = () => {}
  constructor(socket: Socket) {
    onLines(socket, (line) => this.receive(parse(line)))
  }
}

function parse(line: string): HoldAnswer | null {
  try {
    return holdAnswer.parse(JSON.parse(line))
  } catch {
    return null
  }
}

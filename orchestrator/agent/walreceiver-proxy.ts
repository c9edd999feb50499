// Proxies one walreceiver connection to its source, with handshake pipelining and backpressure.
// When either side closes, the other is closed too.
import type { Socket } from 'node:net'
import {
  createPipeline,
  startHandshake,
  handleSourceBytes,
  handleWalreceiverMessage,
  hasPredictedRequests,
  isHeld,
  isWaiting,
  setNextTimeline,
  setStreamStart,
  type PipelineState,
  type PipelineOptions,
  type NextTimeline,
  type StreamStart,
} from './core/replication-pipelining.ts'
import { concatBytes, takeMessages, describeMessage } from './core/replication-framing.ts'
import { StatusCoalescer } from './status-coalescer.ts'

/**
 * Buffer limit for WAL that arrives before the walreceiver requests it. Streams start at a segment boundary, so this
 * exceeds one segment. Without the buffer, only one TCP receive window could be prefetched.
 */
const heldBytesLimit = 2 * 1_048_576

const nothing = new Uint8Array()

export type ConnectionCallbacks = {
  /** The walreceiver sent the predicted START_REPLICATION. */
  onPredicted: (request: string) => void
  /** The walreceiver's request differed from the prediction. The connection is closed. */
  onMispredicted: (expected: string, actual: string) => void
  /** The source disconnected while predicted requests were outstanding. */
  onEarlyDisconnect: () => void
  /** A stream delivered its first data. */
  onStreaming: () => void
  /** The source did not respond in time. `onClosed` follows. */
  onTimeout: () => void
  /** `rejection` is set if the source responded but sent no data. `removed`: it no longer has the WAL. */
  onClosed: (rejection: 'removed' | 'otherwise' | null) => void
}

export class WalreceiverProxyConnection {
  #local: Socket | null = null
  readonly #source: Socket
  readonly #callbacks: ConnectionCallbacks
  #state: PipelineState
  /** Bytes from the source that have not been forwarded yet. */
  #held: Uint8Array[] = []
  #heldBytes = 0
  /** A partial message from the walreceiver. */
  #partial: Uint8Array = nothing
  #isFull = false
  /** One side has closed, and its remaining data is being flushed to the other. */
  #isEnding = false
  #isClosed = false
  readonly #responseTimeoutMs: number
  readonly #toSource = new StatusCoalescer((message) => {
    if (!this.#source.write(message)) this.#local?.pause()
  })

  /** @param source may still be connecting */
  constructor(source: Socket, options: PipelineOptions, callbacks: ConnectionCallbacks, responseTimeoutMs: number) {
    this.#responseTimeoutMs = responseTimeoutMs
    this.#source = source
    this.#callbacks = callbacks
    this.#state = createPipeline(options)
    source.on('data', (chunk) => this.#do(() => this.#handleSourceBytes(chunk)))
    source.on('drain', () => this.#local?.resume())
    source.once('end', () => this.#sourceEnded())
    source.once('timeout', () => {
      this.#callbacks.onTimeout()
      this.close()
    })
    // 'close' follows.
    source.on('error', () => undefined)
    source.once('close', () => this.#lost(true))
    this.#settle()
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Starts the handshake before the walreceiver connects. `startup` is its predicted startup packet. */
  begin(startup: Uint8Array): void {
    this.#send(startHandshake(this.#state, startup))
  }

  /** Call once the walreceiver's start position is known. */
  learnStart(start: StreamStart): void {
    this.#send(setStreamStart(this.#state, start))
  }

  /** Call once the next timeline's history file is installed. */
  learnNext(next: NextTimeline): void {
    this.#send(setNextTimeline(this.#state, next))
  }

  /** Attaches the walreceiver's socket. */
  join(local: Socket): void {
    this.#local = local
    local.on('data', (chunk) => this.#do(() => this.#handleWalreceiverMessage(chunk)))
    local.on('drain', () => this.#do(() => this.#drained()))
    local.once('end', () => this.#end(this.#source))
    local.on('error', () => undefined)
    local.once('close', () => this.#lost(false))
  }

  /** Closes both sockets immediately. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#held = []
    this.#toSource.discard()
    this.#local?.destroy()
    this.#source.destroy()
    const { received: brought } = this.#state
    const isRejected = this.#local !== null && this.#source.bytesRead > 0 && brought !== 'data'
    this.#callbacks.onClosed(!isRejected ? null : brought === 'removed' ? 'removed' : 'otherwise')
  }

  #do(work: () => void): void {
    if (this.#isClosed) return
    try {
      work()
      this.#settle()
    } catch {
      // Protocol violation.
      this.close()
    }
  }

  #send({ state, toSource }: { state: PipelineState; toSource: readonly Uint8Array[] }): void {
    this.#do(() => {
      this.#state = state
      this.#writeToSource(toSource)
    })
  }

  #handleWalreceiverMessage(chunk: Uint8Array): void {
    const { messages, rest } = takeMessages(concatBytes(this.#partial, chunk), this.#state.hasBegun)
    // Copy the remainder, so that it does not keep the whole chunk in memory.
    this.#partial = new Uint8Array(rest)
    for (const message of messages) {
      const { state, toSource, kind, expected } = handleWalreceiverMessage(this.#state, message)
      if (kind === 'wrong') {
        this.#callbacks.onMispredicted(expected ?? '', describeMessage(message))
        return this.close()
      }
      this.#state = state
      this.#writeToSource(toSource)
      if (kind === 'ahead' && describeMessage(message).startsWith('START_REPLICATION'))
        this.#callbacks.onPredicted(describeMessage(message))
      this.#release()
    }
  }

  #handleSourceBytes(chunk: Uint8Array): void {
    this.#held.push(chunk)
    this.#heldBytes += chunk.length
    this.#release()
  }

  #drained(): void {
    this.#isFull = false
    this.#release()
  }

  /** Forwards the buffered responses that the walreceiver has requested. */
  #release(): void {
    if (this.#local === null || this.#isFull || this.#heldBytes === 0 || isHeld(this.#state)) return
    const bytes = this.#held.length === 1 ? (this.#held[0] ?? nothing) : Buffer.concat(this.#held)
    const { received: brought } = this.#state
    const { state, passed, toSource } = handleSourceBytes(this.#state, bytes)
    this.#state = state
    if (state.received !== brought && state.received === 'data') this.#callbacks.onStreaming()
    if (passed > 0) this.#isFull = !this.#local.write(bytes.subarray(0, passed))
    this.#heldBytes = bytes.length - passed
    this.#held = this.#heldBytes === 0 ? [] : [bytes.subarray(passed)]
    this.#writeToSource(toSource)
  }

  #writeToSource(messages: readonly Uint8Array[]): void {
    const [first, ...more] = messages
    if (first === undefined) return
    this.#toSource.push(more.reduce(concatBytes, first))
  }

  #settle(): void {
    if (this.#isClosed) return
    if (this.#isFull || this.#heldBytes > heldBytesLimit) this.#source.pause()
    else this.#source.resume()
    this.#source.setTimeout(isWaiting(this.#state) || this.#source.connecting ? this.#responseTimeoutMs : 0)
  }

  #sourceEnded(): void {
    if (this.#heldBytes > 0 || hasPredictedRequests(this.#state)) this.#lost(true)
    else this.#end(this.#local)
  }

  #end(other: Socket | null): void {
    this.#isEnding = true
    this.#toSource.discard()
    other?.destroySoon()
  }

  #lost(isSource: boolean): void {
    if (this.#isClosed || (this.#isEnding && !(this.#local?.closed !== false && this.#source.closed))) return
    // The predicted requests may have caused the disconnect.
    if (isSource && !this.#isEnding && hasPredictedRequests(this.#state)) this.#callbacks.onEarlyDisconnect()
    this.close()
  }
}

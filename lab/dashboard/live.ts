// Broadcasts server-sent events. Each client receives a full snapshot and then the same sequence of changes.
import type { ServerResponse } from 'node:http'
import { repeat, type Repetition } from '#runtime/repeat.ts'
import { diffJson, type Json } from './model/patch.ts'
import type { DashboardState } from './model/state.ts'

const pingMs = 10_000
/** A client with a larger backlog is disconnected. It receives a full snapshot when it reconnects. */
const maxBacklogBytes = 4 * 1024 * 1024

type Plain = Readonly<Record<string, Json>>

export class StateBroadcaster {
  readonly #pages = new Set<ServerResponse>()
  readonly #ping: Repetition
  #last: Plain | null = null
  #number = 0

  constructor() {
    this.#ping = repeat({ everyMs: pingMs, unref: true }, () => this.#send(': still here\n\n'))
  }

  /** Subscribes a client. The caller must already have set the response headers. */
  add(page: ServerResponse, onGone: () => void): void {
    this.#pages.add(page)
    page.once('close', () => {
      this.#pages.delete(page)
      onGone()
    })
    page.flushHeaders()
    if (this.#last !== null) page.write(message('state', { number: this.#number, state: this.#last }))
  }

  /** Sends any changes since the last call to all clients. */
  publish(state: DashboardState): void {
    // The round trip makes a deep copy and drops values that JSON cannot represent.
    const next = JSON.parse(JSON.stringify(state)) as Plain
    const before = this.#last
    this.#last = next
    if (before === null) return this.#send(message('state', { number: this.#number, state: next }))
    const changes = diffJson(before, next)
    if (changes.length === 0) return
    this.#number += 1
    this.#send(message('change', { number: this.#number, changes }))
  }

  /** Closes all connections, when the world is removed or the server stops. */
  end(reason: string): void {
    this.#ping.stop()
    this.#send(message('end', { reason }))
    for (const page of this.#pages) page.end()
  }

  #send(text: string): void {
    for (const page of this.#pages) {
      if (page.writableLength > maxBacklogBytes) page.destroy()
      else page.write(text)
    }
  }
}

function message(event: string, data: unknown): string {
  return `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`
}

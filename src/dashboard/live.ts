// Sends the whole state to each page whenever it changes, as one `LiveMessage` per line. An empty line is a keep-alive.
import type { ServerResponse } from 'node:http'
import { repeat } from '#util/repeat.ts'
import type { DashboardState, LiveMessage } from './model/state.ts'

const pingMs = 10_000
/** A client with a larger backlog is disconnected. It receives the current state when it reconnects. */
const maxBacklogBytes = 4 * 1024 * 1024

export class StateBroadcaster {
  readonly #pages = new Set<ServerResponse>()
  readonly #ping = repeat({ everyMs: pingMs, unref: true }, () => this.#send('\n'))
  #last = '\n'

  /** Subscribes a client. The caller must already have set the response headers. */
  add(page: ServerResponse, onGone: () => void): void {
    this.#pages.add(page)
    page.once('close', () => {
      this.#pages.delete(page)
      onGone()
    })
    page.write(this.#last)
  }

  publish(state: DashboardState): void {
    const line = lineOf({ state })
    if (line !== this.#last) this.#send(line)
    this.#last = line
  }

  /** Closes all connections, when the world is removed or the server stops. */
  end(reason: string): void {
    this.#ping.stop()
    this.#send(lineOf({ ended: reason }))
    for (const page of this.#pages) page.end()
  }

  #send(text: string): void {
    for (const page of this.#pages) {
      if (page.writableLength > maxBacklogBytes) page.destroy()
      else page.write(text)
    }
  }
}

function lineOf(message: LiveMessage): string {
  return `${JSON.stringify(message)}\n`
}

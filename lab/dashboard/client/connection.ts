// Streams the live state: a full snapshot, then incremental changes. Reconnects automatically with a new snapshot.
import { applyChanges, type Change, type Json } from '../model/patch.ts'
import { readEvents, type ServerEvent } from '../model/server-events.ts'
import type { DashboardState } from '../model/state.ts'
import { authorization } from './token.ts'

export type Connection = 'connecting' | 'live' | 'lost' | 'refused' | 'ended'

type Plain = Readonly<Record<string, Json>>

const reconnectDelayMs = 1000
/** The server sends a keep-alive every ten seconds, so a connection that is silent for this long is dead. */
const silentForMs = 25_000

/** Uses `fetch`, because EventSource cannot send an Authorization header. */
export async function connect(
  onState: (state: DashboardState) => void,
  onConnection: (connection: Connection, reason: string) => void,
): Promise<void> {
  for (;;) {
    const end = await follow(onState, onConnection).catch(() => null)
    if (end !== null) return onConnection(end.connection, end.reason)
    onConnection('lost', '')
    await new Promise((resolve) => setTimeout(resolve, reconnectDelayMs))
  }
}

/** Returns null if the caller should reconnect, or the reason for stopping permanently. */
async function follow(
  onState: (state: DashboardState) => void,
  onConnection: (connection: Connection, reason: string) => void,
): Promise<{ readonly connection: 'refused' | 'ended'; readonly reason: string } | null> {
  const silence = new AbortController()
  let timer = setTimeout(() => silence.abort(), silentForMs)
  const received = (): void => {
    clearTimeout(timer)
    timer = setTimeout(() => silence.abort(), silentForMs)
  }
  try {
    const reply = await fetch('/api/live', { headers: authorization(), signal: silence.signal })
    if (reply.status === 403) return { connection: 'refused', reason: (await reply.text()).trim() }
    if (!reply.ok || reply.body === null) return null
    const tracker = new StateTracker(onState)
    for await (const event of readEvents(readChunks(reply.body), received)) {
      if (event.name === 'end')
        return { connection: 'ended', reason: (JSON.parse(event.data) as { readonly reason: string }).reason }
      if (tracker.apply(event)) onConnection('live', '')
    }
    return null
  } finally {
    clearTimeout(timer)
  }
}

/** Uses a reader, because not all browsers support async iteration of streams. */
async function* readChunks(body: ReadableStream<Uint8Array>): AsyncGenerator<string> {
  const reader = body.getReader()
  const decoder = new TextDecoder()
  for (;;) {
    const { done, value } = await reader.read()
    if (done) return
    yield decoder.decode(value, { stream: true })
  }
}

/** Rebuilds the state from the events of one connection. */
class StateTracker {
  readonly #onState: (state: DashboardState) => void
  #state: Plain | null = null
  #number = 0

  constructor(onState: (state: DashboardState) => void) {
    this.#onState = onState
  }

  /** @returns whether the event was a full snapshot */
  apply({ name, data }: ServerEvent): boolean {
    if (name === 'state') {
      const full = JSON.parse(data) as { readonly number: number; readonly state: Plain }
      this.#state = full.state
      this.#number = full.number
    } else {
      const { number, changes } = JSON.parse(data) as { readonly number: number; readonly changes: readonly Change[] }
      if (name !== 'change' || this.#state === null || number !== this.#number + 1) return false
      this.#number = number
      this.#state = applyChanges(this.#state, changes)
    }
    this.#onState(this.#state as unknown as DashboardState)
    return name === 'state'
  }
}

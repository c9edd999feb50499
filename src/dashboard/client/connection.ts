// Streams the live state, and reconnects automatically.
import type { DashboardState, LiveMessage } from '../model/state.ts'
import { authorization } from './token.ts'

const reconnectDelayMs = 1000
/** The server sends a keep-alive every ten seconds, so a connection that is silent for this long is dead. */
const silentForMs = 25_000

/** Each state implies that the connection is live. */
export async function connect(
  onState: (state: DashboardState) => void,
  onDisconnected: (reason: string) => void,
): Promise<void> {
  for (;;) {
    const end = await follow(onState).catch(() => null)
    if (end !== null) return onDisconnected(end)
    onDisconnected('The dashboard server does not respond. Reconnecting…')
    await new Promise((resolve) => setTimeout(resolve, reconnectDelayMs))
  }
}

/** Returns null if the caller should reconnect, or the reason for stopping permanently. */
async function follow(onState: (state: DashboardState) => void): Promise<string | null> {
  const silence = new AbortController()
  let timer = setTimeout(() => silence.abort(), silentForMs)
  try {
    const reply = await fetch('/api/live', { headers: authorization(), signal: silence.signal })
    if (reply.status === 403) return (await reply.text()).trim()
    if (!reply.ok || reply.body === null) return null
    // Not all browsers support async iteration of streams.
    const reader = reply.body.pipeThrough(new TextDecoderStream()).getReader()
    let incomplete = ''
    for (;;) {
      const { done, value } = await reader.read()
      if (done) return null
      clearTimeout(timer)
      timer = setTimeout(() => silence.abort(), silentForMs)
      const lines = (incomplete + value).split('\n')
      incomplete = lines.pop()!
      const latest = lines.findLast((line) => line !== '')
      if (latest === undefined) continue
      const message = JSON.parse(latest) as LiveMessage
      if ('ended' in message) return message.ended
      onState(message.state)
    }
  } finally {
    clearTimeout(timer)
  }
}

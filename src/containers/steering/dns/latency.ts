// Measures the round trip between this region and a client area, for the `latency` policy.
import { once } from 'node:events'
import { connect } from 'node:net'
import { monotonicMs } from '#util/clock.ts'

const timeoutMs = 2000
const windowSize = 5

/** The duration of a TCP handshake in ms, or null if it fails. */
export async function timeHandshake(address: string, port: number): Promise<number | null> {
  const [startMs, socket] = [monotonicMs(), connect(port, address)]
  const connected = await once(socket, 'connect', { signal: AbortSignal.timeout(timeoutMs) }).catch(() => null)
  socket.destroy()
  return connected && monotonicMs() - startMs
}

/**
 * Reports the minimum of the recent samples, since noise only adds delay, and ignores changes of up to 20 % or 5 ms. The
 * server that measures applies this hysteresis, so that all servers rank the regions by the same numbers.
 */
export class LatencyFilter {
  #samples: readonly number[] = []
  #reportedMs: number | null = null

  /** Returns null until the window is full. Failures count as a timeout once the area has been reached. */
  add(sampleMs: number | null): number | null {
    if (sampleMs === null && this.#samples.length === 0) return null
    this.#samples = [...this.#samples, sampleMs ?? timeoutMs].slice(-windowSize)
    if (this.#samples.length < windowSize) return null
    const [ms, previous] = [Math.round(Math.min(...this.#samples)), this.#reportedMs]
    if (previous === null || Math.abs(ms - previous) > Math.max(5, previous * 0.2)) this.#reportedMs = ms
    return this.#reportedMs
  }
}

// Subscribes to a region's readiness feed (protocol/reference/readiness.ts), so that steering works even if every controller is down.
import { connect } from 'node:net'
import { parseReadiness, type RegionReadiness } from '#protocol/reference/readiness.ts'
import { ports, type Region } from '#protocol/sites.ts'
import { onLines } from '#runtime/lines.ts'

const heartbeatMs = 1800
/** A region that is silent for this long is considered down. */
const silenceLimitMs = 5000
const connectTimeoutMs = 1000
const reconnectDelayMs = 250

/** Reconnects until the process exits. `onReadiness` receives an empty map whenever the connection fails. */
export function watchReadiness(region: Region, onReadiness: (readiness: RegionReadiness) => void): void {
  const socket = connect({ host: `gate.${region}`, port: ports.readiness, timeout: connectTimeoutMs })
  let previous = ''
  socket.on('connect', () => socket.setTimeout(silenceLimitMs).write(`${heartbeatMs}\n`))
  onLines(socket, (line) => {
    if (line !== previous) onReadiness(parseReadiness(line))
    previous = line
  })
  socket.on('timeout', () => socket.destroy())
  socket.on('error', () => socket.destroy())
  socket.on('close', () => {
    onReadiness(new Map())
    setTimeout(watchReadiness, reconnectDelayMs, region, onReadiness)
  })
}

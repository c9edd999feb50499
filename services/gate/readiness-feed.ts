// Server side of the readiness feed (src/schema/steering/readiness.ts).
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { formatReadiness, type RegionReadiness } from '#schema/steering/readiness.ts'
import { onLines } from '#util/lines.ts'
import { repeat, type Repetition } from '#util/repeat.ts'

/** Heartbeat intervals are rounded down to a multiple of this, so that one wake-up serves all subscribers. */
const tickMs = 300
const maxRequestBytes = 16

export class ReadinessFeed {
  readonly #read: () => RegionReadiness
  readonly #server = createServer({ noDelay: true }, (socket) => this.#accept(socket))
  /** The value is the heartbeat interval in ticks. */
  readonly #subscribers = new Map<Socket, number>()
  #timer: Repetition | undefined
  #ticks = 0
  #line = ''

  constructor(read: () => RegionReadiness) {
    this.#read = read
  }

  /** @returns the bound port */
  async listen(port: number): Promise<number> {
    await once(this.#server.listen(port, '0.0.0.0'), 'listening')
    this.#timer = repeat({ everyMs: tickMs }, () => this.#tick())
    return (this.#server.address() as AddressInfo).port
  }

  /** Sends the current readiness to every subscriber if it has changed. @returns whether it had */
  publish(): boolean {
    const line = `${formatReadiness(this.#read())}\n`
    if (line === this.#line) return false
    this.#line = line
    for (const socket of this.#subscribers.keys()) this.#send(socket)
    return true
  }

  [Symbol.dispose](): void {
    this.#timer?.stop()
    this.#server.close()
    for (const socket of this.#subscribers.keys()) socket.destroy()
  }

  /** Readiness also expires with time, so every tick evaluates it. */
  #tick(): void {
    this.#ticks += 1
    if (this.publish()) return
    for (const [socket, interval] of this.#subscribers) if (this.#ticks % interval === 0) this.#send(socket)
  }

  #accept(socket: Socket): void {
    socket.on('error', () => socket.destroy())
    socket.on('close', () => this.#subscribers.delete(socket))
    socket.on('data', () => socket.bytesRead > maxRequestBytes && socket.destroy())
    onLines(socket, (intervalMs) => {
      this.#subscribers.set(socket, Math.floor(Number(intervalMs) / tickMs) || 1)
      if (!this.publish()) this.#send(socket)
    })
  }

  /** Disconnects a subscriber that has stopped reading. */
  #send(socket: Socket): void {
    if (!socket.write(this.#line)) socket.destroy()
  }
}

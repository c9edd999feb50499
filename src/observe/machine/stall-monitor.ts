// Polls the harness's and the WAN's clocks during a drill to detect stalls of the measurement itself.
import { uptime } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Stall } from '#schema/journal/journal.ts'
import { monotonicNs } from '#util/clock.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import type { WorldClock } from '../world-clock.ts'
import { StallTracker } from './stalls.ts'

const readEveryMs = 100
const wanPollMs = 500
/** Linux reports uptime in hundredths of a second, other systems in seconds. */
const bootResolutionMs = process.platform === 'linux' ? 10 : 1000

export class StallMonitor {
  readonly #clock: WorldClock
  readonly #stalls = new StallTracker(bootResolutionMs)
  readonly #stopping = new AbortController()
  #ticker: Repetition | undefined
  #polling: Promise<void> = Promise.resolve()

  constructor(clock: WorldClock) {
    this.#clock = clock
  }

  start(): void {
    this.#read()
    this.#ticker = repeat({ everyMs: readEveryMs }, () => this.#read())
    this.#polling = this.#pollWan()
  }

  /** Idempotent. @returns the stalls in WAN time, or none if the WAN never responded */
  async stop(): Promise<readonly Stall[]> {
    this.#ticker?.stop()
    this.#stopping.abort()
    await this.#polling
    return this.spans()
  }

  spans(): readonly Stall[] {
    return this.#stalls.spans()
  }

  #read(): void {
    // A clock jump between these three calls shows up in the next reading.
    this.#stalls.read({ monotonicNs: monotonicNs(), bootMs: uptime() * 1000, wallMs: Date.now() })
  }

  async #pollWan(): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      const askedNs = monotonicNs()
      const wanNs = await this.#clock.query().catch(() => null)
      this.#stalls.recordProbe({ askedNs, answeredNs: monotonicNs(), wanNs })
      await sleep(wanPollMs, undefined, { signal }).catch(() => {})
    }
  }
}

// Runs alongside a runbook's steps. Aborts the method when an abort condition is met or all clients stop responding.
import timers from 'node:timers/promises'
import type { Check } from '#protocol/journal.ts'
import type { AbortConditions } from '#protocol/runbook.ts'
import { describeAbortConditions, findAbortTrigger, type AbortView, type AbortTrigger } from './abort-conditions.ts'
import { formatMs } from '#runbook/objectives.ts'

const pollIntervalMs = 500
/** The check is `unknown` if the conditions could not be evaluated for longer than this. */
const maxBlindMs = 10_000
/** Limit on consecutive polls without a client response. A time limit would also fire when this process is paused. */
const maxSilentPolls = 20

export interface AbortWatchOptions {
  /** Names the data set in messages, e.g. ` of stock`. Empty if there is only one. */
  readonly of?: string
  readonly conditions: AbortConditions | undefined
  /** Returns the data collected so far. @throws Error if the world is unreachable */
  readonly view: () => Promise<AbortView>
  /** Whether any client has reported its operations recently. */
  readonly hasResponsiveClient: () => boolean
  /** Called once, before the method is aborted. */
  readonly reached: (reached: AbortTrigger) => Promise<unknown>
}

export class AbortWatch {
  readonly #options: AbortWatchOptions
  readonly #aborting = new AbortController()
  readonly #stopping = new AbortController()
  #reached: AbortTrigger | null = null
  #running: Promise<void> = Promise.resolve()
  #blindMs = 0
  #started = false

  constructor(options: AbortWatchOptions) {
    this.#options = options
  }

  /** Aborted when a condition is met or all clients have stopped responding. */
  get signal(): AbortSignal {
    return this.#aborting.signal
  }

  start(): void {
    this.#started = true
    this.#running = this.#watch()
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    await this.#running
  }

  /** Returns no check if the runbook has no abort conditions or the method never started. */
  checks(): readonly Check[] {
    const { conditions } = this.#options
    if (conditions === undefined || !this.#started) return []
    const name = 'abort condition'
    if (this.#reached !== null)
      return [{ name, status: 'fail', reason: `${this.#reached.condition}: ${this.#reached.reason}` }]
    if (this.#blindMs > maxBlindMs)
      return [
        { name, status: 'unknown', reason: `the conditions could not be evaluated for ${formatMs(this.#blindMs)}` },
      ]
    return [
      { name, status: 'pass', reason: `none of these was met: ${describeAbortConditions(conditions).join('; ')}` },
    ]
  }

  async #watch(): Promise<void> {
    const { conditions, hasResponsiveClient } = this.#options
    const { signal } = this.#stopping
    let evaluatedAtMs = performance.now()
    let silentPolls = 0
    while (!signal.aborted) {
      silentPolls = hasResponsiveClient() ? 0 : silentPolls + 1
      if (silentPolls >= maxSilentPolls)
        return this.#aborting.abort(new Error('all clients stopped responding, so nothing can be measured'))
      const view = conditions === undefined ? null : await this.#options.view().catch(() => null)
      const reached = conditions === undefined || view === null ? null : findAbortTrigger(conditions, view)
      if (reached !== null) return this.#abort(reached)
      // Include the time between polls, because this process may have been paused.
      this.#blindMs = Math.max(this.#blindMs, performance.now() - evaluatedAtMs)
      if (view?.isComplete === true) evaluatedAtMs = performance.now()
      await timers.setTimeout(pollIntervalMs, undefined, { signal }).catch(() => {})
    }
  }

  async #abort(reached: AbortTrigger): Promise<void> {
    if (this.#stopping.signal.aborted) return
    this.#reached = reached
    await this.#options.reached(reached).catch(() => {})
    this.#aborting.abort(new Error(`abort condition${this.#options.of ?? ''}: ${reached.condition}: ${reached.reason}`))
  }
}

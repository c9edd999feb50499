// Condition waits in simulated time: the counterpart of src/util/condition-variable.ts.
import type { CommandCallback } from './run-procedure.ts'
import type { Process } from './process.ts'
import type { SimulatedAbort } from './steps.ts'

export class WaitQueue {
  readonly #process: Process
  #checks = new Set<() => void>()
  #isWoken = false

  constructor(process: Process) {
    this.#process = process
  }

  /** Completes when `condition` is true or after `withinMs`. Fails with the abort reason if `stop` is aborted. */
  until(
    end: CommandCallback<void>,
    condition: () => boolean,
    withinMs: number,
    stop: SimulatedAbort | null = null,
  ): void {
    const check = (): void => {
      if (stop !== null && stop.reason !== null) finish(() => end.failed(stop.reason as Error))
      else if (condition()) finish(end)
    }
    const finish = (then: () => void): void => {
      if (this.#checks.delete(check)) then()
    }
    this.#checks.add(check)
    if (withinMs <= 0) finish(end)
    else check()
    if (this.#checks.has(check) && Number.isFinite(withinMs)) this.#process.after(withinMs, () => finish(end))
  }

  /** Re-evaluates the conditions asynchronously, as after an `await`. */
  wake(): void {
    if (this.#isWoken || this.#checks.size === 0) return
    this.#isWoken = true
    this.#process.after(0, () => {
      this.#isWoken = false
      for (const check of this.#checks) check()
    })
  }

  /** Drops all waiters. Call when the process is killed. */
  forget(): void {
    this.#checks = new Set()
    this.#isWoken = false
  }
}

// Work that takes simulated time is a generator that yields milliseconds to wait, where real code would `await`.
import type { Process } from './process.ts'
import { Violation } from './violation.ts'

export type Steps<Result> = Generator<number, Result, void>

/** A minimal AbortController that is also its own signal. */
export class SimulatedAbort {
  reason: Error | null = null

  get signal(): this {
    return this
  }

  get aborted(): boolean {
    return this.reason !== null
  }

  abort(reason: Error): void {
    this.reason ??= reason
  }

  throwIfAborted(): void {
    if (this.reason !== null) throw this.reason
  }
}

/** Runs the steps in a process. If the process is killed, they stop and neither callback is called. */
export function runSteps<Result>(
  process: Process,
  steps: Steps<Result>,
  done: (result: Result) => void,
  failed: (error: Error) => void,
): void {
  const advance = (): void => {
    let next: IteratorResult<number, Result>
    try {
      next = steps.next()
    } catch (error) {
      // A violation ends the whole schedule, so it must not be handled as a failure of these steps.
      if (error instanceof Violation) throw error
      return failed(error as Error)
    }
    if (next.done === true) done(next.value)
    else process.after(next.value, advance)
  }
  advance()
}

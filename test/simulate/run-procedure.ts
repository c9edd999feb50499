// Runs a production procedure (services/shared/procedure.ts) in a simulated process. Each command completes or fails after a random
// delay, or never if the process has died.
import type { Procedure } from '#services/shared/procedure.ts'
import type { Process } from './process.ts'
import { runSteps, type Steps } from './steps.ts'

type AnyFunction = (...args: never[]) => unknown

/** Call exactly once with a command's result, or call `failed` instead. */
export interface CommandCallback<Result> {
  (result: Result): void
  readonly failed: (error: Error) => void
}

export type SimulatedCommands<Commands extends Record<keyof Commands, AnyFunction>> = {
  readonly [Name in keyof Commands]: (
    end: CommandCallback<ReturnType<Commands[Name]>>,
    ...args: Parameters<Commands[Name]>
  ) => void
}

export function simulate<Commands extends Record<keyof Commands, AnyFunction>, Result>(
  procedure: Procedure<Commands, Result>,
  commands: SimulatedCommands<Commands>,
  done: (result: Result) => void,
  failed: (error: Error) => void = raise,
): void {
  const advance = (resume: 'next' | 'throw', value: unknown): void => {
    let step: ReturnType<typeof procedure.next>
    try {
      step = procedure[resume](value)
    } catch (error) {
      return failed(error as Error)
    }
    if (step.done === true) return done(step.value)
    const { name, args } = step.value
    commands[name](end, ...args)
  }
  const end = (result?: unknown): void => advance('next', result)
  end.failed = (failure: Error): void => advance('throw', failure)
  end()
}

function raise(error: Error): never {
  throw error
}

/** A command whose steps take simulated time. */
export function timedCommand<Args extends readonly unknown[], Result>(
  process: Process,
  work: (...args: Args) => Steps<Result>,
): (end: CommandCallback<Result>, ...args: Args) => void {
  return (end, ...args) => runSteps(process, work(...args), end, end.failed)
}

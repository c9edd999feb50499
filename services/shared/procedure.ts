// A procedure is a generator that yields commands and receives their results, without doing any I/O itself. Production
// code executes the commands. The simulator runs the same procedure, with random delays, failures and crashes.

type AnyFunction = (...args: never[]) => unknown

/** A call to one of the functions in `Commands`, represented as data. */
export type Command<Commands extends Record<keyof Commands, AnyFunction>> = {
  readonly [Name in keyof Commands]: { readonly name: Name; readonly args: Parameters<Commands[Name]> }
}[keyof Commands]

export type Procedure<Commands extends Record<keyof Commands, AnyFunction>, Result> = Generator<
  Command<Commands>,
  Result,
  unknown
>

/** An implementation of the commands, which may be asynchronous. */
export type CommandHandlers<Commands extends Record<keyof Commands, AnyFunction>> = {
  readonly [Name in keyof Commands]: (
    ...args: Parameters<Commands[Name]>
  ) => ReturnType<Commands[Name]> | Promise<ReturnType<Commands[Name]>>
}

type CommandCaller<Commands extends Record<keyof Commands, AnyFunction>> = <Name extends keyof Commands>(
  name: Name,
  ...args: Parameters<Commands[Name]>
) => Procedure<Commands, ReturnType<Commands[Name]>>

/** Shared by all procedures: V8 gives each generator function its own prototype, and many of them slow down `yield*`. */
function* yieldCommand(name: PropertyKey, ...args: readonly unknown[]): Generator<unknown, unknown, unknown> {
  return yield { name, args }
}

/** Returns a typed function with which a procedure issues commands: `const result = yield* call('readStatus')`. */
export function createCommandCaller<Commands extends Record<keyof Commands, AnyFunction>>(): CommandCaller<Commands> {
  return yieldCommand as CommandCaller<Commands>
}

/** Executes a procedure's commands in order. A command's error is thrown into the procedure, which may catch it. */
export async function runProcedure<Commands extends Record<keyof Commands, AnyFunction>, Result>(
  procedure: Procedure<Commands, Result>,
  handlers: CommandHandlers<Commands>,
): Promise<Result> {
  let step = procedure.next()
  while (step.done !== true) {
    const { name, args } = step.value
    let result: unknown
    try {
      result = await handlers[name](...args)
    } catch (error) {
      step = procedure.throw(error)
      continue
    }
    step = procedure.next(result)
  }
  return step.value
}

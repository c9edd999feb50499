// A procedure is the order of steps around a decision, written once: a generator that gives commands and goes on with their results.
// It does nothing itself. A process carries the commands out; the simulator does so too, with drawn delays, failures and crashes
// between any two of them. Pure, so cores may use it.

type AnyFunction = (...args: never[]) => unknown

/** A command for each function of `Commands`: its name, and what it is given. */
export type Command<Commands extends Record<keyof Commands, AnyFunction>> = {
  readonly [Name in keyof Commands]: { readonly name: Name; readonly args: Parameters<Commands[Name]> }
}[keyof Commands]

export type Procedure<Commands extends Record<keyof Commands, AnyFunction>, Result> = Generator<
  Command<Commands>,
  Result,
  unknown
>

/** What carries commands out. */
export type Performer<Commands extends Record<keyof Commands, AnyFunction>> = {
  readonly [Name in keyof Commands]: (
    ...args: Parameters<Commands[Name]>
  ) => ReturnType<Commands[Name]> | Promise<ReturnType<Commands[Name]>>
}

type Ask<Commands extends Record<keyof Commands, AnyFunction>> = <Name extends keyof Commands>(
  name: Name,
  ...args: Parameters<Commands[Name]>
) => Procedure<Commands, ReturnType<Commands[Name]>>

/** One for all: V8 gives each generator function a prototype of its own, and many of them make every `yield*` slow. */
function* ask(name: PropertyKey, ...args: readonly unknown[]): Generator<unknown, unknown, unknown> {
  return yield { name, args }
}

/** @returns what a procedure gives a command with: `const result = yield* ask('look')` */
export function asks<Commands extends Record<keyof Commands, AnyFunction>>(): Ask<Commands> {
  return ask as Ask<Commands>
}

/** One command after another; one that fails is thrown into the procedure, which may go on. */
export async function carryOut<Commands extends Record<keyof Commands, AnyFunction>, Result>(
  procedure: Procedure<Commands, Result>,
  performer: Performer<Commands>,
): Promise<Result> {
  let step = procedure.next()
  while (step.done !== true) {
    const { name, args } = step.value
    let result: unknown
    try {
      result = await performer[name](...args)
    } catch (error) {
      step = procedure.throw(error)
      continue
    }
    step = procedure.next(result)
  }
  return step.value
}

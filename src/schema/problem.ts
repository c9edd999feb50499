// A problem in a runbook or a topology, and its place in the file.

export interface Located {
  readonly path: readonly (string | number)[]
  /** True if the problem is in the key rather than its value. */
  readonly atKey?: boolean
  /** The parameter that conflicts with this value. If the user has set it, the error points there instead. */
  readonly parameter?: string
  /** Context to print after the problem. */
  readonly note?: string
}

/** A wrong type, an unknown key or a value out of range. */
export interface SchemaProblem extends Located {
  readonly expected: string
  readonly found: string
  /** Set for a wrong type, such as `a list`. It can replace `found` if the value may contain a password. */
  readonly foundType?: string | undefined
}

/** Settings that do not work together. The message says what is wrong and what to do. */
interface SemanticProblem extends Located {
  readonly message: string
}

export type Problem = SchemaProblem | SemanticProblem

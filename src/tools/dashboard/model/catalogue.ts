// Types for the fault forms, runbook list and validation errors that the server sends to the page.

export interface FormField {
  /** The runbook key. Nested keys use dots, as in `flap.down`. */
  readonly name: string
  readonly type: 'text' | 'number' | 'choice' | 'yes-no'
  readonly required: boolean
  /** The schema's description of valid values; empty for choices and checkboxes. */
  readonly hint: string
  readonly choices: readonly string[]
  /** Valid values to offer as completions. */
  readonly suggestions: readonly string[]
  readonly initial: string
}

export interface FaultForm {
  readonly kind: string
  readonly summary: string
  readonly fields: readonly FormField[]
}

/** A validation error for one form field. */
export interface FieldProblem {
  readonly field: string
  readonly message: string
}

export interface RunbookParameter {
  readonly name: string
  readonly initial: string
  readonly description: string
  readonly choices: readonly string[]
}

export interface RunbookEntry {
  readonly name: string
  readonly title: string
  readonly steps: number
  readonly asksForApproval: boolean
  readonly parameters: readonly RunbookParameter[]
  /** Differences from the world's topology. If there are any, running this runbook recreates the world. */
  readonly otherTopology: readonly string[]
}

export interface Catalogue {
  readonly runbooks: readonly RunbookEntry[]
  readonly faults: readonly FaultForm[]
}

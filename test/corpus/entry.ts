// One drill of the corpus.
import type { Journal } from '#schema/journal/journal.ts'

/**
 * The expected result. It follows from the construction of the system or the state of its servers, never from
 * firedrill's answer.
 */
export interface Truth {
  readonly verdict: Journal['verdict']
  /** Matches the ID and the reason of a rule that does not pass. */
  readonly caughtBy?: RegExp
  /** Matches the diagnosis, as `--verbose` prints it. */
  readonly cause?: RegExp
  /** The ID of a fault that caused no outage. */
  readonly harmlessFault?: string
  readonly why: string
}

export interface Entry {
  readonly name: string
  /** A runbook file, which is run with long holds before and after its steps. */
  readonly runbook?: string
  /** A program that starts the system and firedrill. It receives the results folder as its last argument. */
  readonly script?: string
  /** The arguments of firedrill, or of the script. Paths are relative to the checkout. */
  readonly command: readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  readonly truth: Truth
}

/** Omits the case at rest. Unlike `--case under-load`, this records a single drill, whose files are stored once. */
export function underLoad(entry: Entry): Entry {
  return { ...entry, command: [...entry.command, '--set', 'at-rest=false'] }
}

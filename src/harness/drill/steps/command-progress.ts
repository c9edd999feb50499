// The state of a drill's operator commands.
import type { ExecutedStep } from '#harness/measure/record.ts'
import { CommandFailed } from '#util/errors.ts'

/** An operator command that the method did not wait for. `at` is the step's path in the runbook. */
export interface PendingCommand {
  readonly at: string
  readonly answered: Promise<{ readonly failed: string | null; readonly atNs: bigint }>
}

/** The times and the error of an operator command for one data set, as far as they are known. */
export type CommandProgress = Partial<Pick<ExecutedStep, 'fromNs' | 'toNs' | 'failed'>>

/** Whether the command of a failed step was sent, and not refused. */
export function mayHaveMoved(progress: ReadonlyMap<string, CommandProgress> | undefined, { cause }: Error): boolean {
  const isRefused = cause instanceof CommandFailed && cause.outcome === 'refused'
  return progress !== undefined && progress.size > 0 && !isRefused
}

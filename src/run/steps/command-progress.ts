// The state of a drill's operator commands.
import type { ExecutedStep } from '#judge/measure/record.ts'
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

/** A step with the times and the result for one of several data sets. */
export function asTakenBy(
  dataSet: string,
  step: ExecutedStep,
  progress: ReadonlyMap<string, CommandProgress> | undefined,
): ExecutedStep {
  if (progress === undefined || progress.size === 0) return step
  // Without an entry, the command and any failure concern other data sets.
  return { ...step, failed: null, ...(progress.get(dataSet) ?? { action: null }) }
}

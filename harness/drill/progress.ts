// Interface through which a drill reports progress. The terminal implementation is in cli/.
import type { StepStatus } from './step-status.ts'

export type Note = (text: string) => void

export interface Progress {
  /** Runs `work` as one visible step; a note replaces the step's second line. A terminal polls `readStatus`. */
  step<Result>(title: string, work: (note: Note) => Promise<Result>, readStatus?: () => StepStatus): Promise<Result>
  /** Runs branches in parallel, each with its own display. Branches never reject. If omitted, they share one display. */
  branches?(branches: readonly Branch[]): Promise<void>
}

export type Branch = (progress: Progress) => Promise<void>

export async function runBranches(progress: Progress, branches: readonly Branch[]): Promise<void> {
  if (progress.branches !== undefined) await progress.branches(branches)
  else await Promise.all(branches.map((branch) => branch(progress)))
}

// Interface through which a drill reports progress. The terminal implementation is in src/cli/.
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { Drill } from '#judge/measure/measure.ts'
import type { DrillLines } from '#schema/record/drill-lines.ts'
import type { TimeSpent } from '#schema/record/time-spent.ts'
import type { CaseResult } from '#schema/journal/journal.ts'

export interface StepStatus {
  /** Such as `step 3/9`. */
  readonly position: string
  /** Time until a `hold` ends or another step times out; null without a time limit. */
  readonly remainingMs: number | null
  /** Every member that claimed to be primary in the latest sample. */
  readonly primaries: readonly string[]
  /** Time since the last acknowledged write; null without recent data, or if the load only reads. */
  readonly sinceAckMs: number | null
  /**
   * The fraction of operations that succeeded in the last three seconds, excluding isolated client areas; null without
   * recent data.
   */
  readonly successRate: number | null
}

export type Note = (text: string) => void

/** A display that shows the load's operations as they happen, instead of the runbook's steps. */
export interface LoadDisplay extends Pick<DrillLines, 'timeline' | 'operations'> {
  /**
   * Called when the load has started. The result is disposed when it has ended.
   * @param addNote records a note of the user
   */
  open(folder: string, addNote: (text: string, atNs: bigint) => void): Promise<Disposable>
  /** Receives the judge's measurement of the growing record every second, until service is steady again. */
  measured(drill: Drill): void
}

export interface Progress {
  readonly display?: LoadDisplay
  /** Runs `work` as one visible step; a note replaces the previous one. The display polls `readStatus`. */
  step<Result>(title: string, work: (note: Note) => Promise<Result>, readStatus?: () => StepStatus): Promise<Result>
  /** Returns the time of each step since the previous call. */
  readonly takeTimeSpent?: (() => TimeSpent) | undefined
  /** Prints a message that stays visible. */
  announce?(text: string): void
  /** Called before the steps of a case that runs. `position` counts from 1 to `count`, among those that run. */
  caseBegan?(name: string, position: number, count: number): void
  /** Called before the first case, with those that will run. */
  casesPlanned?(cases: readonly Runbook[]): void
  /** Called for every selected case, in order, even if it did not run. */
  caseEnded?(result: CaseResult): void
}

/** Receives step progress. `at` is the step's path, e.g. `method[2]`. */
export interface StepListener {
  began(at: string): void
  noted(at: string, note: string): void
  ended(at: string, failed: string | null, isSkipped: boolean): void
}

/** Returns a writer that passes timeline events and operations both to the drill's files and to the display. */
export function alsoShown(files: DrillLines, display: LoadDisplay | undefined): DrillLines {
  if (display === undefined) return files
  return {
    ...files,
    timeline: (event) => [files, display].forEach((lines) => lines.timeline(event)),
    operations: (batch) => [files, display].forEach((lines) => lines.operations(batch)),
  }
}

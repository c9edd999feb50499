import type { Journal, Verdict } from '#protocol/journal.ts'
import type { FuzzSchedule } from './schedule.ts'
import type { FuzzFindings } from './evaluate.ts'
import type { InvariantCheck } from '#protocol/fuzz.ts'

/** The result of one fuzzing run. `folder` is null unless the drill was kept. */
export interface FuzzRun extends FuzzFindings {
  readonly run: number
  readonly schedule: FuzzSchedule
  readonly verdict: Verdict
  readonly journal: Journal | null
  readonly checks: readonly InvariantCheck[]
  readonly tookMs: number
  readonly folder: string | null
}

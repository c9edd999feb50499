// Extracts violations and inconclusive results from a fuzzed drill's journal. Recovery time is not evaluated.
import { problemsOf } from '#harness/report/rules.ts'
import type { RuleResult } from '#schema/rules.ts'
import type { Journal, Verdict } from '#schema/journal.ts'
import type { InvariantCheck } from '#schema/fuzz.ts'
import { fuzzProfileOf } from './profile.ts'
import type { FuzzSchedule } from './schedule.ts'

export interface FuzzFindings {
  readonly violations: readonly string[]
  /** Reasons why the run is inconclusive. */
  readonly unknown: readonly string[]
}

/** @param epochKnown the highest epoch of earlier runs in the same world; null if there were none */
export function evaluateRun(journal: Journal, tookMs: number, epochKnown: number | null): FuzzFindings {
  const maxRunMs = fuzzProfileOf(journal.topology).within.run
  const failedSteps = journal.steps.filter((step) => step.failed !== null && step.kind !== 'action')
  const failedRecoveries = failedSteps.filter((step) => step.kind === 'wait-for' || step.kind === 'heal')
  const first = journal.epochs[0]?.epoch ?? null
  const problems = problemsOf(journal)
  const describe = ({ id, reason }: RuleResult): string => `${id}: ${reason}`
  const violations = [
    ...failedRecoveries.map((step) => `${step.title}: ${step.failed}`),
    ...problems.filter(({ status }) => status === 'fail').map(describe),
    ...(epochKnown !== null && first !== null && first < epochKnown
      ? [`the epoch decreased from ${epochKnown} to ${first}`]
      : []),
  ]
  const recoveryFailed = failedRecoveries.length > 0
  const unknown = [
    ...problems
      .filter(({ id, status }) => status === 'unknown' && !(id === 'drill-complete' && recoveryFailed))
      .map(describe),
    ...(tookMs > maxRunMs ? [`took ${(tookMs / 1000).toFixed(1)} s, at most ${maxRunMs / 1000} s are allowed`] : []),
  ]
  return { violations, unknown }
}

/** Returns null if the journal records no epoch. */
export function highestEpochOf(journal: Journal): number | null {
  return journal.epochs.reduce<number | null>((highest, { epoch }) => Math.max(highest ?? epoch, epoch), null)
}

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

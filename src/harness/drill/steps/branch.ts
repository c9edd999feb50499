import type { Baseline } from './awaited-events.ts'

/** State of one sequence of steps. `wait-for` considers only events after the branch's latest disturbance. */
export interface Branch {
  signal: AbortSignal
  /** During a rollback, a command is skipped if its target region is already primary. */
  readonly rollingBack: boolean
  /**
   * The state before the latest operator command or run of consecutive faults. The first fault of a run can trigger a
   * failover before the last one is injected.
   */
  before: Baseline
  /** Time of the latest fault, operator command or custom step. */
  disturbedNs: bigint
  /** True if the previous step was a fault. */
  followsFault: boolean
  /** True from a disturbance until a heal or an awaited recovery. A custom step in that period keeps `before`. */
  isUnsettled: boolean
}

/** Updates the main branch after its parallel copies have ended. */
export function joinBranches(main: Branch, copies: readonly Branch[]): void {
  const disturbed = copies.filter((copy) => copy.disturbedNs > main.disturbedNs)
  const [first] = disturbed.toSorted((left, right) => (left.before.atNs < right.before.atNs ? -1 : 1))
  if (first !== undefined) main.before = first.before
  for (const { disturbedNs } of disturbed) if (disturbedNs > main.disturbedNs) main.disturbedNs = disturbedNs
  main.followsFault = copies.every((copy) => copy.followsFault)
  main.isUnsettled = disturbed.some((copy) => copy.isUnsettled) || copies.every((copy) => copy.isUnsettled)
}

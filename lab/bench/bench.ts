// Options and results common to all benchmarks.
import type { Progress } from '#drill/progress.ts'
import type { Verdict } from '#protocol/journal.ts'
import type { LoadedRunbook } from '#runbook/validate.ts'
import type { RunningWorld } from '#world/running-world.ts'

export const benchKinds = [
  'failover',
  'steady',
  'wan',
  'footprint',
  'growth',
  'watchdog',
  'gate',
  'restore',
  'objects',
  'move-user',
] as const
export type BenchKind = (typeof benchKinds)[number]

export interface BenchOptions {
  readonly kind: BenchKind
  readonly world: RunningWorld
  /** Number of runs per runbook in `bench failover`. */
  readonly runs: number
  /** Runbooks for `bench failover`. */
  readonly runbooks: readonly LoadedRunbook[]
  /** Duration of `bench steady`, `growth` and `objects`. */
  readonly durationMs: number
  /** Operations per second in `bench growth` and `footprint`. */
  readonly rate: number
  /** Fault kinds for `bench watchdog`; empty means all. */
  readonly kinds: readonly string[]
  /** Database sizes in bytes for `bench restore`. */
  readonly sizes: readonly number[]
  readonly drillsFolder: string
  /** File in which `bench failover` saves finished runs, so that it can resume after an interruption. */
  readonly stateFile: string
  /** Replaces a world that cannot be repaired. */
  readonly recreate: (why: string) => Promise<RunningWorld>
  readonly progress: Progress
  readonly signal: AbortSignal
}

export interface BenchResult {
  /** Formatted output for the terminal. */
  readonly screen: string
  readonly json: unknown
  /** Always `pass` for a benchmark without pass criteria. */
  readonly verdict: Verdict
}

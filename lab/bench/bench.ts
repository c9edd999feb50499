// What each bench is given, and what it gives.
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
  'guard',
  'gate',
  'restore',
  'objects',
  'move-user',
] as const
export type BenchKind = (typeof benchKinds)[number]

export interface BenchOptions {
  readonly kind: BenchKind
  readonly world: RunningWorld
  /** failover: runs of each runbook. */
  readonly runs: number
  /** failover: what is run. */
  readonly runbooks: readonly LoadedRunbook[]
  /** steady, growth, objects: how long, ms. */
  readonly durationMs: number
  /** growth, footprint: operations per second. */
  readonly rate: number
  /** guard: which kinds of faults; empty for all. */
  readonly kinds: readonly string[]
  /** restore: of the data, bytes. */
  readonly sizes: readonly number[]
  readonly drillsFolder: string
  /** failover: finished runs are kept in this file, and those of an interrupted bench are not repeated. */
  readonly stateFile: string
  /** A new world in the place of one that can't be made healthy any more. */
  readonly remake: (why: string) => Promise<RunningWorld>
  readonly progress: Progress
  readonly signal: AbortSignal
}

export interface BenchResult {
  /** A table for people. */
  readonly screen: string
  readonly json: unknown
  /** `pass` where nothing is judged. */
  readonly verdict: Verdict
}

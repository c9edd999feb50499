import type { BenchOptions } from '#harness/lab/bench/bench.ts'
import type { ReferenceWorld } from '#stacks/reference/control/data-set-view.ts'

export interface DeveloperBenchOptions extends BenchOptions<ReferenceWorld> {
  /** Duration of `growth` and `objects`. */
  readonly durationMs: number
  /** Operations per second in `growth`. */
  readonly rate: number
  /** Fault kinds for `watchdog`; empty means all. */
  readonly kinds: readonly string[]
}

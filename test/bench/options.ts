import type { BenchOptions } from './bench.ts'
import type { ReferenceWorld } from '#shipped-stacks/reference/control/data-set-view.ts'

export interface DeveloperBenchOptions extends BenchOptions<ReferenceWorld> {
  /** Duration of `growth`, `objects` and `steady`. */
  readonly durationMs: number
  /** Operations per second in `growth`. */
  readonly rate: number
  /** Data sizes for `restore`, in bytes. */
  readonly sizes: readonly number[]
  /** Fault kinds for `watchdog`; empty means all. */
  readonly kinds: readonly string[]
}

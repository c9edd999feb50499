// The terms that the symptoms of a service share (contributing/measuring.md#the-recovery-of-each-service).
import type { Span } from '#schema/nanoseconds.ts'
import type { IgnoreSettings, ServiceEvidence } from '#schema/service-recovery.ts'
import type { DependencyMap } from './dependencies.ts'

/** The evidence as of `observed.toMs`. */
export interface Observation extends ServiceEvidence {
  readonly disturbed: Span
  /** The end of the recovery limit. */
  readonly dueMs: number
  readonly map: DependencyMap
  readonly ignore: IgnoreSettings
}

export interface Symptom {
  readonly service: string
  /** True once it has outlasted the recovery limit. Until then, the drill keeps watching. */
  readonly isLasting: boolean
  /** True if the time before the first fault shows that the service does not normally behave like this. */
  readonly isNew: boolean
}

/** The shortest time that shows that something has stopped. */
export const minSilenceMs = 3000

export function gapsOf(times: readonly number[]): readonly number[] {
  return times.slice(1).map((time, index) => time - times[index]!)
}
